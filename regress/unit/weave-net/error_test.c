/* The error that the plugin prints for the container runtime. */
#include "regress/lib/test.h"
#include "weave-net/error.h"

static const char *
printed(const char *msg, const char *details)
{
	static char text[256];
	struct cni_error error;
	json_t *root;

	cni_fail(&error, CNI_CONFIG, details, "%s", msg);
	root = cni_error_json(&error, "1.0.0");
	text[json_dumpb(root, text, sizeof(text) - 1, 0)] = '\0';
	json_decref(root);
	return text;
}

TEST(error_without_details_has_no_such_key)
{
	CHECK_TEXT("{\"cniVersion\": \"1.0.0\", \"code\": 7, "
		   "\"msg\": \"no \\\"name\\\"\"}",
	    printed("no \"name\"", NULL));
}

TEST(error_that_quotes_any_bytes_keeps_its_text)
{
	CHECK_HAS(printed("bad \xc3", "why \xff"),
	    "\"msg\": \"bad \\\\303\", \"details\": \"why \\\\377\"");
}
