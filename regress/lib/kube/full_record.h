/* A record of flows that is as large as it can be. */
#ifndef LIB_KUBE_FULL_RECORD_H
#define LIB_KUBE_FULL_RECORD_H

/* Returns how long it takes to try a policy against that record. */
double full_record_try_ms(void);

#endif
