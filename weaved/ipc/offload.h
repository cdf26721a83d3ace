/*
 * Kernel features that make the data path faster. The parent finds out which
 * ones the descriptors support, the engine uses them, and the status shows
 * them.
 */
#ifndef IPC_OFFLOAD_H
#define IPC_OFFLOAD_H

#include <stddef.h>
#include <stdint.h>

/* Flags that are combined to a set of offloads. */
#define OFFLOAD_TAP 0x01u /* TAP: partial checksums and TCP segmentation */
#define OFFLOAD_TAP_UDP 0x02u /* TAP: UDP segmentation */
#define OFFLOAD_UDP_SEND 0x04u /* UDP sockets have the option UDP_SEGMENT */
#define OFFLOAD_UDP_RECEIVE 0x08u /* UDP sockets have the option UDP_GRO */
#define OFFLOAD_COALESCE 0x10u /* the engine merges frames for the TAP */

#define OFFLOAD_STRLEN 64

/*
 * Writes the names of the features in "offloads" to "text", for example "tap,
 * udp-send". If there are none, writes "none". Returns "text".
 */
const char *offload_format(uint32_t offloads, char text[OFFLOAD_STRLEN]);

#endif
