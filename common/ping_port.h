/* A daemon sends back TCP and UDP that "weavectl test" sends to this port. */
#ifndef COMMON_PING_PORT_H
#define COMMON_PING_PORT_H

#define PING_PORT 8080

#endif
