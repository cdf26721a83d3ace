#include <atf-c.h>
#include <pthread.h>
#include <sodium.h>
#include <string.h>

#include "regress/lib/residue.h"
#include "weaved/parent/resources/spawn.h"

#define STACK_LEN (512 * 1024)
#define PART 16

static const char *random_name(void);
static uint32_t random_number(void);
static void random_bytes(void *, size_t);
static void *call(void *);

const uint8_t residue_random[32] = "random once, known ever after";
static _Alignas(64) uint8_t stack[STACK_LEN];

static const char *
random_name(void)
{
	return "known";
}

/*
 * Returns a different number each time, because callers use the numbers as ids.
 */
static uint32_t
random_number(void)
{
	static uint32_t number;

	return number += 0x10001;
}

static void
random_bytes(void *bytes, size_t len)
{
	for (size_t i = 0; i < len; i++)
		((uint8_t *)bytes)[i] =
		    residue_random[i % sizeof(residue_random)];
}

void
residue_init(void)
{
	static struct randombytes_implementation known = {
	    .implementation_name = random_name,
	    .random = random_number,
	    .buf = random_bytes,
	};

	ATF_REQUIRE(randombytes_set_implementation(&known) == 0);
	ATF_REQUIRE(sodium_init() != -1);
}

/*
 * When the thread ends, the C library writes to the top of the stack. The array
 * "capacity" keeps those writes away from the part that the function used, so
 * that they cannot overwrite a secret that the test must find.
 */
static void *
call(void *function)
{
	uint8_t capacity[4096];

	explicit_bzero(capacity, sizeof(capacity));
	(*(void (**)(void))function)();
	return NULL;
}

void
residue_run(void (*function)(void))
{
	pthread_attr_t attr;
	pthread_t thread;

	memset(stack, 0, sizeof(stack));
	ATF_REQUIRE(pthread_attr_init(&attr) == 0);
	ATF_REQUIRE(pthread_attr_setstack(&attr, stack, sizeof(stack)) == 0);
	ATF_REQUIRE(pthread_create(&thread, &attr, call, &function) == 0);
	ATF_REQUIRE(pthread_join(thread, NULL) == 0);
	pthread_attr_destroy(&attr);
}

size_t
residue_count(const void *bytes, size_t len)
{
	const uint8_t *p = stack, *end = stack + sizeof(stack);
	size_t n = 0;

	for (; (p = memmem(p, (size_t)(end - p), bytes, len)) != NULL; p++)
		n++;
	return n;
}

void
residue_check(const char *what, const void *secret)
{
	ATF_REQUIRE_MSG(!sodium_is_zero(secret, PART), "no %s", what);
	ATF_CHECK_EQ_MSG(
	    0, residue_count(secret, PART), "%s is left on the stack", what);
}

struct spawn *
residue_child(void)
{
	static const struct spawn_conf conf;
	static const struct spawn_ops ops;
	struct event_base *base = event_base_new();
	struct spawn *spawn;

	ATF_REQUIRE(base != NULL);
	ATF_REQUIRE(
	    (spawn = spawn_new(base, PROC_ENGINE, &conf, &ops)) != NULL);
	return spawn;
}
