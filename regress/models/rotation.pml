/*
 * The rotation over the whole mesh, as weaved/parent/rotation/ does it. Three
 * hosts; on two of them the operator types commands at any moment. Messages are
 * delayed or lost, hosts crash, a leader gives up, and a lease can end at any
 * time. Password 0 is the old one; a rotation has the number of its password.
 *
 * Checked: any two hosts always have a password in common; and when the faults
 * end, the commands of docs/guides/password.md bring all hosts to one password.
 *
 * FORCE    a leader may go on without a host (--force)
 * UNMET    a leader does not wait for a host that is down, because the two have
 *          not met yet (visit_distant() of the engine)
 * BREAK_*  damage the protocol
 * EVICT    the same hosts evict a thief instead; see eviction.pml
 */
#ifndef COMMANDS
#define COMMANDS 2
#endif
#ifndef CRASHES
#define CRASHES 1
#endif
#ifndef FLYING
#define FLYING 2	/* messages that can be on their way at once */
#endif
#define N 3
#define NOBODY 3
#define BEFORE 0
#define STAGED 1
#define COMMITTED 2
#define FINISHED 3
#define LED 4	/* refusals */
#define OTHER 5
#define ASK 1	/* messages; 0 is none */
#define STAGE 2
#define COMMIT 3
#define FINISH 4
#define UNCOMMIT 5
#define UNSTAGE 6
#define FORWARD 1	/* goals; 0 is none */
#define ABORT 2
#define M(l, h) ((l) * N + (h))

/* on disk */
byte pw[N], step[N], id[N], finished[N];
/* in memory: of a follower */
byte lease[N] = NOBODY, lease_run[N];
/* of a leader */
byte goal[2], run_of[2], rot[2], command[2];
bool granted[2];
bool answered[2 * N], skipped[2 * N];
byte m_step[2 * N], m_id[2 * N];
/* the message or the answer that is on its way from each leader to each host */
byte q_kind[2 * N], q_id[2 * N], q_run[2 * N];
byte a_step[2 * N], a_id[2 * N], a_run[2 * N];	/* a_step is 1 + step */

byte commands, crashes, made;
byte x;
hidden byte i, r, low, high, tries, w;

#define accepts(h, p) (pw[h] == (p) || (step[h] != BEFORE && id[h] == (p)))
#define meet(a, b) (accepts(b, pw[a]) || (step[a] != BEFORE && accepts(b, id[a])))
#define insists(h, l) ((h) < 2 && (h) != (l) && goal[(h) % 2] && (granted[(h) % 2] || (h) < (l)))
#define counts(l, h) (!skipped[M(l, h)] && !(goal[l] == ABORT && answered[M(l, h)] && \
	m_step[M(l, h)] != BEFORE && m_id[M(l, h)] != rot[l]))
#define target(c) (c == COMMIT -> COMMITTED : (c == FINISH -> FINISHED : (c == UNSTAGE -> BEFORE : STAGED)))
#define due(l, h) (counts(l, h) && answered[M(l, h)] && (goal[l] == ABORT -> \
	(m_step[M(l, h)] > target(command[l]) && m_step[M(l, h)] != FINISHED) : \
	(m_step[M(l, h)] < target(command[l]))))
#define told(l, h) (!counts(l, h) || answered[M(l, h)])

inline stop(l) {
	goal[l] = 0; rot[l] = 0; command[l] = 0; granted[l] = false; run_of[l] = 0;
	if :: lease[l] == l -> lease[l] = NOBODY :: else fi;
	for (i : 0 .. N - 1) {
		answered[M(l, i)] = false; skipped[M(l, i)] = false;
		m_step[M(l, i)] = 0; m_id[M(l, i)] = 0
	}
	skip
}

