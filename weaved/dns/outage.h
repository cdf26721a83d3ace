/* Notices that no upstream name server answers, for the status. */
#ifndef DNS_OUTAGE_H
#define DNS_OUTAGE_H

/* Call this when a client's query has got no answer from upstream. */
void outage_suspect(void);

#endif
