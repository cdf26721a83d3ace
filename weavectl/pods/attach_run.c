/* Runs "pod attach" and "pod detach", and prints the addresses. */
#include "weavectl/pods/pods.h"

static void
print_addresses(const struct pods_change *change, bool json)
{
	char text[IPNET_STRLEN];

	if (json) {
		printf("{\"ID\": \"%s\", \"Addresses\": [", change->id);
		for (size_t i = 0; i < change->naddresses; i++)
			printf("%s\"%s\"", i == 0 ? "" : ", ",
			    ipnet_format(&change->addresses[i], text));
		printf("]}\n");
		return;
	}
	for (size_t i = 0; i < change->naddresses; i++)
		printf("%s%s", i == 0 ? "" : " ",
		    ipnet_format(&change->addresses[i], text));
	if (change->naddresses > 0)
		putchar('\n');
}

int
pods_run_attach(const struct call *call, char error[CTLCLIENT_ERROR_MAX])
{
	struct pods_change change = {
	    .exempt = call->options[OPTION_NO_GUARD] != NULL};

	if (call->options[OPTION_WITHOUT_DNS] == NULL)
		change.name = call->options[OPTION_NAME];
	if (pods_attach(call->link, call->arguments, &change, error) == -1)
		return -1;
	print_addresses(&change, call->json);
	return 0;
}

int
pods_run_detach(const struct call *call, char error[CTLCLIENT_ERROR_MAX])
{
	struct pods_change change = {0};
	const int result =
	    pods_detach(call->link, call->arguments, &change, error);

	if (result != -1)
		print_addresses(&change, call->json);
	return result;
}
