/* The key with which this host proves to its peers who it is. */
#ifndef PARENT_TRUST_OWN_KEY_H
#define PARENT_TRUST_OWN_KEY_H

/* Loads the key, or makes one once that can be saved. No thread may run yet. */
void own_key_start(void);

#endif
