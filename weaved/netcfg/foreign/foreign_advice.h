/*
 * Words the warnings about other programs' chains. Operators paste their
 * commands into a shell, so each command opens only what its sentence says, and
 * the caller must have checked that the chain's names are safe there.
 */
#ifndef NETCFG_FOREIGN_FOREIGN_ADVICE_H
#define NETCFG_FOREIGN_FOREIGN_ADVICE_H

#include "weaved/netcfg/foreign/foreign_rules.h"

/*
 * For a chain that drops forwarded packets. "passes" and "program" are as for
 * foreign_rules_warn().
 */
void foreign_advise_forward(const struct foreign_needs *needs,
    const struct foreign_chain *chain, unsigned passes, const char *program,
    struct reason *warning);
/* For a chain that drops what pods send to this host. */
void foreign_advise_input(const struct foreign_needs *needs,
    const struct foreign_chain *chain, const char *program,
    struct reason *warning);
/* For a chain that drops the DNS queries of Docker's containers. */
void foreign_advise_docker_dns(const struct foreign_needs *needs,
    const struct foreign_chain *chain, const char *program,
    struct reason *warning);

#endif
