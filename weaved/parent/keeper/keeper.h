/*
 * Lets a new daemon take over from the one that runs on this host, and gives
 * the host back if the new one fails. With WEAVED_HANDOVER in the environment,
 * the first process is a keeper, and the parent is the keeper's child. A parent
 * cannot start again by itself, because it has given up the rights for that.
 *
 *	old keeper                          new keeper
 *	                                    prepares a parent
 *	                   <-- KEEPER_ASK --
 *	prepares a spare parent
 *	stops its running parent
 *	unlocks the state directory         locks the state directory
 *	                   <-- KEEPER_TOOK --
 *	waits for the lock,                 starts its parent; ends if that does
 *	and then starts the spare parent    not work while the old keeper waits
 *
 * The lock alone decides who runs, so either side may die at any step. Nothing
 * but these two bytes passes between the keepers. Keepers of different versions
 * meet, so the bytes and the socket's name must never change.
 */
#ifndef PARENT_KEEPER_KEEPER_H
#define PARENT_KEEPER_KEEPER_H

#include "weaved/parent/conf/conf.h"
#include "weaved/parent/state.h"

#define KEEPER_SOCKET ".handover" /* follows the control socket's path */

enum keeper_message {
	/* from the new keeper to the old one */
	KEEPER_ASK = 'a',
	KEEPER_TOOK = 't',
	/* from a keeper to its parent, which answers with the same byte */
	KEEPER_PREPARE = 'p', /* do what is slow and needs no lock */
	KEEPER_WORKS = 'w', /* is answered only while the daemon works */
	/* answers KEEPER_WORKS while peers accept us, but too few so far */
	KEEPER_CONNECTS = 'c',
	KEEPER_START = 's' /* has no answer */
};

/*
 * Becomes the keeper. "record" is a file that always names the keeper's role;
 * see "Hand-over" in weaved(8). "state" is not locked yet. Each parent begins
 * in run(), which gets its socket to the keeper and returns the exit status.
 */
void keeper_run(const char *record, const struct conf *conf,
    struct state *state, int (*run)(int)) __attribute__((noreturn));

#endif
