/*
 * Recognises texts that everybody can read, and that get into the place of a
 * password by mistake: placeholders of guides, and what a shell or Kubernetes
 * should have replaced.
 */
#ifndef PARENT_PASSWORD_PUBLIC_H
#define PARENT_PASSWORD_PUBLIC_H

#include "weaved/parent/password/password.h"

/* Returns what the operator should do, or NULL if the password is none such. */
const char *password_public(const struct password *password);

#endif
