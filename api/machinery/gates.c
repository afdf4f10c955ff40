/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: drops fields of disabled feature gates. Only visits messages that contain such fields at
 * any depth (MESSAGE_GATED). Hardly any object uses one, so the old object is read only when one
 * was found.
 */
#include "api/machinery/gates.h"

#include "api/machinery/api_features.h"

struct drop {
	struct type type;
	const struct value *old;
};

/* Gates that are off in Kubernetes are marked in the schema; a site can turn off others. */
static bool may_have_gates(struct type t)
{
	return (t.message->flags & MESSAGE_GATED) != 0 || feature_gate_any_off();
}

static bool is_field_off(struct type t, const struct schema_field *f)
{
	return (f->flags & FIELD_GATE_OFF) != 0 ||
	       (feature_gate_any_off() &&
		feature_gate_is_off(schema_string(t.schema, type_extra(t, f)->gate)));
}

static bool uses_gate(struct type t, const struct value *v, const char *gate);

static bool element_in_use(struct type t, const struct schema_field *f, const struct value *v,
			   const char *gate)
{
	struct type inner = type_of_field(t, f);

	if (v->type == VALUE_LIST || f->shape == SHAPE_MAP) {
		for (uint32_t i = 0; i < value_count(v); i++) {
			if (uses_gate(inner,
				      v->type == VALUE_LIST ? value_item(v, i)
							    : &value_member_at(v, i)->value,
				      gate))
				return true;
		}
		return false;
	}
	return uses_gate(inner, v, gate);
}

/* Whether an object of type t uses a field of this gate, at any depth. */
static bool uses_gate(struct type t, const struct value *v, const char *gate)
{
	if (v == NULL || v->type != VALUE_OBJECT || !may_have_gates(t))
		return false;
	for (uint32_t i = 0; i < value_member_count(v); i++) {
		const struct member *m = value_member_at(v, i);
		uint16_t slot = m->slot;
		const struct schema_field *f = type_find_hinted(t, member_key(m), &slot);

		if (f == NULL)
			continue;
		if (is_field_off(t, f) &&
		    strcmp(schema_string(t.schema, type_extra(t, f)->gate), gate) == 0)
			return true;
		if (f->type == FIELD_MESSAGE && element_in_use(t, f, &m->value, gate))
			return true;
	}
	return false;
}

static bool drop_below(struct drop *d, struct type t, struct value *v);

/*
 * An empty namespace needs no feature. An update cannot add it, because earlier releases have
 * dropped such references from immutable fields.
 */
static bool is_new_local_reference(const struct drop *d, struct type t, const struct value *v)
{
	return d->old == NULL && type_eq(t, type_builtin(K8S_CORE_V1_TYPED_OBJECT_REFERENCE)) &&
	       value_empty(value_get(v, "namespace"));
}

/* Returns true if a field was dropped and the rest of the value is not worth keeping. */
static bool drop_element(struct drop *d, struct type inner, struct value *v)
{
	if (is_new_local_reference(d, inner, v) || !drop_below(d, inner, v))
		return false;
	/*
	 * A reference to another namespace is useless without it (CrossNamespaceVolumeDataSource).
	 */
	return v->len == 0 || type_eq(inner, type_builtin(K8S_CORE_V1_TYPED_OBJECT_REFERENCE));
}

/* Items and map values stay, even if empty: validation reports them. */
static bool drop_in(struct drop *d, struct type t, const struct schema_field *f, struct value *v)
{
	struct type inner = type_of_field(t, f);

	if (f->shape == SHAPE_SINGLE)
		return drop_element(d, inner, v) && (f->flags & FIELD_PTR) != 0;
	for (uint32_t i = 0; i < value_count(v); i++)
		drop_element(d, inner,
			     v->type == VALUE_LIST ? value_item(v, i)
						   : &value_member_at(v, i)->value);
	return false;
}

/* Returns true if a field of this message itself was dropped. */
static bool drop_below(struct drop *d, struct type t, struct value *v)
{
	bool dropped = false;

	if (v->type != VALUE_OBJECT || !may_have_gates(t))
		return false;
	for (uint32_t i = v->len; i-- > 0;) {
		struct member *m = value_member_at(v, i);
		uint16_t slot = m->slot;
		const struct schema_field *f = type_find_hinted(t, member_key(m), &slot);

		if (f == NULL)
			continue;
		if (is_field_off(t, f)) {
			const char *gate = schema_string(t.schema, type_extra(t, f)->gate);

			if (!uses_gate(d->type, d->old, gate)) {
				value_remove_member(v, m);
				dropped = true;
			}
			continue;
		}
		if (f->type == FIELD_MESSAGE && drop_in(d, t, f, &m->value)) {
			value_remove_member(v, m);
			dropped = true;
		}
	}
	return dropped;
}

void gates_drop(struct type t, struct value *object, const struct value *old)
{
	struct drop d = { .type = t, .old = old };

	drop_below(&d, t, object);
}
