/*
 * Tests the two views of the whole mesh: "weavectl peer list", and the page
 * at / of the status endpoint. Most cases invent the report of a mesh and have
 * the real http process serve it.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/clients/browser.h"
#include "regress/lib/fakes/httpd.h"
#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/clients/web.h"
#include "regress/lib/test.h"

#define ADDRESS "127.0.0.1:6784"
#define EVIL "\"><img src=x onerror=alert(1)><script>alert(2)</script>&amp;"

static void serve(struct host *, const char *, const struct report *);
static void add_evil(struct report *);
static size_t count(const char *, const char *);
static bool holds(const char *);
static void check_layout(const char *, int, int);
static void check_lines(void);
static void check_picture(struct host *, struct report *, const char *, int);
static void star(struct report *, size_t, size_t);
static const char *path(struct host *, const struct host *);
static bool file_has(const char *, const char *);

/* Makes the http process serve the report at this address of the host. */
static void
serve(struct host *host, const char *address, const struct report *report)
{
	httpd_start(host, address, report);
	NET_WAIT(web_get(host, address, "/healthz")->status == 200);
}

/* Adds a peer whose nickname and errors contain HTML tags. */
static void
add_evil(struct report *report)
{
	const struct ctl_peer peer = {
	    .peer_id = SAMPLE_NAME(666), .nickname = EVIL};
	const struct ctl_connection failed = {
	    .state = CTL_FAILED, .address = EVIL, .cause = EVIL};

	sample_add(report, CTL_PEER, &peer, sizeof(peer));
	sample_add(report, CTL_CONNECTION, &failed, sizeof(failed));
}

static size_t
count(const char *text, const char *word)
{
	size_t n = 0;

	for (; (text = strstr(text, word)) != NULL; text += strlen(word))
		n++;
	return n;
}

TEST(page_is_served_with_strict_policy)
{
	struct host *host = net_host(net_new(NET_PLAIN));
	struct report report = {.now = 0};
	const struct web *web;
	json_t *mesh;

	sample_report(&report, 3);
	serve(host, ADDRESS, &report);
	web = web_get(host, ADDRESS, "/");
	ATF_CHECK_EQ(200, web->status);
	ATF_CHECK(strstr(web->header, "Content-Type: text/html") != NULL);
	ATF_CHECK(strstr(web->header,
		      "Content-Security-Policy: default-src 'none'; "
		      "style-src 'sha256-") != NULL);
	ATF_CHECK(strstr(web->header, "Refresh: 10\r\n") != NULL);
	/* The page loads nothing, and has neither scripts nor inline styles. */
	ATF_CHECK_EQ(0,
	    count(web->body, "<script") + count(web->body, "src=") +
		count(web->body, "url(") + count(web->body, "@import") +
		count(web->body, "style=") + count(web->body, "://"));
	ATF_CHECK(strstr(web->body, "Mesh: 3 hosts") != NULL);
	ATF_CHECK(strstr(web->body, "<td>host3<td>relayed by host2") != NULL);
	ATF_CHECK(strstr(web->body, "<td>host4<td>gone") != NULL);
	ATF_CHECK(
	    strstr(web->body, "Warning:</strong> 1 connection is") != NULL);
	ATF_CHECK(strstr(web->body, "1 connection, with aegis-256") != NULL);
	ATF_CHECK(strstr(web->body, ">1.5 MB<") != NULL);
	ATF_CHECK(strstr(web->body,
		      "<a href=\"status/keys\">/status/keys</a>") != NULL);
	web = web_get(host, ADDRESS, "/status/mesh");
	ATF_CHECK(strstr(web->body, "host1 - host3: by host2") != NULL);
	web = web_get(host, ADDRESS, "/status/mesh.json");
	ATF_CHECK(
	    strstr(web->header, "Content-Type: application/json") != NULL);
	ATF_REQUIRE((mesh = json_loads(web->body, 0, NULL)) != NULL);
	ATF_CHECK_EQ(4, json_array_size(json_object_get(mesh, "Hosts")));
	json_decref(mesh);
	report_free(&report);
}

/* HTML tags in text from peers are escaped everywhere on the page. */
TEST(peer_text_is_escaped)
{
	struct host *host = net_host(net_new(NET_PLAIN));
	struct report report = {.now = 0};
	const struct web *web;

	sample_report(&report, 12);
	add_evil(&report);
	serve(host, ADDRESS, &report);
	web = web_get(host, ADDRESS, "/");
	ATF_CHECK_EQ(200, web->status);
	ATF_CHECK_EQ(0,
	    count(web->body, "<img") + count(web->body, "<script") +
		count(web->body, "&amp;"));
	ATF_CHECK(count(web->body, "&#60;img src=x") >= 4);
	report_free(&report);
}

