/* How the mesh treats previous neighbours and the parent's late answers. */
#include "regress/lib/fakes/meshes.h"
#include "regress/unit/spy_fixture.h"
#include "weaved/engine/mesh/mesh_internal.h"

#define GONE_CONN 99
#define REDIALS_FREE 16

static struct meshes net;
static uint32_t delay; /* of the last redial */

SPY(dialer_recall, struct dialer *dialer, struct endpoint at, uint64_t peer,
    uint64_t now);

FAKE(void, dialer_redial, struct dialer *dialer, struct endpoint at,
    uint64_t peer, uint32_t wait, uint64_t now)
{
	delay = wait;
}

static void
count_ends(void *arg, uint32_t type, const void *data, size_t len)
{
	if (type == IMSG_SESSION_END)
		spy_record("end");
}

TEST(many_previous_neighbours_are_not_dialled_at_once)
{
	meshes_start(&net, 1, NULL);
	for (int i = 0; i < 2 * REDIALS_FREE; i++) {
		NODE_RECV(&net, 0, IMSG_REDIAL,
		    (struct imsg_neighbour){
			{IPADDR4(MESHES_NET + 9), MESHES_PORT}, 1});
		ATF_CHECK_EQ(i > REDIALS_FREE, delay > 0);
	}
	meshes_free(&net);
}

TEST(session_for_a_connection_that_is_gone_is_ended)
{
	static struct mesh_ops ops;

	meshes_start(&net, 1, NULL);
	ops = *net.nodes[0].mesh->ops;
	ops.services.send_parent = count_ends;
	net.nodes[0].mesh->ops = &ops;
	for (uint32_t session = 0; session < 2; session++) {
		NODE_RECV(&net, 0, IMSG_KX3_FINISHED,
		    (struct imsg_kx3_finished){
			.conn = GONE_CONN, .session = session});
		ATF_CHECK_EQ(session, calls("end"));
	}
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
	ATF_CHECK(book->count == 0 && calls("dialer_recall") == 0);
	meshes_free(&net);
}