/* rotation_serve(), obey() and answer(). "ended": the lease has run out. */
inline serve(l, h, ended) {
	r = 0;
	if
#ifndef BREAK_LEASE
	:: q_kind[M(l, h)] != ASK && lease[h] != l -> r = LED
	:: q_kind[M(l, h)] == ASK && (insists(h, l) || (lease[h] != l &&
	    lease[h] != NOBODY && (lease[h] == h || !ended))) -> r = LED
#endif
	:: else ->
		lease[h] = l;
		if
		:: q_kind[M(l, h)] == ASK -> lease_run[h] = q_run[M(l, h)]
		:: q_kind[M(l, h)] != ASK && step[h] == BEFORE ->
			if
			:: q_kind[M(l, h)] == STAGE && q_id[M(l, h)] != finished[h] ->
				step[h] = STAGED; id[h] = q_id[M(l, h)]
			:: else
			fi
		:: q_kind[M(l, h)] != ASK && step[h] != BEFORE ->
			if
			:: q_id[M(l, h)] != id[h] -> r = OTHER
			:: q_kind[M(l, h)] == COMMIT && step[h] == STAGED -> step[h] = COMMITTED
			:: q_kind[M(l, h)] == UNCOMMIT && step[h] == COMMITTED -> step[h] = STAGED
			:: q_kind[M(l, h)] == UNSTAGE && step[h] == STAGED -> step[h] = BEFORE; id[h] = 0
			:: q_kind[M(l, h)] == FINISH && step[h] == COMMITTED ->
#ifndef BREAK_FINISHED
				finished[h] = id[h];
#endif
				pw[h] = id[h]; step[h] = BEFORE; id[h] = 0
			:: else
			fi
		fi
	fi;
	a_step[M(l, h)] = 1 + (r -> r : step[h]); a_id[M(l, h)] = id[h]; a_run[M(l, h)] = lease_run[h];
	if
	:: !r && step[h] == BEFORE && q_id[M(l, h)] && q_id[M(l, h)] == finished[h] ->
		a_step[M(l, h)] = 1 + FINISHED; a_id[M(l, h)] = finished[h]
	:: else
	fi;
	q_kind[M(l, h)] = 0; q_id[M(l, h)] = 0; q_run[M(l, h)] = 0
}

/* rotation_take_answer(), fault_of() */
inline take(l, h) {
	if
	:: goal[l] && a_step[M(l, h)] == 1 + LED -> answered[M(l, h)] = false; command[l] = 0
	:: goal[l] && a_step[M(l, h)] == 1 + OTHER ->
		answered[M(l, h)] = false;
		if :: goal[l] == FORWARD -> stop(l) :: else fi
	:: goal[l] && a_step[M(l, h)] <= 1 + FINISHED && a_run[M(l, h)] == run_of[l] ->
		answered[M(l, h)] = true; m_step[M(l, h)] = a_step[M(l, h)] - 1; m_id[M(l, h)] = a_id[M(l, h)]
	:: else
	fi;
	a_step[M(l, h)] = 0; a_id[M(l, h)] = 0; a_run[M(l, h)] = 0
}

/* drive_asking(), drive_acting(): a leader takes each step itself first. */
#define may_send(l, h) (goal[l] && !q_kind[M(l, h)] && counts(l, h) && \
	(!command[l] || (due(l, h) && (h == l || !due(l, l)))))
inline send(l, h) {
	q_kind[M(l, h)] = (command[l] -> command[l] : ASK); q_id[M(l, h)] = rot[l]; q_run[M(l, h)] = run_of[l]
}

#define may_decide(l) (goal[l] && !command[l] && told(l, 0) && told(l, 1) && told(l, 2))
#define has_acted(l) (command[l] && !due(l, 0) && !due(l, 1) && !due(l, 2))
/* decide(), choose_abort_target(), choose_rotation() */
inline decide(l) {
	granted[l] = true; low = FINISHED; high = BEFORE; r = 0;
	for (i : 0 .. N - 1) {
		if
		:: counts(l, i) || (goal[l] == ABORT && !rot[l] && !skipped[M(l, i)]) ->
			low = (m_step[M(l, i)] < low -> m_step[M(l, i)] : low);
			high = (m_step[M(l, i)] > high -> m_step[M(l, i)] : high);
			r = (m_id[M(l, i)] && m_id[M(l, i)] != rot[l] && m_step[M(l, i)] != FINISHED -> m_id[M(l, i)] : r)
		:: else
		fi
	}
#ifdef BREAK_ORDER
	low = m_step[M(l, l)];
#endif
	if
	:: goal[l] == ABORT && !rot[l] && r ->
#ifndef BREAK_RUN
		run_of[l] = run_of[l] + 8;
#endif
		rot[l] = r; for (i : 0 .. N - 1) { answered[M(l, i)] = false }; skip
	:: goal[l] == ABORT && (rot[l] || !r) && high == COMMITTED -> command[l] = UNCOMMIT
	:: goal[l] == ABORT && (rot[l] || !r) && high == STAGED -> command[l] = UNSTAGE
	:: goal[l] == FORWARD && !r && low != FINISHED -> command[l] = STAGE + low
	:: else -> stop(l)
	fi
}

