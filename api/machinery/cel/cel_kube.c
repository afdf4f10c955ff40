/* SPDX-License-Identifier: Apache-2.0 */
/* step: Kubernetes' own types: quantities, semantic versions, named formats
 * (k8s.io/apiserver/pkg/cel/library). */
#include <errno.h>

#include "api/machinery/cel/cel_ast.h"
#include "api/machinery/cel/cel_opaque.h"
#include "api/machinery/custom/custom.h"
#include "api/machinery/quantity.h"
#include "api/machinery/status.h"
#include "api/machinery/text_format.h"

static struct cel_value make_opaque(const struct cel_type *type, const void *what)
{
	return (struct cel_value){ .kind = CEL_OPAQUE, .opaque = what, .type = type };
}

/* ---- quantities ---- */

static const struct quantity *quantity_of(const struct cel_value *v)
{
	return v->kind == CEL_OPAQUE && v->type == &cel_quantity_type ? v->opaque : NULL;
}

static struct cel_value to_quantity(struct cel_run *run, const struct cel_node *n,
				    const struct cel_value *args, size_t count)
{
	struct quantity *q = ARENA_NEW(run->arena, struct quantity);
	struct cel_value wrong;
	struct err *e;

	if (!cel_spend(run, args[0].len / 10))
		return cel_out_of_budget();
	e = quantity_parse(cel_bytes_of(&args[0]), q);
	if (strcmp(n->name, "isQuantity") == 0) {
		wrong = cel_from_bool(e == NULL);
		err_free(e);
		return wrong;
	}
	if (e == NULL)
		return make_opaque(&cel_quantity_type, q);
	wrong = cel_failure(run, "%s", e->message);
	err_free(e);
	return wrong;
}

static bool is_integer(const struct quantity *q)
{
	return q->nano % 1000000000 == 0 && q->nano / 1000000000 <= INT64_MAX &&
	       q->nano / 1000000000 >= INT64_MIN;
}

static struct cel_value quantity_number(struct cel_run *run, const struct cel_node *n,
					const struct cel_value *args, size_t count)
{
	const struct quantity *q = quantity_of(&args[0]);

	if (strcmp(n->name, "isInteger") == 0)
		return cel_from_bool(is_integer(q));
	if (strcmp(n->name, "sign") == 0)
		return cel_from_int(q->nano < 0 ? -1 : q->nano > 0);
	if (strcmp(n->name, "asApproximateFloat") == 0)
		return cel_from_double((double)q->nano / 1e9);
	return is_integer(q) ? cel_from_int((int64_t)(q->nano / 1000000000))
			     : cel_failure(run, "cannot convert value to integer");
}

static struct cel_value change_quantity(struct cel_run *run, const struct cel_node *n,
					const struct cel_value *args, size_t count)
{
	const struct quantity *x = quantity_of(&args[0]), *y = quantity_of(&args[1]);
	struct quantity other, *q;

	if (y == NULL) {
		other = quantity_from_int(args[1].integer, QUANTITY_DECIMAL_EXPONENT);
		y = &other;
	}
	q = arena_dup(run->arena, x, sizeof(*x));
	if (n->name[0] == 'a')
		quantity_add(q, y);
	else
		quantity_sub(q, y);
	return make_opaque(&cel_quantity_type, q);
}

/* ---- versions ---- */

struct semver {
	uint64_t parts[3];
	struct bytes before; /* "beta.1": a prerelease, which sorts before the release. */
	struct bytes build;
};

