/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The fields that the rows of keys.tbl declare. Included inside of a struct, and so without a guard,
 * after a definition of either FIELDS_OF_MASTER or FIELDS_OF_AGENT.
 */
#define FIELD_TEXT(field)     const char *field;
#define FIELD_PATH(field)     const char *field;
#define FIELD_NUMBER(field)   int64_t field;
#define FIELD_DURATION(field) int64_t field;
#define FIELD_FLAG(field)     bool field;

#define COMPOUND_KEY(...)
#define SHARED_KEY(key, type, field, ...) FIELD_##type(field)
#if defined(FIELDS_OF_MASTER)
#define MASTER_KEY SHARED_KEY
#define AGENT_KEY(...)
#define AGENT_LIST(...)
#elif defined(FIELDS_OF_AGENT)
#define MASTER_KEY(...)
#define AGENT_KEY SHARED_KEY
#define AGENT_LIST(key, field, number, most, ...)                                                  \
	const char *field[most];                                                                   \
	size_t number;
#endif

#ifdef MASTER_KEY /* Not when an editor or a linter reads this file alone. */
#include "daemon/config/keys.tbl"
#endif

#undef FIELD_TEXT
#undef FIELD_PATH
#undef FIELD_NUMBER
#undef FIELD_DURATION
#undef FIELD_FLAG
#undef COMPOUND_KEY
#undef SHARED_KEY
#undef MASTER_KEY
#undef AGENT_KEY
#undef AGENT_LIST
#undef FIELDS_OF_MASTER
#undef FIELDS_OF_AGENT
