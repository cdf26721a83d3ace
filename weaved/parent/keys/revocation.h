/* Ends the connections of peers whose password or key is now refused. */
#ifndef PARENT_KEYS_REVOCATION_H
#define PARENT_KEYS_REVOCATION_H

/* Ends the sessions and connections that are no longer admitted. */
void revocation_sweep(void);
/* Ends the connections whose password was revoked, without a grace period. */
void revocation_end_now(void);
/* Call this when the accepted passwords have changed. */
void revocation_passwords_changed(void);

#endif
