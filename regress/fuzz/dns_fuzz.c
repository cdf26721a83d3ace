/*
 * Gives a query to the responder's parser, and answers it. The bytes also serve
 * as the name that a peer has announced. No answer may be too long for UDP, or
 * pass for a query.
 */
#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "weaved/dns/message.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static uint8_t answer[DNS_ANSWER_MAX];
	static struct dns_found found;
	struct dns_question question, again;
	size_t n;

	if (!dns_parse(data, len, &question))
		return 0;
	if (question.end > len)
		abort();
	found.naddrs = MIN((size_t)data[0] << 8 | data[1], DNS_ADDRS_MAX);
	memset(found.name, 0, sizeof(found.name));
	memcpy(found.name, data + question.end,
	    MIN(len - question.end, sizeof(found.name) - 1));
	for (int tcp = 0; tcp < 2; tcp++) {
		n = dns_answer(data, &question, question.error,
		    question.error == DNS_NOERROR ? &found : NULL, tcp, answer);
		if (n > (tcp ? sizeof(answer) : question.udp_max) ||
		    dns_parse(answer, n, &again))
			abort();
	}
	return 0;
}
