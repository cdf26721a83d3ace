#ifndef SHIMS_FAST_CLOCK_CLOCK_H
#define SHIMS_FAST_CLOCK_CLOCK_H

#define QUICK 20 /* seconds of build/quick/weaved in one real second */

#endif