/*
 * While there is no status to show, the answer is a plain text, and tells the
 * browser to load the page again after 10 s.
 */
TEST(error_page_reloads_itself)
{
	struct host *host = net_host(net_new(NET_PLAIN));
	const struct report report = {.now = 0};
	const struct web *web;

	httpd_start(host, ADDRESS, &report);
	NET_WAIT(web_get(host, ADDRESS, "/")->status == 503);
	web = web_get(host, ADDRESS, "/");
	ATF_CHECK(strstr(web->header, "Refresh: 10\r\n") != NULL);
	ATF_CHECK(strstr(web->header, "Content-Type: text/plain") != NULL);
	ATF_CHECK_STREQ("weaved did not send its status\n", web->body);
}

/* Returns true if this JavaScript expression is true in the loaded page. */
static bool
holds(const char *expression)
{
	json_t *value = browser_value(expression);
	bool result = json_is_true(value);

	json_decref(value);
	return result;
}

/*
 * The page is legible in a window of this size: nothing is cut off at its side,
 * letters are not tiny, and no label in the picture covers another one.
 */
static void
check_layout(const char *address, int width, int height)
{
	static const char labels[] =
	    "(() => { const shown = [...document.querySelectorAll('svg text')]"
	    ".filter(e => e.getClientRects().length);"
	    "const boxes = shown.map(e => { const m = e.getScreenCTM(),"
	    " b = e.getBBox(), p = (x, y) => new DOMPoint(x, y)"
	    ".matrixTransform(m); return [p(b.x, b.y + b.height * .2),"
	    " p(b.x + b.width, b.y + b.height * .2),"
	    " p(b.x + b.width, b.y + b.height * .8),"
	    " p(b.x, b.y + b.height * .8)]; });"
	    /* Two rectangles are apart if one of their sides separates them. */
	    "const apart = (a, b) => [a, b].some(r => [0, 1].some(i => {"
	    " const nx = r[i + 1].x - r[i].x, ny = r[i + 1].y - r[i].y,"
	    " d = q => q.map(p => p.x * nx + p.y * ny), s = d(a), t = d(b);"
	    " return Math.max(...s) <= Math.min(...t) ||"
	    " Math.max(...t) <= Math.min(...s); }));"
	    "for (let i = 0; i < boxes.length; i++)"
	    " for (let j = 0; j < i; j++)"
	    "  if (!apart(boxes[i], boxes[j]))"
	    "   return shown[i].textContent + ' / ' + shown[j].textContent;"
	    "const all = document.querySelector('svg').getBoundingClientRect();"
	    "for (const e of shown) { const r = e.getBoundingClientRect();"
	    " if (r.left < all.left || r.right > all.right || r.top < all.top ||"
	    "  r.bottom > all.bottom) return e.textContent + ' is cut off'; }"
	    "for (const e of shown) { const s = e.getScreenCTM(),"
	    " size = parseFloat(getComputedStyle(e).fontSize)"
	    "  * Math.hypot(s.a, s.b);"
	    " if (size < 9) return e.textContent + ' has ' + size + ' px'; }"
	    "return ''; })()";
	char url[64];
	json_t *wrong;

	snprintf(url, sizeof(url), "http://%s/", address);
	browser_window(width, height, false);
	browser_open(url);
	ATF_CHECK_STREQ("", browser_complaints());
	ATF_CHECK_MSG(
	    holds("document.documentElement.scrollWidth <= innerWidth"),
	    "wider than %d", width);
	wrong = browser_value(labels);
	ATF_CHECK_STREQ_MSG(
	    "", json_string_value(wrong), "in a window of %d", width);
	json_decref(wrong);
}

/* No relay's line passes a host on its way, or lies on a connection. */
static void
check_lines(void)
{
	ATF_CHECK(holds(
	    "[...document.querySelectorAll('.by')].every(e => {"
	    " const at = f => e.getPointAtLength(f * e.getTotalLength()),"
	    "  grey = document.querySelector('svg path'), parts = [.3, .4, .5, .6, .7];"
	    " return parts.every(f => Math.hypot(at(f).x, at(f).y) > 40) &&"
	    "  !parts.every(f => grey.isPointInStroke(at(f))); })"));
}

