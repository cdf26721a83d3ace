#ifndef QUICK_CLOCK_H
#define QUICK_CLOCK_H

#define QUICK 20 /* seconds of build/quick/weaved in one real second */

#endif
