/*
 * Test cases that register themselves. The library has main(), so a test
 * program is only its cases:
 *
 *	TEST(name)
 *	{
 *		ATF_CHECK(...);
 *	}
 */
#ifndef LIB_TEST_H
#define LIB_TEST_H

#include <atf-c.h>
#include <stdbool.h>

#define TEST(name) TEST_CASE(test_##name, #name, NULL, NULL)

/* A case with a property of atf-test-case(4), such as "timeout". */
#define TEST_WITH(name, property, value)                      \
	static void test_##name##_head(atf_tc_t *tc)          \
	{                                                     \
		atf_tc_set_md_var(tc, property, "%s", value); \
	}                                                     \
	TEST_CASE(test_##name, #name, test_##name##_head, NULL)

/* kyua calls "function" in a new process, however the case has ended. */
#define TEST_WITH_CLEANUP(name, function)                     \
	static void test_##name##_cleanup(const atf_tc_t *tc) \
	{                                                     \
		function();                                   \
	}                                                     \
	TEST_CASE(test_##name, #name, NULL, test_##name##_cleanup)

#define TEST_CASE(id, name, head, cleanup)                      \
	static void id##_body(const atf_tc_t *);                \
	__attribute__((constructor)) static void id##_add(void) \
	{                                                       \
		test_add(name, head, id##_body, cleanup);       \
	}                                                       \
	static void id##_body(const atf_tc_t *tc)

/* Code that runs before main(): shared set-up, or test_add() for a table. */
#define TEST_SETUP() __attribute__((constructor)) static void test_setup(void)

/*
 * Begins a function that replaces another; see WRAPPED in tests.mk. Replace
 * only a border: the kernel, the clock, the disk, the other end of a pipe or
 * socket, or our thin wrapper of one of these.
 */
#define FAKE(type, name, ...)            \
	type __wrap_##name(__VA_ARGS__); \
	type __wrap_##name(__VA_ARGS__)

/* Declares the function that a FAKE() replaces, as __real_NAME(). */
#define REAL(name) extern __typeof__(name) __real_##name

#define NROWS(table) (sizeof(table) / sizeof((table)[0]))

/* Checks of text. They evaluate each argument once, and show the text. */
#define CHECK_TEXT(wanted, text) \
	test_check_text(__FILE__, __LINE__, (wanted), (text))
/* An empty part demands an empty text, because every text would have it. */
#define CHECK_HAS(text, part) test_check_has(__FILE__, __LINE__, (text), (part))
#define CHECK_LACKS(text, part) CHECK_HAS_IF(false, text, part)
/* Checks that the text has the part if "wanted" is true, and only then. */
#define CHECK_HAS_IF(wanted, text, part) \
	test_check_has_if(__FILE__, __LINE__, (wanted), (text), (part))

void test_check_text(
    const char *file, int line, const char *wanted, const char *text);
void test_check_has(
    const char *file, int line, const char *text, const char *part);
void test_check_has_if(const char *file, int line, bool wanted,
    const char *text, const char *part);

/* "head" and "cleanup" may be NULL. */
void test_add(const char *name, atf_tc_head_t head, atf_tc_body_t body,
    atf_tc_cleanup_t cleanup);

/*
 * Skips the case in a user namespace, whose root cannot load BPF programs,
 * force socket buffers, make devices or rewrite packets with nftables.
 */
void test_require_real_root(void);

#endif