static bool is_word(struct bytes t)
{
	for (size_t i = 0; i < t.len; i++) {
		uint8_t c = t.data[i];

		if (!((c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
		      c == '-' || c == '.'))
			return false;
		if (c == '.' && (i == 0 || i + 1 == t.len || t.data[i - 1] == '.'))
			return false;
	}
	return t.len > 0;
}

/* Parses a number without leading zeros and advances *at. Returns an error message, or NULL. */
static const char *version_part(const char **at, uint64_t *ret)
{
	size_t n = strspn(*at, "0123456789");

	if (n == 0)
		return "Invalid character(s) found in version";
	if (n > 1 && (*at)[0] == '0')
		return "Version number must not contain leading zeroes";
	errno = 0;
	*ret = strtoull(*at, NULL, 10);
	*at += n;
	return errno == ERANGE ? "value out of range" : NULL;
}

static const char *semver_parse(const char *text, struct semver *ret)
{
	static const char missing[] = "No Major.Minor.Patch elements found";

	*ret = (struct semver){ 0 };
	if (*text == '\0')
		return "Version string empty";
	for (size_t i = 0; i < 3; i++) {
		const char *wrong;

		if (i > 0 && *text++ != '.')
			return missing;
		wrong = version_part(&text, &ret->parts[i]);
		if (wrong != NULL)
			return wrong;
	}
	if (*text == '-') {
		size_t n = strcspn(text + 1, "+");

		ret->before = BYTES(text + 1, n);
		if (!is_word(ret->before))
			return "Prerelease is empty";
		text += n + 1;
	}
	if (*text == '+') {
		ret->build = BYTES_STR(text + 1);
		if (!is_word(ret->build))
			return "Build meta data is empty";
		text += strlen(text);
	}
	return *text == '\0' ? NULL : "Invalid character(s) found in patch number";
}

/* Normalizes "v1.02" to "1.2.0". */
static const char *normalize_version(struct arena *a, const char *text)
{
	const char *out = "";

	text += *text == 'v';
	if (*text == '\0' || *text == '.')
		return "";
	for (int i = 0; i < 3; i++) {
		size_t n = strspn(text, "0123456789"), zeros = strspn(text, "0");

		if (n > 0 && zeros == n)
			zeros--;
		out = arena_printf(a, "%s%s%.*s", out, i == 0 ? "" : ".",
				   n == 0 ? 1 : (int)(n - zeros), n == 0 ? "0" : text + zeros);
		text += n;
		if (i < 2 && text[0] == '.' && text[1] != '.' && text[1] != '\0')
			text++;
		else if (i < 2 && *text != '\0')
			return "";
	}
	return arena_printf(a, "%s%s", out, text);
}

static struct cel_value to_semver(struct cel_run *run, const struct cel_node *n,
				  const struct cel_value *args, size_t count)
{
	struct semver *v = ARENA_NEW(run->arena, struct semver);
	struct cel_value version = make_opaque(&cel_semver_type, v);
	const char *text, *wrong;

	text = arena_strndup(run->arena, args[0].text, args[0].len);
	if (count == 2 && args[1].boolean)
		text = normalize_version(run->arena, text);
	wrong = semver_parse(text, v);
	if (strcmp(n->name, "isSemver") == 0)
		return cel_from_bool(wrong == NULL);
	version.len = args[0].len;
	return wrong == NULL ? version : cel_failure(run, "%s", wrong);
}

static struct cel_value semver_part(struct cel_run *run, const struct cel_node *n,
				    const struct cel_value *args, size_t count)
{
	const struct semver *v = args[0].opaque;

	return cel_from_int((int64_t)v->parts[n->name[0] == 'p' ? 2 : n->name[1] == 'i' ? 1 : 0]);
}

static bool next_word(struct bytes *from, struct bytes *ret)
{
	const uint8_t *dot = from->len == 0 ? NULL : memchr(from->data, '.', from->len);
	size_t n = dot == NULL ? from->len : (size_t)(dot - from->data);

	if (from->len == 0)
		return false;
	*ret = BYTES(from->data, n);
	*from = dot == NULL ? BYTES(NULL, 0) : BYTES(dot + 1, from->len - n - 1);
	return true;
}

static bool all_digits(struct bytes t)
{
	for (size_t i = 0; i < t.len; i++) {
		if (t.data[i] < '0' || t.data[i] > '9')
			return false;
	}
	return true;
}

/* Numeric identifiers sort numerically and before alphanumeric ones; a longer list sorts last
 * (semver.org, 11). */
static int compare_before(struct bytes x, struct bytes y)
{
	struct bytes a, b;

	if (x.len == 0 || y.len == 0)
		return (x.len == 0) - (y.len == 0);
	while (true) {
		bool more_x = next_word(&x, &a), more_y = next_word(&y, &b);
		int order;

		if (!more_x || !more_y)
			return (int)more_x - (int)more_y;
		if (all_digits(a) != all_digits(b))
			return all_digits(a) ? -1 : 1;
		order = all_digits(a) && a.len != b.len ? (a.len < b.len ? -1 : 1)
							: bytes_cmp(a, b);
		if (order != 0)
			return order < 0 ? -1 : 1;
	}
}

static int compare_versions(const struct semver *x, const struct semver *y)
{
	for (size_t i = 0; i < 3; i++) {
		if (x->parts[i] != y->parts[i])
			return x->parts[i] < y->parts[i] ? -1 : 1;
	}
	return compare_before(x->before, y->before);
}

/* Compares two quantities or two versions. */
static struct cel_value compare_values(struct cel_run *run, const struct cel_node *n,
				       const struct cel_value *args, size_t count)
{
	int order;

	order = quantity_of(&args[0]) != NULL ? quantity_cmp(args[0].opaque, args[1].opaque)
					      : compare_versions(args[0].opaque, args[1].opaque);
	if (strcmp(n->name, "compareTo") == 0)
		return cel_from_int(order < 0 ? -1 : order > 0);
	return cel_from_bool(strcmp(n->name, "isLessThan") == 0 ? order < 0 : order > 0);
}

/* ---- named formats ---- */

struct named_format {
	const char *name;
	int format;             /* enum format; -1: a format of OpenAPI. */
	bool prefix;            /* Checks a name prefix. */
	const char *of, *wrong; /* Name of the OpenAPI format, and message for invalid strings. */
};

static const struct named_format formats[] = {
	{ "dns1123Label", FORMAT_DNS1123_LABEL, false, NULL, NULL },
	{ "dns1123Subdomain", FORMAT_DNS1123_SUBDOMAIN, false, NULL, NULL },
	{ "dns1035Label", FORMAT_DNS1035_LABEL, false, NULL, NULL },
	{ "qualifiedName", FORMAT_LABEL_KEY, false, NULL, NULL },
	{ "dns1123LabelPrefix", FORMAT_DNS1123_LABEL, true, NULL, NULL },
	{ "dns1123SubdomainPrefix", FORMAT_DNS1123_SUBDOMAIN, true, NULL, NULL },
	{ "dns1035LabelPrefix", FORMAT_DNS1035_LABEL, true, NULL, NULL },
	{ "labelValue", FORMAT_LABEL_VALUE, false, NULL, NULL },
	{ "uri", -1, false, "uri", "invalid URI for request" },
	{ "uuid", -1, false, "uuid", "does not match the UUID format" },
	{ "byte", -1, false, "byte", "invalid base64" },
	{ "date", -1, false, "date", "invalid date" },
	{ "datetime", -1, false, "datetime", "invalid datetime" },
};

static struct cel_value find_format(struct cel_run *run, const struct cel_node *n,
				    const struct cel_value *args, size_t count)
{
	const char *name = count == 0 ? strchr(n->name, '.') + 1
				      : arena_strndup(run->arena, args[0].text, args[0].len);

	for (size_t i = 0; i < ARRAY_SIZE(formats); i++) {
		if (strcmp(formats[i].name, name) != 0)
			continue;
		return count == 0 ? make_opaque(&cel_format_type, &formats[i])
				  : cel_some(run, make_opaque(&cel_format_type, &formats[i]));
	}
	return cel_none();
}

static struct cel_value validate_format(struct cel_run *run, const struct cel_node *n,
					const struct cel_value *args, size_t count)
{
	const struct named_format *f = args[0].opaque;
	struct cel_value items[FORMAT_MESSAGES_MAX];
	struct format_messages messages = { .count = 0 };
	struct bytes text;

	if (!cel_spend(run, 1 + args[1].len))
		return cel_out_of_budget();
	text = cel_bytes_of(&args[1]);
	if (f->format < 0) {
		if (!custom_format_matches(f->of, text))
			messages = (struct format_messages){ { f->wrong }, 1 };
		if (messages.count > 0 && strcmp(f->of, "uri") == 0)
			messages.items[0] = arena_printf(run->arena, "parse %s: %s",
							 go_quoted(run->arena, text), f->wrong);
	} else {
		if (f->prefix && text.len > 1 && text.data[text.len - 1] == '-') {
			char *letter = arena_dup(run->arena, args[1].text, text.len);

			letter[text.len - 1] = 'a'; /* A prefix may end with a dash. */
			text.data = (const uint8_t *)letter;
		}
		format_check(run->arena, (enum format)f->format, text, &messages);
	}
	if (messages.count == 0)
		return cel_none();
	for (size_t i = 0; i < messages.count; i++)
		items[i] = cel_text(messages.items[i]);
	return cel_some(
		run, cel_from_items(arena_dup(run->arena, items, messages.count * sizeof(items[0])),
				    messages.count));
}

/* ---- paths of JSON patches ---- */

static struct cel_value escape_key(struct cel_run *run, const struct cel_node *n,
				   const struct cel_value *args, size_t count)
{
	char *out = arena_alloc(run->arena, 2 * (size_t)args[0].len + 1);
	size_t len = 0;

	if (!cel_spend(run, args[0].len / 10))
		return cel_out_of_budget();
	for (uint32_t i = 0; i < args[0].len; i++) {
		char c = args[0].text[i];

		if (c == '~' || c == '/') {
			out[len++] = '~';
			c = c == '~' ? '0' : '1';
		}
		out[len++] = c;
	}
	return cel_from_bytes(BYTES(out, len));
}

/* ---- all opaque values ---- */

bool cel_opaque_equal(const struct cel_value *a, const struct cel_value *b)
{
	if (a->type == &cel_quantity_type)
		return quantity_cmp(a->opaque, b->opaque) == 0;
	if (a->type == &cel_semver_type)
		return compare_versions(a->opaque, b->opaque) == 0;
	if (a->type == &cel_ip_type || a->type == &cel_cidr_type || a->type == &cel_url_type)
		return cel_address_equal(a, b);
	return a->opaque == b->opaque;
}

struct cel_value cel_quantity_of(struct cel_run *run, struct bytes text)
{
	static const struct cel_node call = { .name = "quantity" };
	const struct cel_value argument = cel_from_bytes(text);

	return to_quantity(run, &call, &argument, 1);
}

struct cel_value cel_semver_of(struct cel_run *run, struct bytes text)
{
	static const struct cel_node call = { .name = "semver" };
	const struct cel_value argument = cel_from_bytes(text);

	return to_semver(run, &call, &argument, 1);
}

const struct cel_function cel_kube_functions[] = {
	{ "quantity", "q(s)", to_quantity },
	{ "isQuantity", "b(s)", to_quantity },
	{ "isInteger", ".b(q)", quantity_number },
	{ "asInteger", ".i(q)", quantity_number },
	{ "asApproximateFloat", ".d(q)", quantity_number },
	{ "sign", ".i(q)", quantity_number },
	{ "add", ".q(qq) .q(qi)", change_quantity },
	{ "sub", ".q(qq) .q(qi)", change_quantity },
	{ "isGreaterThan", ".b(qq) .b(VV)", compare_values },
	{ "isLessThan", ".b(qq) .b(VV)", compare_values },
	{ "compareTo", ".i(qq) .i(VV)", compare_values },
	{ "semver", "V(s) V(sb)", to_semver },
	{ "isSemver", "b(s) b(sb)", to_semver },
	{ "major", ".i(V)", semver_part },
	{ "minor", ".i(V)", semver_part },
	{ "patch", ".i(V)", semver_part },
	{ "format.named", "OF(s)", find_format },
	{ "format.dns1123Label", "F()", find_format },
	{ "format.dns1123Subdomain", "F()", find_format },
	{ "format.dns1035Label", "F()", find_format },
	{ "format.qualifiedName", "F()", find_format },
	{ "format.dns1123LabelPrefix", "F()", find_format },
	{ "format.dns1123SubdomainPrefix", "F()", find_format },
	{ "format.dns1035LabelPrefix", "F()", find_format },
	{ "format.labelValue", "F()", find_format },
	{ "format.uri", "F()", find_format },
	{ "format.uuid", "F()", find_format },
	{ "format.byte", "F()", find_format },
	{ "format.date", "F()", find_format },
	{ "format.datetime", "F()", find_format },
	{ "validate", ".OLs(Fs)", validate_format },
	{ "jsonpatch.escapeKey", "s(s)", escape_key },
	{ NULL, NULL, NULL },
};
