/*
 * Gives patterns of domainNames the DNS answers that came before they were
 * needed (dns/answers.h). A pattern's set is marked for a replay in two cases:
 *
 *  - A running pod gets a chain with that pattern. The kernel knows an open
 *    connection's server only for the pattern that has accepted it.
 *  - The learner has not known the pattern when it read an answer, although
 *    we had sent it. The learner gets it only when the change is in force.
 */
#include <string.h>

#include "weaved/kube/policy/dns/answers.h"
#include "weaved/kube/policy/compile/compile_internal.h"

static int pattern_compare(const struct set *, const struct set *);

RB_GENERATE(pattern_tree, set, by_pattern, pattern_compare)

static int
pattern_compare(const struct set *a, const struct set *b)
{
	return memcmp(&a->pattern, &b->pattern, sizeof(a->pattern));
}

bool
compiler_note_answer(struct compiler *compiler, const struct learned *learned)
{
	bool missed = false;

	for (size_t i = 0; i < learned->unused.n; i++) {
		struct set key = {.pattern = learned->unused.ids[i]};
		struct set *set =
		    RB_FIND(pattern_tree, &compiler->patterns, &key);

		if (set != NULL)
			missed = set->replay = true;
	}
	return missed;
}

/* Sends the DNS answers that match the patterns of the marked sets. */
void
compiler_replay(struct compiler *compiler)
{
	const struct policy_answer *answers;
	struct set *set;

	RB_FOREACH(set, pattern_tree, &compiler->patterns) {
		const size_t n =
		    set->replay ? answers_replay(&set->pattern, &answers) : 0;

		for (size_t i = 0; i < n; i++)
			compiler_emit(compiler, POLICY_ANSWER, &answers[i],
			    sizeof(*answers));
		set->replay = false;
	}
}
