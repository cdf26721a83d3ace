#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/vis.h"
#include "weave-net/error.h"

int
cni_fail(struct cni_error *error, int code, const char *details,
    const char *fmt, ...)
{
	va_list ap;

	error->code = code;
	va_start(ap, fmt);
	vsnprintf(error->msg, sizeof(error->msg), fmt, ap);
	va_end(ap);
	strlcpy(error->details, details == NULL ? "" : details,
	    sizeof(error->details));
	return -1;
}

json_t *
cni_error_json(const struct cni_error *error, const char *version)
{
	char msg[4 * sizeof(error->msg)], details[4 * sizeof(error->details)];

	/* JSON must be UTF-8, but these texts can quote any bytes. */
	encode_text(msg, sizeof(msg), error->msg, VIS_NOSLASH | VIS_OCTAL);
	encode_text(
	    details, sizeof(details), error->details, VIS_NOSLASH | VIS_OCTAL);
	return json_pack("{s:s, s:i, s:s, s:s*}", "cniVersion", version, "code",
	    error->code, "msg", msg, "details",
	    details[0] != '\0' ? details : NULL);
}