/*
 * Checks the page of a mesh on a phone and on a larger screen. If
 * WEAVED_PICTURES names a folder, saves the picture for the docs there.
 */
static void
check_picture(
    struct host *host, struct report *report, const char *name, int height)
{
	const char *folder = getenv("WEAVED_PICTURES");
	char path[256], address[32];
	static int port = 8000;

	snprintf(address, sizeof(address), "127.0.0.1:%d", ++port);
	serve(host, address, report);
	check_layout(address, 360, 740);
	check_layout(address, 1280, height);
	check_lines();
	snprintf(path, sizeof(path), "%s/mesh-%s.webp",
	    folder == NULL ? "." : folder, name);
	browser_picture(path, 1280, height);
	report_free(report);
}

/* Makes a mesh in which only the host "hub" is connected to the others. */
static void
star(struct report *report, size_t hosts, size_t hub)
{
	const struct ctl_status status = {.peer_id = SAMPLE_NAME(1),
	    .nickname = "host1",
	    .version = "0.11.0",
	    .encryption = 1,
	    .tap = "tap",
	    .connections = {hub == 1 ? (uint32_t)hosts - 1 : 1}};

	sample_add(report, CTL_STATUS, &status, sizeof(status));
	for (uint32_t i = 1; i <= hosts; i++) {
		bool direct = hub == 1 || i == hub;
		struct ctl_peer peer = {
		    .peer_id = SAMPLE_NAME(i), .self = i == 1};
		struct ctl_neighbours links = {peer.peer_id};
		struct ctl_connection row = {.encrypted = 1,
		    .has_peer = 1,
		    .peer = peer.peer_id,
		    .cipher = "aegis-256",
		    .bytes_sent = i * UINT64_C(750000),
		    .bytes_received = i * UINT64_C(41000)};
		struct ctl_path path = {peer.peer_id, SAMPLE_NAME(hub), 310000,
		    12000, CTL_PATH_SEALED, .via_nickname = "host2",
		    .why =
			"no UDP packet passes between the hosts, probably because of a firewall"};
		const struct ctl_ipam_peer owner = {
		    peer.peer_id, .addresses = 256, .reachable = 1};
		const struct ctl_ring_entry entry = {
		    peer.peer_id, .size = 256, .free = 256 - 7 * i};
		const struct ctl_rtt rtt = {
		    peer.peer_id, 150 * i, direct ? 0 : 12};

		snprintf(peer.nickname, sizeof(peer.nickname), "host%u", i);
		snprintf(
		    row.address, sizeof(row.address), "10.0.1.%u:6783", 10 + i);
		for (size_t far = 1; far <= hosts; far++)
			if (far != i && (i == hub || far == hub))
				links.peer_ids[links.count++] =
				    SAMPLE_NAME(far);
		sample_add(report, CTL_PEER, &peer, sizeof(peer));
		sample_add(report, CTL_NEIGHBOURS, &links, sizeof(links));
		sample_add(report, CTL_IPAM_PEER, &owner, sizeof(owner));
		sample_add(report, CTL_RING_ENTRY, &entry, sizeof(entry));
		if (i == 1)
			continue;
		sample_add(report, CTL_RTT, &rtt, sizeof(rtt));
		if (direct)
			sample_add(report, CTL_CONNECTION, &row, sizeof(row));
		else
			sample_add(report, CTL_PATH, &path, sizeof(path));
	}
}

TEST_WITH(page_renders_in_browser, "require.progs", BROWSER)
{
	struct host *host = net_host(net_new(NET_PLAIN));
	struct report report = {.now = 0};

	browser_start(host);
	star(&report, 2, 1);
	check_picture(host, &report, "2", 560);
	star(&report, 3, 1);
	check_picture(host, &report, "3-hub", 560);
	star(&report, 3, 2);
	check_picture(host, &report, "3", 560);
	ATF_CHECK(holds("document.querySelectorAll('.by').length === 2"));
	ATF_CHECK(holds(
	    "[...document.querySelectorAll('#h1 td')].map(e => e.textContent.trim()).join() === "
	    "'host2,direct,10.0.1.12,14,0.30 ms,0%,1.5 MB,82 kB'"));
	sample_report(&report, 10);
	check_picture(host, &report, "10", 900);
	sample_report(&report, 100);
	check_picture(host, &report, "100", 1000);
	sample_report(&report, 12);
	add_evil(&report);
	serve(host, ADDRESS, &report);
	check_layout(ADDRESS, 1280, 900);
	ATF_CHECK(holds("document.images.length === 0"));
	ATF_CHECK(holds("document.scripts.length === 0"));
	ATF_CHECK(holds("document.querySelector('#h12 td').textContent === "
			"'\\\"><img src=x onerror=alert(1)><script>alert(2)"
			"</script>&amp;'"));
	browser_window(1280, 900, true);
	ATF_CHECK(holds("getComputedStyle(document.body).backgroundColor !== "
			"'rgb(255, 255, 255)'"));
	report_free(&report);
}

