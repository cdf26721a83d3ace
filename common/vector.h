/*
 * Rearranges the words of vectors. The numbers say which words of a, followed
 * by those of b, make up the result.
 *
 *	VECTOR_SHUFFLE(a, b, ...)	a vector of a's type
 *	VECTOR_JOIN(type, a, b, ...)	all of a, then all of b
 *	VECTOR_PART(type, a, ...)	a half or a fourth of a
 */
#ifndef COMMON_VECTOR_H
#define COMMON_VECTOR_H

#if __has_builtin(__builtin_shufflevector)
#define VECTOR_SHUFFLE(a, b, ...) __builtin_shufflevector(a, b, __VA_ARGS__)
#define VECTOR_JOIN(type, a, b, ...) __builtin_shufflevector(a, b, __VA_ARGS__)
#define VECTOR_PART(type, a, ...) __builtin_shufflevector(a, a, __VA_ARGS__)
#else /* before GCC 12 */
#define VECTOR_SHUFFLE(a, b, ...) \
	__builtin_shuffle(a, b, (__typeof__(a)){__VA_ARGS__})
#define VECTOR_JOIN(type, a, b, ...)   \
	((union {                      \
		__typeof__(a) half[2]; \
		type whole;            \
	}){{a, b}})                    \
	    .whole
#define VECTOR_PART(type, a, first, ...)             \
	((union {                                    \
		__typeof__(a) whole;                 \
		type part[sizeof(a) / sizeof(type)]; \
	}){a})                                       \
	    .part[(first) * sizeof((a)[0]) / sizeof(type)]
#endif

#endif