/* rotation_lead(); "fresh": with a new password */
#define may_continue(l) (step[l] != BEFORE || finished[l])
inline lead(l, g, fresh) {
	commands++; run_of[l] = commands; goal[l] = g;
	if
	:: fresh -> made++; rot[l] = made
	:: else -> rot[l] = (step[l] == BEFORE && g == FORWARD -> finished[l] : id[l])
	fi
}

inline forget(l, h) {
	q_kind[M(l, h)] = 0; q_id[M(l, h)] = 0; q_run[M(l, h)] = 0;
	a_step[M(l, h)] = 0; a_id[M(l, h)] = 0; a_run[M(l, h)] = 0
}

inline crash(h) {
	crashes++; lease[h] = NOBODY; lease_run[h] = 0; forget(0, h); forget(1, h);
	if :: h < 2 -> stop(h % 2); forget(h % 2, 0); forget(h % 2, 1); forget(h % 2, 2) :: else fi
}

/* One command without faults, to its end. */
inline calmly(l, g) {
	lead(l, g, false); tries = 0;
	do
	:: goal[l] && tries < 40 ->
		tries++;
		for (w : 0 .. N - 1) {
			if :: may_send(l, w) -> send(l, w); serve(l, w, true); take(l, w) :: else fi
		}
		if
		:: may_decide(l) -> decide(l)
		:: has_acted(l) -> command[l] = 0
		:: else
		fi
	:: else -> break
	od;
	stop(l)
}

#define SELF(l) :: d_step { may_send(l, l) -> send(l, l); serve(l, l, true); take(l, l) }
#define busy(l, h) (q_kind[M(l, h)] || a_step[M(l, h)])
#define LINK(l, h) \
	:: d_step { may_send(l, h) && !busy(l, h) && busy(0, 1) + busy(0, 2) + busy(1, 0) + busy(1, 2) < FLYING -> send(l, h) } \
	:: d_step { q_kind[M(l, h)] && !a_step[M(l, h)] -> serve(l, h, true) } \
	:: d_step { q_kind[M(l, h)] && !a_step[M(l, h)] && lease[h] != l && lease[h] != NOBODY -> serve(l, h, false) } \
	:: d_step { a_step[M(l, h)] -> take(l, h) } \
	:: d_step { q_kind[M(l, h)] || a_step[M(l, h)] -> forget(l, h) }
#define LEADER(l) \
	:: d_step { !goal[l] && commands < COMMANDS && step[l] == BEFORE -> lead(l, FORWARD, true) } \
	:: d_step { !goal[l] && commands < COMMANDS && may_continue(l) -> lead(l, FORWARD, false) } \
	:: d_step { !goal[l] && commands < COMMANDS && made -> lead(l, ABORT, false) } \
	:: d_step { may_decide(l) -> decide(l) } \
	:: d_step { has_acted(l) -> command[l] = 0 } \
	:: d_step { goal[l] -> stop(l) }

#ifdef EVICT
#include "eviction.pml"
#else
active proctype mesh() {
	do
#ifdef FORCE
	:: d_step { goal[0] && !skipped[M(0, 2)] -> skipped[M(0, 2)] = true }
#endif
#ifdef UNMET
	:: d_step { crashes < CRASHES && commands == 0 -> crash(2); lead(0, FORWARD, true); skipped[M(0, 2)] = true }
#endif
	LEADER(0) LEADER(1) SELF(0) SELF(1)
	LINK(0, 1) LINK(0, 2) LINK(1, 0) LINK(1, 2)
	:: d_step { crashes < CRASHES -> crash(0) }
	:: d_step { crashes < CRASHES -> crash(1) }
	:: d_step { crashes < CRASHES -> crash(2) }
	:: !(meet(0, 1) && meet(0, 2) && meet(1, 2)) -> printf("SPLIT\n"); assert(false)
	:: !goal[0] && !goal[1] && made -> break
	od;
	/* The faults are over. Abort each rotation; where that is refused, continue. */
	atomic {
		d_step { crash(0); crash(1); crash(2) }
		x = 0;
		do
		:: x < 2 ->
			d_step { calmly(x, ABORT); x++ }
		:: x >= 2 && x < 4 ->
			d_step { if :: may_continue(x - 2) -> calmly(x - 2, FORWARD) :: else fi; x++ }
		:: else -> break
		od;
		assert(step[0] == BEFORE && step[1] == BEFORE && step[2] == BEFORE &&
		    pw[0] == pw[1] && pw[1] == pw[2])
	}
}
#endif
