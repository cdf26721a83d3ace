/* Which names of a container are added and removed. The test is the daemon. */
#include "regress/lib/fakes/call_log.h"
#include "weaved/docker/dns_register.h"

#define ID "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define OTHER "f123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static struct request *pending;
static const char *failure; /* the answer to the pending request */
static struct ctl_name known; /* the daemon has it, unless addr is 0 */

FAKE(void, queue_lookup, struct request *request, uint32_t addr,
    request_done *done)
{
	request->address = (struct ctl_address){.addr = addr, .id = "owner"};
	request->done = done;
	pending = request;
	failure = NULL;
}

FAKE(void, queue_send, struct request *request, uint32_t type, size_t len,
    request_done *done)
{
	const struct ctl_name *name = &request->data.name;

	request->done = done;
	pending = request;
	if (type == CTL_NAME_LOOKUP) {
		if (known.addr == name->addr)
			request->row(CTL_NAME, &known);
		return;
	}
	if (call("%c%.*s %u", type == CTL_NAME_ADD ? '+' : '-',
		(int)strcspn(name->name, "."), name->name,
		name->addr - POD(0)) == -1)
		failure = "failed";
	if (type == CTL_NAME_REMOVE)
		known.addr = 0;
}

static void
registered(const char *error)
{
	call("%s", error == NULL ? "done" : error);
}

/* The container "web" has the alias "www" only in its first network. */
static void
register_container(void)
{
	json_t *description =
	    json_pack("{ss s{s{s{ss s[ss]} s{ss}}}}", "Name", "/web",
		"NetworkSettings", "Networks", "a", "IPAddress", "10.32.0.1",
		"Aliases", "www", "no name", "b", "IPAddress", "10.32.0.2");

	dns_register_container(ID, description, registered);
	json_decref(description);
	for (int steps = 0; pending != NULL; steps++) {
		struct request *request = pending;

		ATF_REQUIRE(steps < 20);
		pending = NULL;
		request->done(request, failure);
	}
}

TEST(name_is_removed_unless_the_container_still_has_it)
{
	static const struct {
		struct ctl_name known;
		bool stale;
	} cases[] = {
	    {{ID, "WEB." NAMES_DOMAIN, .addr = POD(1), .primary = 1}},
	    {{ID, "www." NAMES_DOMAIN, .addr = POD(1)}},
	    {{ID, "www." NAMES_DOMAIN, .addr = POD(1), .primary = 1}, true},
	    {{ID, "www." NAMES_DOMAIN, .addr = POD(2)}, true},
	    {{ID, "old." NAMES_DOMAIN, .addr = POD(1)}, true},
	    {{OTHER, "web." NAMES_DOMAIN, .addr = POD(1)}, true},
	    {{"operator", "old." NAMES_DOMAIN, .addr = POD(1)}},
	};

	register_container();
	CHECK_CALLS("+web 1; +www 1; +web 2; done");
	for (size_t i = 0; i < LENGTH(cases); i++) {
		known = cases[i].known;
		known.local = known.pod = 1;
		register_container();
		ATF_CHECK_EQ_MSG(
		    cases[i].stale, known.addr == 0, "case %zu", i);
	}
}

TEST(first_failure_ends_the_registration)
{
	fail_calls("+web", 0);
	register_container();
	CHECK_CALLS("+web 1; failed");
}
