/*
 * "weavectl peer sessions" on two hosts that renew their keys every few
 * seconds, and on hosts without a password.
 */
#include <string.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"
#include "weaved/engine/cipher/aegis.h"

static uint64_t keys_number(struct host *, const char *);
static bool output_keys_text(struct host *, const char *, const char *);

static uint64_t
keys_number(struct host *host, const char *key)
{
	json_t *rows = host_show(host, "peer sessions");
	json_t *value = json_object_get(json_array_get(rows, 0), key);
	uint64_t number = (uint64_t)json_integer_value(value);

	ATF_CHECK_MSG(json_is_integer(value), "%s", key);
	json_decref(rows);
	return number;
}

static bool
output_keys_text(struct host *host, const char *key, const char *expected)
{
	json_t *rows = host_show(host, "peer sessions");
	const char *text =
	    json_string_value(json_object_get(json_array_get(rows, 0), key));
	bool same = text != NULL && strcmp(text, expected) == 0;

	json_decref(rows);
	return same;
}

TEST(status_shows_renewed_keys)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	uint64_t epoch, proved;
	char buf[4096];

	host_option(pair.a, "rekey-interval", "3");
	host_option(pair.b, "rekey-interval", "3");
	pair_start(&pair, PAIR_MTU);
	ATF_CHECK(output_keys_text(pair.a, "Name", pair.b->name));
	ATF_CHECK(output_keys_text(pair.a, "Cipher",
	    aegis_name(0) != NULL ? "aegis-256" : "xsalsa20-poly1305"));
	ATF_CHECK(output_keys_text(pair.a, "KeyExchange", "cpace"));
	ATF_CHECK(output_keys_text(pair.a, "Password", "primary"));
	ATF_CHECK(output_keys_text(pair.a, "RekeyBy", "peer"));
	ATF_CHECK(output_keys_text(pair.b, "RekeyBy", "us"));
	ATF_CHECK_EQ(3, keys_number(pair.a, "Protocol"));
	epoch = keys_number(pair.a, "Epoch");
	NET_WAIT(keys_number(pair.a, "Epoch") > epoch + 2);
	/*
	 * KeyPackets and KeyAge count from the latest key, not from the start
	 * of the connection.
	 */
	NET_WAIT(keys_number(pair.b, "KeyPackets") < 10);
	ATF_CHECK(keys_number(pair.b, "KeyAge") <= 60);
	NET_WAIT(keys_number(pair.b, "KeyAge") <= 2);
	proved = keys_number(pair.b, "Authenticated");
	ATF_CHECK(proved >= 6);
	NET_WAIT(pod_sends_udp(pair.y, pair.x, 100));
	NET_WAIT(keys_number(pair.b, "KeyPackets") > 0);
	ATF_CHECK(keys_number(pair.b, "NextRekey") <= 3);
	ATF_REQUIRE_EQ(0, host_ctl(pair.b, buf, sizeof(buf), "peer sessions"));
	ATF_CHECK_MSG(strstr(buf, " exchange=cpace epoch=") != NULL, "%s", buf);
}

/*
 * Disables AEGIS-256 on the dialling host if "dials" is true, otherwise on the
 * accepting host. Both hosts must then use the other cipher.
 */
static void
without_aegis(bool dials, const char *value)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	host_option(dials ? pair.b : pair.a, "cipher", "%s", value);
	pair_start(&pair, PAIR_MTU);
	ATF_CHECK(output_keys_text(pair.a, "Cipher", "xsalsa20-poly1305"));
	ATF_CHECK(output_keys_text(pair.b, "Cipher", "xsalsa20-poly1305"));
	NET_WAIT(pod_exchanges_tcp(pair.x, pair.y, 1000000));
	net_check(pair.net);
}

TEST(dialler_without_aegis_decides_cipher)
{
	without_aegis(false, "xsalsa20");
}

TEST(listener_without_aegis_decides_cipher)
{
	without_aegis(true, "library");
}

TEST(status_shows_unencrypted_connection)
{
	struct pair pair = pair_new(NET_PLAIN);
	char buf[4096];

	pair_start(&pair, PAIR_MTU);
	ATF_REQUIRE_EQ(0, host_ctl(pair.a, buf, sizeof(buf), "peer sessions"));
	ATF_CHECK_MSG(
	    strstr(buf, "protocol=2 unencrypted\n") != NULL, "%s", buf);
}
