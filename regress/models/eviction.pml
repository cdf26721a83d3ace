/*
 * The eviction, as weaved/parent/keys/ does it; rotation.pml includes this file
 * if EVICT is defined. The thief is a fourth host. He knows every password that
 * was made before the eviction, and connects whenever a host would let him.
 *
 * First a rotation may run, stop at any step, and be finished or aborted without
 * host 2. Then host 0 or 1 evicts the thief, and the operator repeats a command
 * that has failed. Host 2 can go down at any time, and any host can crash. At
 * last the operator gives host 2 the new password, in one of five ways.
 *
 * Checked: a host that has met a member with the new password keeps that
 * password, has no connection to the thief, and accepts no password of his.
 *
 * FORGETS  members do not tell of a finished eviction
 * UNTIED   a second password file belongs to any password
 * WAY      tries only this way of giving the password
 * REACHES  must fail, to show that host 2 does return
 */
#define RESTART 1	/* with password-reload: replace */
#define RESTART_ROTATE 2
#define RELOAD 3
#define RELOAD_ROTATE 4
#define BY_STEPS 5	/* password stage, without --mesh */
#ifdef WAY
#define way(n) (WAY == n)
#else
#define way(n) true
#endif
#define ABORTING 1	/* phases of the leader; 0 is none */
#define FINISHING 2
#define ROTATING 3
#define EVICTIONS 2

/* Sets of passwords have a bit for each, and so have sets of evictions. */
#define BIT(n) (1 << (n))
#define first(h) (step[h] == COMMITTED -> id[h] : pw[h])
#define second(h) (step[h] == COMMITTED -> pw[h] : id[h])
#define accepted(h) (BIT(pw[h]) | (step[h] != BEFORE -> BIT(id[h]) : 0))
#define closed(h) (stolen[h] & accepted(h))
#define opens(h) (up[h] && (knows & accepted(h)) && (!closed(h) || !unpinned[h]))

byte knows = 1;
byte marks[EVICTIONS], evictions;
/* on disk */
byte stolen[N], kept[N];
bool unpinned[N];
/* in memory */
bool up[N] = true;
byte inside[N];	/* the passwords by which the thief is connected */
byte phase, boss;
/* the new password, once the command has succeeded */
byte good;
bool given, met[N];
hidden byte e, p, to;

/* obey() */
inline obey(h, n) {
	if
	:: marks[n] & accepted(h) ->
		stolen[h] = (stolen[h] | marks[n]) & accepted(h);
		kept[h] = kept[h] | BIT(n); unpinned[h] = true; inside[h] = 0
	:: else
	fi
}

/* A message of the leader and its answer. EVICT goes before each ASK. */
inline exchange(l, h) {
	if :: phase && !command[l] -> obey(h, evictions - 1) :: else fi;
	send(l, h); serve(l, h, true); take(l, h)
}

inline begin(l, g, fresh) {
	lead(l, g, fresh); commands = 1; run_of[l] = 1; boss = l;
	skipped[M(l, 2)] = !up[2]
}

/* eviction_advance(): what follows when the leader has decided to stop */
inline proceed(l) {
	if
	:: goal[l] || !phase
	:: !goal[l] && phase && r && high != FINISHED -> phase = 0
	:: else ->
		if
		:: phase == ABORTING && high == FINISHED -> phase = FINISHING; begin(l, FORWARD, false)
		:: phase == ROTATING -> phase = 0; good = pw[l]
		:: else -> phase = ROTATING; begin(l, FORWARD, true)
		fi
	fi
}

inline restart(h) {
	crash(h); inside[h] = 0;
	if :: h == boss -> phase = 0 :: else fi
}

inline keep_only(h, password) {
	pw[h] = password; step[h] = BEFORE; id[h] = 0
}

/* catch_up(): host h hears of eviction n in a session of the password p. */
inline catch_up(h, n) {
	if
	:: !((marks[n] | stolen[h]) & BIT(p)) && (!(kept[h] & BIT(n)) || (marks[n] & accepted(h))) &&
	    (p == first(h) || step[h] == STAGED) ->
		if
		:: step[h] == STAGED && p == first(h) && !(marks[n] & BIT(id[h]))
		:: else ->
			finished[h] = (step[h] != BEFORE && p == id[h] -> p : finished[h]);
			keep_only(h, p)
		fi;
		kept[h] = kept[h] | BIT(n); unpinned[h] = true;
		inside[h] = inside[h] & accepted(h)
	:: else
	fi
}

