/*
 * Recognises well-known strings that are used as a password by mistake:
 * placeholders from guides, and expressions that a shell or Kubernetes should
 * have expanded.
 */
#ifndef PARENT_PASSWORD_PLACEHOLDER_H
#define PARENT_PASSWORD_PLACEHOLDER_H

#include "weaved/parent/password/password.h"

/*
 * Returns advice for the operator, or NULL if the password is not such a
 * string.
 */
const char *password_placeholder_advice(const struct password *password);

#endif
