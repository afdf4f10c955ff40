/* SPDX-License-Identifier: Apache-2.0 */
/* Label and field selectors: parsing, matching, formatting. A parsed selector is immutable and can
 * be used by any thread. */
#ifndef API_MACHINERY_SELECTOR_H
#define API_MACHINERY_SELECTOR_H

#include "api/machinery/codec/codec.h"

struct selector;

/*
 * Parses both selectors of a request ("" or NULL: none) for objects of the kind. *ret is NULL if
 * they match everything. `ns`: the namespace of the request; metadata.namespace may be selected
 * nevertheless. BAD_REQUEST with Kubernetes' message: invalid syntax, or a field that the kind does
 * not support.
 */
struct err *selector_parse(struct arena *a, const struct schema *s, const struct schema_kind *k,
			   const char *labels, const char *fields, const char *ns,
			   struct selector **ret) MUST_CHECK;

/* Only label selectors. As a metav1.LabelSelector, NULL matches nothing and {} everything (*ret
 * NULL). */
struct err *selector_parse_labels(struct arena *a, const char *text,
				  struct selector **ret) MUST_CHECK;
struct err *selector_from_value(struct arena *a, const struct value *label_selector,
				struct selector **ret) MUST_CHECK;
/* The same without LIMIT_SELECTOR_REQUIREMENTS, for guards, which must not be skipped because of their
 * size. The result is for selector_match_labels only. */
struct err *selector_of_guard(struct arena *a, const struct value *label_selector,
			      struct selector **ret) MUST_CHECK;
/* Only a field selector, when the kind is not known yet: its fields are not checked. */
struct err *selector_parse_fields(struct arena *a, const char *text,
				  struct selector **ret) MUST_CHECK;
/* Requires all labels of a map, as in the selectors of Service and ReplicationController. Returns
 * NULL for an empty map. */
struct selector *selector_from_map(struct arena *a, const struct value *labels);

/* Matches a selector (NULL: everything) against a map of labels (or NULL). Field requirements never
 * match. */
bool selector_match_labels(const struct selector *sel, const struct value *labels);
/* Match an object as a tree, and as stored bytes. Stored protobuf is only decoded if the selector
 * has a field that is neither a text nor a boolean. */
bool selector_match_value(const struct selector *sel, const struct value *object);
bool selector_match_stored(const struct selector *sel, const struct schema *s,
			   const struct schema_kind *k, struct bytes stored, struct arena *scratch);
/* Like selector_match_stored, but fails and leaves *matches unchanged if the result depends on a part
 * of the object that cannot be decoded. `key` is the object's key in the store. */
struct err *selector_test_stored(const struct selector *sel, const struct schema *s,
				 const struct schema_kind *k, struct bytes key, struct bytes stored,
				 struct arena *scratch, bool *matches) MUST_CHECK;
/* Whether the search for a field of a stored message ends at malformed bytes. Each byte of `numbers`
 * is a field number; the last is 0 to search a whole message. */
bool selector_path_is_malformed(struct bytes message, struct bytes numbers);

/*
 * A value that the selector requires, by which an index can find it among others: an object matches
 * only if read(stored, name) returns this value. It returns "" if the object has none, and data NULL
 * for objects that must be decoded to know it. Prefers what few objects share. Borrowed from the selector;
 * false: there is none.
 */
struct selector_key {
	struct bytes (*read)(struct bytes stored, struct bytes name);
	struct bytes name;
	struct bytes value;
};
bool selector_key(const struct selector *sel, struct selector_key *ret);
/* The same for each label of which the selector requires a value. Returns their number, at most `max`. */
size_t selector_label_keys(const struct selector *sel, struct selector_key *ret, size_t max);
/* The key of one label; name and value are borrowed. */
struct selector_key selector_label_key(struct bytes name, struct bytes value);

/* "a=b,c in (x,y),!d", sorted by key; "" for NULL. */
void selector_format(const struct selector *sel, struct buf *out);
/* The value that a selector requires for a field; NULL if there is none. Borrowed from the
 * selector. */
const char *selector_demanded(const struct selector *sel, const char *field);

#endif
