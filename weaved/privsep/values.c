#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/log.h"
#include "weaved/privsep/values.h"

struct value {
	uint32_t type;
	uint8_t *data; /* NULL until it is set */
	size_t len;
};

/* Adds the value if it is missing. */
static struct value *
find_value(struct values *values, uint32_t type)
{
	struct value *value;

	for (size_t i = 0; i < values->n; i++)
		if (values->list[i].type == type)
			return &values->list[i];
	if ((value = ARRAY_APPEND(values->list, values->n, SIZE_MAX)) == NULL)
		fatalx("out of memory");
	*value = (struct value){type};
	return value;
}

static void
send_value(struct pipe *pipe, const struct value *value)
{
	size_t at = 0;

	if (pipe == NULL)
		return;
	for (; value->len - at > IMSG_DATA_MAX; at += IMSG_DATA_MAX)
		pipe_send(pipe, value->type, PIPE_MORE_PARTS, -1,
		    value->data + at, IMSG_DATA_MAX);
	pipe_send(pipe, value->type, 0, -1, value->data + at, value->len - at);
}

bool
values_publish(
    struct values *values, uint32_t type, const void *data, size_t len)
{
	struct value *value = find_value(values, type);

	if (value->data != NULL && value->len == len &&
	    memcmp(value->data, data, len) == 0)
		return false;
	free(value->data);
	if ((value->data = malloc(len + 1)) == NULL)
		fatalx("out of memory");
	memcpy(value->data, data, len);
	value->len = len;
	send_value(values->pipe, value);
	return true;
}

void
values_connect(struct values *values, struct pipe *pipe)
{
	values->pipe = pipe;
	for (size_t i = 0; i < values->n; i++)
		send_value(pipe, &values->list[i]);
}
