/* Prints "weavectl peer sessions" as text. */
#include <string.h>

#include "common/output/keys.h"
#include "common/output/text.h"

const char *
output_keys_slot(const struct ctl_connection *row)
{
	static const char *const names[CTL_SLOT_MAX] = {
	    [CTL_SLOT_UNKNOWN] = "unknown",
	    [CTL_SLOT_PRIMARY] = "primary",
	    [CTL_SLOT_SECONDARY] = "secondary",
	    [CTL_SLOT_PREVIOUS] = "former",
	};

	return row->slot < CTL_SLOT_MAX ? names[row->slot] : "unknown";
}

static const char *
next_rekey_text(const struct ctl_connection *row, char buf[TEXT_AGE_MAX + 32])
{
	char age[TEXT_AGE_MAX];

	if (row->rekey_in == CTL_NEVER)
		return "never (the peer cannot)";
	snprintf(buf, TEXT_AGE_MAX + 32, "%s%s", text_age(row->rekey_in, age),
	    row->outbound ? "" : " (by the peer)");
	return buf;
}

const char *
output_keys_cipher(const struct ctl_connection *row, char buf[TEXT_CLEAN_MAX])
{
	if (row->trusted)
		return "none (trusted)";
	return row->cipher[0] == '\0' ? "none" : text_clean(row->cipher, buf);
}

bool
output_keys_use_esp(const struct ctl_connection *row)
{
	return row->encrypted && strcmp(row->overlay, "fastdp") == 0;
}

static void
keys_line(const struct ctl_connection *row, FILE *out)
{
	char peer[TEXT_PEER_MAX], cipher[TEXT_CLEAN_MAX];
	char exchange[TEXT_CLEAN_MAX], rekey[TEXT_AGE_MAX + 32];
	char age[TEXT_AGE_MAX], proved[TEXT_AGE_MAX];

	fprintf(out, "%-37s protocol=%u",
	    text_peer(row->peer, row->nickname, peer), row->version);
	if (!row->has_key) {
		fprintf(out, " unencrypted\n");
		return;
	}
	fprintf(out,
	    " cipher=%s exchange=%s epoch=%u key-age=%s packets=%llu "
	    "authenticated=%s password=%s next-rekey=%s%s\n",
	    output_keys_cipher(row, cipher),
	    text_clean(row->exchange, exchange), row->epoch,
	    text_age(row->key_age, age), (unsigned long long)row->key_packets,
	    text_age(row->auth_age, proved), output_keys_slot(row),
	    next_rekey_text(row, rekey),
	    output_keys_use_esp(row) ? " esp=" CTL_ESP_CIPHER : "");
}

void
output_keys_text(const struct report *report, FILE *out)
{
	const struct ctl_connection *row;

	REPORT_FOREACH(row, report, CTL_CONNECTION)
		if (row->has_peer)
			keys_line(row, out);
}