/* eviction_store_send(), in a session that host b has dialled or re-authenticated */
inline greet(a, b) {
	p = (accepts(a, first(b)) -> first(b) : second(b));
	for (e : 0 .. EVICTIONS - 1) {
		if
		:: (kept[a] & BIT(e)) && closed(a) -> obey(b, e)
#ifndef FORGETS
		:: (kept[a] & BIT(e)) && !closed(a) -> catch_up(b, e)
#endif
		:: else
		fi
	}
	met[b] = met[b] || (good && p == good && a < 2)
}

/* The operator replaces the password file of host 2, and starts its daemon. */
inline copy_and_start(rotate) {
	to = first(2); given = true; up[2] = true; inside[2] = 0;
	if
#ifdef UNTIED
	:: step[2] == STAGED -> pw[2] = good
	:: step[2] == COMMITTED -> id[2] = good
#endif
	:: else ->
		if
		:: rotate -> pw[2] = to; id[2] = good; step[2] = COMMITTED
		:: else -> keep_only(2, good)
		fi
	fi
}

#define may_give(n) (good && !given && !accepts(2, good) && way(n))
#define EXCHANGE(h) :: d_step { up[h] && may_send(boss, h) -> exchange(boss, h) }
#define THIEF(h) \
	:: d_step { opens(h) -> inside[h] = knows & accepted(h) } \
	:: d_step { crashes < CRASHES && up[h] -> restart(h) } \
	:: met[h] && (inside[h] || opens(h)) -> printf("THE THIEF IS IN\n"); assert(false) \
	:: met[h] && !accepts(h, good) -> printf("LOCKED OUT\n"); assert(false)
#define GREET(a, b) :: d_step { evictions && up[a] && up[b] && meet(b, a) -> greet(a, b) }
#define EVICTS(l) \
	:: d_step { !good && !phase && !goal[0] && !goal[1] && evictions < EVICTIONS -> \
		marks[evictions] = accepted(l); obey(l, evictions); evictions++; \
		phase = ABORTING; begin(l, ABORT, false) }

active proctype mesh() {
	do
	/* the earlier rotation, whose password the thief learns */
	:: d_step { !evictions && !made -> begin(0, FORWARD, true); knows = knows | BIT(made) }
	:: d_step { !evictions && !goal[0] && made -> begin(0, ABORT, false) }
	:: d_step { !evictions && !goal[0] && may_continue(0) -> begin(0, FORWARD, false) }
	/* A leader gives up, for example because a host does not answer. */
	:: d_step { goal[boss] -> stop(boss); phase = 0 }
	EVICTS(0) EVICTS(1)
	EXCHANGE(0) EXCHANGE(1) EXCHANGE(2)
	:: d_step { may_decide(boss) -> decide(boss); proceed(boss) }
	:: d_step { has_acted(boss) -> command[boss] = 0 }
	:: d_step { up[2] && !good -> up[2] = false; lease[2] = NOBODY; inside[2] = 0 }
	:: d_step { !up[2] && good -> up[2] = true }
	:: d_step { may_give(RESTART) -> copy_and_start(false) }
	:: d_step { may_give(RESTART_ROTATE) -> copy_and_start(true) }
	:: d_step { may_give(RELOAD) && up[2] && step[2] == BEFORE -> given = true; pw[2] = good }
	:: d_step { may_give(RELOAD_ROTATE) && up[2] && step[2] != STAGED ->
		given = true; pw[2] = first(2); id[2] = good; step[2] = COMMITTED }
	:: d_step { may_give(BY_STEPS) && up[2] && step[2] == BEFORE ->
		given = true; id[2] = good; step[2] = STAGED }
	:: d_step { given && way(BY_STEPS) && step[2] == STAGED && id[2] == good -> step[2] = COMMITTED }
	THIEF(0) THIEF(1) THIEF(2)
	GREET(0, 1) GREET(0, 2) GREET(1, 0) GREET(1, 2) GREET(2, 0) GREET(2, 1)
#ifdef REACHES
	:: given && met[2] -> assert(false)
#endif
	od
}
