/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The asynchronous close of an object. Its `_close` function calls closing_begin and cancels what it
 * can. When nothing is pending any more, the object copies its struct closing, frees itself, and
 * passes the copy to closing_end. Used on the object's thread; zeroed, the object is open.
 */
#ifndef BASE_CLOSING_H
#define BASE_CLOSING_H

#include "base/err.h"

struct closing {
	void (*closed)(void *data); /* May be NULL. */
	void *data;
	size_t pending; /* Operations whose callbacks still need the object. */
	bool has_begun;
};

static inline void closing_begin(struct closing *c, void (*closed)(void *data), void *data)
{
	c->closed = closed;
	c->data = data;
	c->has_begun = true;
}

/* Counts an operation, before or after closing_begin. */
static inline void closing_hold(struct closing *c)
{
	c->pending++;
}

/* Whether the object closes and waits for no counted operation. */
static inline bool closing_is_due(const struct closing *c)
{
	return c->has_begun && c->pending == 0;
}

/* Ends a counted operation. Returns closing_is_due. */
static inline bool closing_release(struct closing *c)
{
	ASSERT(c->pending > 0);
	c->pending--;
	return closing_is_due(c);
}

/* Takes a copy, since the object may be freed by now. */
static inline void closing_end(struct closing c)
{
	ASSERT(closing_is_due(&c));
	if (c.closed != NULL)
		c.closed(c.data);
}

#endif
