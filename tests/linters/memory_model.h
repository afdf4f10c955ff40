/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Included by tests/lint before each file. The analyzer sees one file at a time and knows only
 * malloc() and free(), so this describes base/mem.h and base/err.h in their terms: results are
 * never NULL and must be freed once. The real functions are still named, for the checks of their
 * arguments.
 */
#ifndef TESTS_LINTERS_MEMORY_MODEL_H
#define TESTS_LINTERS_MEMORY_MODEL_H

#include "base/list.h"
#include "base/mem.h"

/* Not a function, because the analyzer follows calls only to a certain depth. */
#define model_not_null(p) ((void *)(p) ?: (abort(), NULL))

/* Allocated and filled. */
#define MODEL_FILLED(call) ((__typeof__(call))model_not_null(strdup((const char *)(call))))

static inline void model_err_free(struct err *e)
{
	free(e);
}

static inline struct err *model_err_wrap(struct err *e, const struct err *checked)
{
	return e;
}

/* The analyzer does not know that the first element points back to the head. */
static inline struct list *model_pop_front(struct list *head)
{
	head->next->prev = head;
	return list_pop_front(head);
}

#define list_pop_front(head) model_pop_front(head)
#define mem_alloc(size)      model_not_null(malloc(size))
#define mem_zalloc(size)     model_not_null(calloc(1, size))
#define mem_realloc(p, size) model_not_null(realloc(p, size))
#define mem_strdup(...)      MODEL_FILLED(mem_strdup(__VA_ARGS__))
#define mem_strndup(...)     MODEL_FILLED(mem_strndup(__VA_ARGS__))
#define mem_printf(...)      MODEL_FILLED(mem_printf(__VA_ARGS__))
#define mem_text(...)        MODEL_FILLED(mem_text(__VA_ARGS__))
#define err_new(...)         MODEL_FILLED(err_new(__VA_ARGS__))
#define err_errno(...)       MODEL_FILLED(err_errno(__VA_ARGS__))
#define err_wrap(e, ...)     model_err_wrap(e, err_wrap(NULL, __VA_ARGS__))
#define err_because(c, e)    model_err_wrap(e, err_because(c, NULL))
#define err_free(e)          model_err_free(e)

#endif