/*
 * Returns how the first host says that it reaches the second, such as "direct",
 * or "" if it does not list the second.
 */
static const char *
path(struct host *a, const struct host *other)
{
	static char text[32];
	json_t *mesh = host_show(a, "peer list"), *host;
	size_t i;

	text[0] = '\0';
	json_array_foreach(json_object_get(mesh, "Hosts"), i, host)
		if (strcmp(json_string_value(json_object_get(host, "Name")),
			other->name) == 0)
			strlcpy(text,
			    json_string_value(json_object_get(host, "Way")),
			    sizeof(text));
	json_decref(mesh);
	return text;
}

static bool
file_has(const char *path, const char *text)
{
	char buf[65536];
	FILE *file = fopen(path, "r");
	size_t len = file == NULL ? 0 : fread(buf, 1, sizeof(buf) - 1, file);

	if (file != NULL)
		fclose(file);
	buf[len] = '\0';
	return strstr(buf, text) != NULL;
}

/*
 * Three daemons in a line. The first one reports that the second relays for the
 * third, and later that the third is gone. "weavectl peer list --watch" shows
 * both changes.
 */
TEST(page_follows_mesh_changes)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *a = net_host(net), *b = net_host(net), *c = net_host(net);
	char out[16384], socket[160];
	json_t *audit, *peer;

	host_option(a, "status", ADDRESS);
	for (size_t i = 0; i < 3; i++)
		host_option(&net->hosts[i], "ipalloc-range", "10.32.0.0/16");
	host_peer(b, a->address);
	host_peer(c, b->address);
	net_cut(a, c);
	for (size_t i = 0; i < 3; i++)
		host_start(&net->hosts[i]);
	NET_WAIT(strcmp(path(a, c), "relayed") == 0);
	ATF_CHECK_STREQ("direct", path(a, b));
	ATF_CHECK_STREQ("direct", path(b, c));
	snprintf(socket, sizeof(socket), "%s/ctl", a->directory);
	if (net_fork() == 0) {
		if (freopen("watched", "w", stdout) != NULL)
			execl(net_program("weavectl"), "weavectl", "-s", socket,
			    "peer", "list", "--watch", (char *)NULL);
		_exit(127);
	}
	NET_WAIT(file_has("watched", "host1 - host3: by host2\n"));
	NET_WAIT(file_has("watched", "host2  direct\n")); /* no figures */
	NET_WAIT(host_ctl(b, out, sizeof(out), "status") == 0 &&
	    strstr(out, "ok: 2 peers are connected\n") == out);
	ATF_REQUIRE_EQ_MSG(
	    0, host_ctl(c, out, sizeof(out), "ip allocate x"), "%s", out);
	host_kill(c, SIGKILL);
	NET_WAIT(file_has("watched", "Gone:\n  host3, still owns"));
	NET_WAIT(strstr(web_get(a, ADDRESS, "/")->body, "<td>host3<td>gone") !=
	    NULL);
	NET_WAIT(host_ctl(b, out, sizeof(out), "status") == 0 &&
	    strstr(out, "Warning: 1 connection is not") == out);
	NET_WAIT(strstr(web_get(a, ADDRESS, "/status")->body,
		     "Warning: 1 unreachable host owns") != NULL);
	/* Check the audit of the only connection that is left. */
	ATF_REQUIRE((audit = host_show(a, "config compliance")) != NULL);
	peer = json_array_get(json_object_get(audit, "Peers"), 0);
	ATF_CHECK(json_is_true(json_object_get(peer, "Encrypted")));
	ATF_CHECK_EQ(256, json_integer_value(json_object_get(peer, "KeyBits")));
	ATF_CHECK(json_is_string(json_object_get(
	    json_array_get(json_object_get(audit, "Passwords"), 0),
	    "Written")));
	json_decref(audit);
	ATF_CHECK_EQ(0, host_ctl(a, out, sizeof(out), "config compliance"));
	ATF_CHECK_MSG(strstr(out, "PBKDF2-HMAC-SHA256, 600000 rounds") != NULL,
	    "%s", out);
}
