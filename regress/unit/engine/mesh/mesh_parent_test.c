/* How the mesh treats the neighbours of the previous daemon. */
#include <string.h>

#include "regress/lib/fakes/meshes.h"
#include "regress/lib/test.h"
#include "weaved/engine/mesh/dialer/addrbook.h"

#define REDIALS_FREE 16

static struct meshes net;

TEST(many_previous_neighbours_are_not_dialled_at_once)
{
	meshes_start(&net, 1, NULL);
	for (uint32_t i = 0; i < 2 * REDIALS_FREE; i++)
		NODE_RECV(&net, 0, IMSG_REDIAL,
		    (struct imsg_neighbour){
			{IPADDR4(MESHES_NET + 9 + i), MESHES_PORT}, 1});
	meshes_run(&net, 0);
	ATF_CHECK_MSG(
	    net.nodes[0].dials > 0 && net.nodes[0].dials < 2 * REDIALS_FREE,
	    "%u", net.nodes[0].dials);
	meshes_run(&net, 10000);
	ATF_CHECK(net.nodes[0].dials >= 2 * REDIALS_FREE);
	meshes_free(&net);
}

TEST(evicted_host_of_the_saved_address_book_is_not_dialled)
{
	static const char text[] = "\n0b:00:00:00:00:01 192.0.2.1:6783\n";
	struct addrbook *book;

	meshes_start(&net, 1, NULL);
	book = mesh_addrbook(net.nodes[0].mesh);
	NODE_RECV(
	    &net, 0, IMSG_EVICTED, (struct imsg_evicted){0x0b0000000001, 1});
	addrbook_parse(book, "", text, strlen(text));
	ATF_REQUIRE_EQ(1, book->count);
	meshes_run(&net, 10000);
	ATF_CHECK(book->count == 0 && net.nodes[0].dials == 0);
	meshes_free(&net);
}
