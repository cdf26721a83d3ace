/* Probes a peer, and finds out what stops the probes on this host. */
#include <string.h>

#include "weavectl/doctor/doctor.h"

void
doctor_try(struct doctor *doctor)
{
	if (ipaddr_is_set(doctor->at.addr))
		doctor_probe(doctor->at,
		    !doctor_established(doctor) && !doctor_pending(doctor) &&
			!doctor_punched(doctor),
		    &doctor->probe);
	doctor_find_route(doctor);
}

void
doctor_diagnose_peer(const struct doctor *doctor, struct doctor_checks *checks)
{
	const struct doctor_probe *probe = &doctor->probe;
	const struct doctor_failure failure = {
	    .status = &doctor->report->status,
	    .host_ns = -1,
	    .server_ns = -1,
	    .to = doctor->at,
	    .kinds = DOCTOR_TCP};
	struct doctor_check found = {0};

	if (!probe->tried_ports || probe->tcp_error == 0 || probe->no_route ||
	    probe->overlay_route.family != 0 ||
	    !doctor_diagnose(&failure, &found))
		return;
	/* The advice of these lines was only a guess. */
	for (size_t i = 0; i < checks->count; i++) {
		struct doctor_check *check = &checks->list[i];

		if (strcmp(check->name, "address") == 0)
			check->advice[0] = '\0';
		else if (strcmp(check->name, "tcp") == 0)
			doctor_advise(check, "%s", found.advice);
	}
}
