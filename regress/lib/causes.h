/* Compare causes of failures, and find their sentences in output. */
#ifndef TEST_CAUSES_H
#define TEST_CAUSES_H

#include "common/cause.h"

/*
 * Returns true if "cause" equals "wanted". Also returns true if "wanted" is the
 * first of several causes that share one word in the metrics, and "cause" is
 * another of them. For example, if CAUSE_PASSWORD is wanted,
 * CAUSE_PASSWORD_PEER fits, too.
 */
bool cause_fits(enum cause cause, enum cause wanted);
/*
 * The sentence that describes a cause can contain details, such as an address.
 * Returns the longest part of the sentence between such details, or an empty
 * string if there is none. Tests search output and logs for this part. The
 * result is valid until the next call.
 */
const char *cause_words(enum cause cause);
/*
 * Returns the details of a reason with a tab between two, and without empty
 * ones at the end. The result is valid until the next call.
 */
const char *details_of(const struct reason *reason);

#endif
