/*
 * Draws the lives of pods under random policies (random_cluster.h): several
 * addresses and interfaces, completion, deletion by force, a late DEL, restarts
 * of kube and netcfg, and the guard on and off. After each step it sends random
 * packets (probe.h), bridged and routed, from and to all kinds of addresses.
 * Exactly those must arrive that the policies of both pods allow.
 */
#ifndef LIB_KUBE_RANDOM_LIFE_H
#define LIB_KUBE_RANDOM_LIFE_H

#include <stdint.h>

void random_life_run(uint32_t first_seed, unsigned seeds);

#endif
