/* The key with which this host proves to its peers who it is. */
#ifndef PARENT_TRUST_OWN_KEY_H
#define PARENT_TRUST_OWN_KEY_H

/* Loads or makes the key. No thread may run yet. */
void own_key_start(void);
/* Makes our key, if a full disk has prevented that so far. */
void own_key_retry(void);

#endif
