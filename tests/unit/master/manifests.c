/* SPDX-License-Identifier: Apache-2.0 */
/* Manifests: reading files, and the calls that follow from them, against a cluster that is a set of names. */
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/machinery/codec/json.h"
#include "base/os/file.h"
#include "base/rand.h"
#include "master/manifests/manifest.h"
#include "tests/lib/test.h"

/* ---- reading ---- */

/* "ConfigMap a/b, Namespace c" or the error. */
static const char *read_names(struct arena *a, const char *text)
{
	struct manifest_object *objects;
	struct err *e = manifest_read(a, BYTES_STR(text), &objects, &(size_t){ 0 });
	scoped_buf out = { 0 };
	size_t count = 0;

	if (e != NULL) {
		const char *message = arena_strdup(a, e->message);

		err_free(e);
		return message;
	}
	CHECK_OK(manifest_read(a, BYTES_STR(text), &objects, &count));
	for (size_t i = 0; i < count; i++)
		buf_printf(&out, "%s%s %s%s%s", i > 0 ? ", " : "", objects[i].kind, objects[i].ns,
			   objects[i].ns[0] != '\0' ? "/" : "", objects[i].name);
	return arena_strndup(a, (const char *)out.data, out.len);
}

TEST(manifest_read, drops_the_identity_of_an_exported_object)
{
	static const char text[] = "{apiVersion: v1, kind: Secret, metadata: {name: a, uid: u, "
				   "resourceVersion: '7', managedFields: [{}]}}";
	struct manifest_object *objects;
	scoped_arena a = { 0 };
	size_t count;

	CHECK_OK(manifest_read(&a, BYTES_STR(text), &objects, &count));
	CHECK_STR(arena_text(&a, objects[0].json),
		  "{\"apiVersion\":\"v1\",\"kind\":\"Secret\",\"metadata\":{\"name\":\"a\"}}");
}

TEST(manifest_read, takes_the_forms_that_kubectl_takes)
{
	static const struct {
		const char *text, *names;
	} cases[] = {
		{ "", "" },
		{ "# only a comment\n---\n---\n", "" },
		{ "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n", "ConfigMap a" },
		{ "\xef\xbb\xbf"
		  "apiVersion: v1\r\nkind: ConfigMap\r\nmetadata:\r\n  name: a\r\n---\r\n"
		  "apiVersion: v1\r\nkind: Secret\r\nmetadata:\r\n  name: b\r\n",
		  "ConfigMap a, Secret b" },
		{ "--- # Source: x\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n"
		  "  text: |\n    ---\n    kind: Secret\n",
		  "ConfigMap a" },
		{ "{\"apiVersion\":\"v1\",\"kind\":\"Secret\",\"metadata\":{\"name\":\"a\"}}\n"
		  "{\"apiVersion\":\"v1\",\"kind\":\"Secret\",\"metadata\":{\"name\":\"}{\"}}",
		  "Secret a, Secret }{" },
		{ "{apiVersion: v1, kind: Secret, metadata: {name: a}}", "Secret a" },
		{ "apiVersion: v1\nkind: List\nitems:\n- {apiVersion: v1, kind: Secret, metadata: "
		  "{name: a}}\n- {apiVersion: v1, kind: ConfigMapList, items: [{metadata: {name: "
		  "b}}]}\n",
		  "Secret a, ConfigMap b" },
		/* What others need comes first. */
		{ "{apiVersion: v1, kind: Secret, metadata: {name: a, namespace: shop}}\n---\n"
		  "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}\n",
		  "Namespace shop, Secret shop/a" },
		{ "\xef\xbb\xbf"
		  "kind: Secret\napiVersion: v1\nmetadata: {name: a}\n---\n"
		  "\xef\xbb\xbf"
		  "kind: Secret\napiVersion: v1\nmetadata: {name: b}\n",
		  "Secret a, Secret b" },
		{ "{apiVersion: v1, kind: Secret, metadata: {name: a //b}}", "Secret a //b" },
		{ "// shop\n{\"kind\":\"Secret\"}", "line 1: JSON has no comments" },
		{ "{\"a\":\"//\",\"b\":true,\n/* shop */\"kind\":\"Secret\"}",
		  "line 2: JSON has no comments" },
		{ "apiVersion: v1\nkind: Secret\nmetadata: {name: a}\n\n"
		  "apiVersion: v1\nkind: Secret\nmetadata: {name: b}\n",
		  "document 1: has kind or metadata twice: a line \"---\" must separate objects" },
		{ "apiVersion: v1\nkind: List\nitems:\n  kind: Secret\n",
		  "document 1: items is not a list" },
		{ "apiVersion: v1\nkind: List\nitems: |\n  - kind: Secret\n",
		  "document 1: items is not a list" },
		{ "apiVersion: v1\nkind: List\nitems: []\nitems: []\n",
		  "document 1: has items twice" },
		{ "- 1\n", "document 1: is not an object" },
		{ "apiVersion: v1\nkind: Secret\n---\n",
		  "document 1: Secret: metadata.name is missing" },
		{ "---\nkind: Secret\n", "document 1: apiVersion is missing" },
		{ "apiVersion: v1\n kind: Secret\n",
		  "yaml: line 2: mapping values are not allowed in this context" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		CHECK_STR(read_names(&a, cases[i].text), cases[i].names);
	}
}

/* ---- files and calls ---- */

struct cluster {
	const char *dir;
	struct manifest_state state;
	uint64_t now_ms;
	const char *missing; /* A resource that does not exist. */
	struct buf calls;
	/* Users' changes of all objects, as JSON members: */
	const char *metadata, *spec;
	const char *next_metadata; /* Replaces `metadata` just after the next read. */
	unsigned version;
	enum err_code read_error;
};

static void write_manifest(struct cluster *c, const char *name, const char *text)
{
	scoped_free char *path = mem_printf("%s/%s", c->dir, name);

	CHECK_OK(file_replace(path, BYTES_STR(text), 0644));
}

static void remove_manifest(struct cluster *c, const char *name)
{
	scoped_free char *path = mem_printf("%s/%s", c->dir, name);

	CHECK(unlink(path) == 0);
}

static const char *read_object(struct cluster *c, struct arena *arena,
			       const struct manifest_action *a)
{
	const struct manifest_entry *e = &a->record->entries[a->entry];
	const char *json = arena_printf(
		arena,
		"{\"apiVersion\":\"%s\",\"kind\":\"%s\",\"spec\":{%s},"
		"\"metadata\":{%s\"uid\":\"%s\",\"resourceVersion\":\"%u\"}}",
		e->api_version, e->kind, c->spec ?: "", c->metadata ?: "", e->name, c->version);

	if (c->next_metadata != NULL) {
		c->metadata = c->next_metadata;
		c->next_metadata = NULL;
		c->version++;
	}
	return json;
}

static bool meets_preconditions(const struct cluster *c, const struct manifest_action *a)
{
	scoped_arena arena = { 0 };
	struct value options;

	CHECK_OK(json_parse(&arena, a->body, &options));
	CHECK(value_is(value_path(&options, "preconditions.uid"), a->target.name));
	return value_is(value_path(&options, "preconditions.resourceVersion"),
			arena_printf(&arena, "%u", c->version));
}

static void answer_action(struct cluster *c, const struct manifest_action *a)
{
	static const char resources[] =
		"{\"resources\":[{\"name\":\"configmaps\",\"kind\":\"ConfigMap\",\"namespaced\":"
		"true},{\"name\":\"namespaces\",\"kind\":\"Namespace\"},{\"name\":\"namespaces/"
		"status\",\"kind\":\"Namespace\"},"
		"{\"name\":\"secrets\",\"kind\":\"Secret\"},"
		"{\"name\":\"statefulsets\",\"kind\":\"StatefulSet\"},"
		"{\"name\":\"databases\",\"kind\":\"Database\"},"
		"{\"name\":\"helmcharts\",\"kind\":\"HelmChart\"}]}";
	scoped_free char *name =
		mem_printf("%s %s/%s", a->target.resource != NULL ? a->target.resource : "",
			   a->target.ns != NULL ? a->target.ns : "",
			   a->target.name != NULL ? a->target.name : "");
	struct manifest_result result = { .message = "refused" };
	scoped_arena arena = { 0 };

	if (a->type == MANIFEST_DISCOVER && strcmp(a->target.group, "") != 0 && c->missing != NULL)
		result.code = ERR_NOT_FOUND;
	else if (a->type == MANIFEST_DISCOVER)
		result.answer = BYTES_STR(resources);
	if (a->type == MANIFEST_APPLY && memmem(a->body.data, a->body.len, "\"stray\"", 7) != NULL)
		result = (struct manifest_result){ ERR_INTERNAL,
						   ".spec.stray: field not declared in schema" };
	if (a->type == MANIFEST_APPLY)
		buf_printf(&c->calls, "%s %s\n", a->force ? "force" : "apply", name);
	if (a->type == MANIFEST_INSPECT) {
		const char *json = read_object(c, &arena, a);

		result = (struct manifest_result){ c->read_error, "refused", BYTES_STR(json) };
	}
	if (a->type == MANIFEST_DELETE && !meets_preconditions(c, a))
		result.code = ERR_CONFLICT;
	else if (a->type == MANIFEST_DELETE)
		buf_printf(&c->calls, "delete %s\n", name);
	manifest_take_result(&c->state, a, &result, c->now_ms);
}

/* Lets time pass, with a scan each second; returns the changes of objects. */
static const char *run_seconds(struct cluster *c, struct arena *a, int seconds)
{
	const char *calls;

	for (int i = 0; i < seconds; i++) {
		struct manifest_note note;
		struct manifest_action action;

		CHECK_OK(manifest_files_scan(&c->state.files, c->dir));
		manifest_files_changed(&c->state);
		while ((action = manifest_next(&c->state, c->now_ms)).type != MANIFEST_WAIT)
			answer_action(c, &action);
		while (manifest_report(&c->state, &note))
			buf_printf(&c->calls, "%s %s: %s\n", note.reason, note.path, note.message);
		c->now_ms += 1000;
	}
	calls = arena_strndup(a, (const char *)c->calls.data, c->calls.len);
	buf_reset(&c->calls);
	return calls;
}

#define MAP(name) "{apiVersion: v1, kind: ConfigMap, metadata: {name: " name "}}\n---\n"

TEST(manifests, follow_the_files)
{
	struct cluster c = { .dir = test_dir(), .state.master = "m1", .now_ms = 1000 };
	scoped_arena a = { 0 };

	write_manifest(&c, "a.yaml", MAP("one") MAP("two"));
	write_manifest(&c, "README.txt", "text");
	CHECK_STR(run_seconds(&c, &a, 1), ""); /* It may still be written. */
	CHECK_STR(run_seconds(&c, &a, 2),
		  "force configmaps default/one\nforce configmaps default/two\n"
		  "Applied a.yaml: applied 2 objects\n");
	/* Kept applied, without taking fields from others. */
	CHECK_STR(run_seconds(&c, &a, 60),
		  "apply configmaps default/one\napply configmaps default/two\n");
	/* Removed from the file, or moved to another. */
	write_manifest(&c, "a.yaml", MAP("three"));
	write_manifest(&c, "b.yaml", MAP("two"));
	CHECK_STR(run_seconds(&c, &a, 4),
		  "force configmaps default/three\nforce configmaps default/two\n"
		  "delete configmaps default/one\nApplied a.yaml: applied 1 object\n"
		  "Applied b.yaml: applied 1 object\n");
	/* Nothing is deleted while a file cannot be read. */
	remove_manifest(&c, "b.yaml");
	write_manifest(&c, "c.yaml", "{");
	CHECK(strstr(run_seconds(&c, &a, 5), "delete configmaps") == NULL);
	remove_manifest(&c, "c.yaml");
	CHECK_STR(run_seconds(&c, &a, 3), "delete configmaps default/two\n");
	CHECK_INT(c.state.record_count, 2); /* Of a.yaml; and of c.yaml, for its events. */
	manifest_state_deinit(&c.state);
	buf_deinit(&c.calls);
}

#define NO_TARGET                                                                                  \
	"the target of the symbolic link does not exist, or is in a home directory, which the "    \
	"systemd unit hides"
#define NO_DELETION "; meanwhile no manifest deletes objects\n"

TEST(manifests, keep_their_objects_while_a_command_writes_the_file)
{
	struct cluster c = { .dir = test_dir(), .state.master = "m1", .now_ms = 1000 };
	scoped_free char *path = mem_printf("%s/a.yaml", c.dir);
	scoped_arena a = { 0 };
	int fd;

	write_manifest(&c, "a.yaml", MAP("one") MAP("two"));
	run_seconds(&c, &a, 3);
	write_manifest(&c, "a.yaml", "\n");
	CHECK_STR(run_seconds(&c, &a, 9), "FailedApply a.yaml: the file is empty" NO_DELETION);
	write_manifest(&c, "a.yaml", "---\n# Source: a.yaml\n");
	CHECK_STR(run_seconds(&c, &a, 9), "FailedApply a.yaml: the file has no objects; its "
					  "earlier ones stay until it is removed\n");
	fd = open(path, O_WRONLY | O_TRUNC | O_CLOEXEC);
	CHECK_OK(fd_write(fd, BYTES_STR(MAP("one"))));
	CHECK_STR(run_seconds(&c, &a, 9),
		  "FailedApply a.yaml: a process is still writing the file" NO_DELETION);
	close(fd);
	CHECK_STR(run_seconds(&c, &a, 3),
		  "force configmaps default/one\ndelete configmaps default/two\n"
		  "Applied a.yaml: applied 1 object\n");
	manifest_state_deinit(&c.state);
	buf_deinit(&c.calls);
}

TEST(manifests, keep_their_objects_while_a_link_has_no_target)
{
	struct cluster c = { .dir = test_dir(), .state.master = "m1", .now_ms = 1000 };
	scoped_arena a = { 0 };

	CHECK(chdir(c.dir) == 0 && mkdir(".git", 0755) == 0 && mkdir(".git/app", 0755) == 0);
	write_manifest(&c, ".git/app/a.yaml", MAP("one"));
	write_manifest(&c, ".git/b.yaml", MAP("two"));
	CHECK(symlink(".git/app", "app") == 0 && symlink(".git/b.yaml", "b.yaml") == 0);
	run_seconds(&c, &a, 3);
	CHECK(rename(".git", ".away") == 0);
	write_manifest(&c, "c.yaml", MAP("three"));
	CHECK_STR(run_seconds(&c, &a, 9), "force configmaps default/three\n"
					  "FailedApply app: " NO_TARGET NO_DELETION
					  "FailedApply b.yaml: " NO_TARGET NO_DELETION
					  "Applied c.yaml: applied 1 object\n");
	CHECK(rename(".away", ".git") == 0);
	CHECK_STR(run_seconds(&c, &a, 9),
		  "apply configmaps default/one\napply configmaps default/two\n");
	remove_manifest(&c, "app");
	CHECK_STR(run_seconds(&c, &a, 3), "delete configmaps default/one\n");
	manifest_state_deinit(&c.state);
	buf_deinit(&c.calls);
}

TEST(manifests, wait_for_their_kinds)
{
	struct cluster c = {
		.dir = test_dir(), .state.master = "m1", .now_ms = 1000, .missing = ""
	};
	scoped_arena a = { 0 };
	const char *calls;

	write_manifest(
		&c, "a.yaml",
		"{apiVersion: example.com/v1, kind: ConfigMap, metadata: {name: x}}\n---\n" MAP(
			"one"));
	CHECK_STR(run_seconds(&c, &a, 3), "force configmaps default/one\n");
	calls = run_seconds(&c, &a, 20);
	CHECK(strstr(calls, "in version \"example.com/v1\"" NO_DELETION) != NULL);
	CHECK(strstr(calls, "FailedApply a.yaml: ConfigMap x: no matches for kind \"ConfigMap\"") !=
	      NULL);
	c.missing = NULL;
	CHECK_STR(run_seconds(&c, &a, 60),
		  "force configmaps default/x\nApplied a.yaml: applied 2 objects\n");
	manifest_state_deinit(&c.state);
	buf_deinit(&c.calls);
}

TEST(manifests, are_found_in_any_letter_case)
{
	struct cluster c = { .dir = test_dir(), .state.master = "m1", .now_ms = 1000 };
	scoped_arena a = { 0 };

	write_manifest(&c, "APP.YAML", MAP("one"));
	CHECK_STR(run_seconds(&c, &a, 3),
		  "force configmaps default/one\nApplied APP.YAML: applied 1 object\n");
	manifest_state_deinit(&c.state);
	buf_deinit(&c.calls);
}

TEST(manifests, are_suspended_by_a_skip_file)
{
	struct cluster c = { .dir = test_dir(), .state.master = "m1", .now_ms = 1000 };
	scoped_arena a = { 0 };

	write_manifest(&c, "a.yaml", MAP("one"));
	run_seconds(&c, &a, 3);
	write_manifest(&c, "a.yaml.skip", "");
	write_manifest(&c, "a.yaml", MAP("two"));
	CHECK_STR(run_seconds(&c, &a, 70),
		  "Skipped a.yaml: skipped because of its file .skip; its earlier objects stay\n");
	remove_manifest(&c, "a.yaml");
	CHECK_STR(run_seconds(&c, &a, 5), "");
	write_manifest(&c, "a.yaml", MAP("two"));
	remove_manifest(&c, "a.yaml.skip");
	CHECK_STR(run_seconds(&c, &a, 5),
		  "force configmaps default/two\ndelete configmaps default/one\n"
		  "Applied a.yaml: applied 1 object\n");
	manifest_state_deinit(&c.state);
	buf_deinit(&c.calls);
}

TEST(manifests, do_not_take_turns_at_one_object)
{
	struct cluster c = { .dir = test_dir(), .state.master = "m1", .now_ms = 1000 };
	scoped_arena a = { 0 };

	write_manifest(&c, "a.yaml", MAP("one, labels: {a: b}") MAP("same"));
	write_manifest(&c, "b.yaml", MAP("one") MAP("same"));
	CHECK_STR(run_seconds(&c, &a, 2), "force configmaps default/same\nforce configmaps "
					  "default/one\nforce configmaps default/same\n"
					  "FailedApply a.yaml: ConfigMap default/one: a later, "
					  "different definition in b.yaml is applied instead\n"
					  "Applied b.yaml: applied 2 objects\n");
	remove_manifest(&c, "b.yaml");
	CHECK(strstr(run_seconds(&c, &a, 9), "delete configmaps") == NULL);
	CHECK(c.state.files.items[0]->applied);
	manifest_state_deinit(&c.state);
	buf_deinit(&c.calls);
}

/* The next leader knows only what the records store. */
static void change_leader(struct cluster *c, const char *master)
{
	struct manifest_state next = { .master = master };

	next.records = mem_alloc((c->state.record_count + 1) * sizeof(struct manifest_record *));
	for (size_t i = 0; i < c->state.record_count; i++) {
		scoped_buf stored = { 0 };
		scoped_arena a = { 0 };
		struct value map;

		CHECK(!c->state.records[i]->dirty);
		manifest_record_write(c->state.records[i], &stored);
		CHECK_OK(json_parse(&a, buf_bytes(&stored), &map));
		next.records[next.record_count++] = manifest_record_read(&map);
	}
	manifest_state_deinit(&c->state);
	c->state = next;
}

TEST(manifests, a_leader_deletes_nothing_that_went_before_its_term)
{
	static const struct {
		const char *leader;
		bool is_sole;
		const char *text; /* NULL: the file is missing. */
		const char *expected;
	} cases[] = {
		{ "m1", false, NULL, "Kept a.yaml: m1 lacks the file" },
		{ "m1", true, NULL, "Kept a.yaml: m1 lacks the file" },
		{ "m2", false, NULL, "Kept a.yaml: m2 lacks the file" },
		{ "m1", false, MAP("two"), "Kept a.yaml: ConfigMap default/one" },
		{ "m1", false, MAP("one"), "Outdated" },
		{ "m2", true, MAP("one"), "Outdated" },
		{ "m1", true, MAP("one"), "Applied" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct cluster c = { test_dir(), { "m1" }, .now_ms = 1000 };
		const char *calls;

		write_manifest(&c, "a.yaml", MAP("one"));
		run_seconds(&c, &a, 3);
		write_manifest(&c, "a.yaml", MAP("one") MAP("two"));
		run_seconds(&c, &a, 3);
		change_leader(&c, cases[i].leader);
		c.state.is_sole_master = cases[i].is_sole;
		remove_manifest(&c, "a.yaml");
		if (cases[i].text != NULL)
			write_manifest(&c, "a.yaml", cases[i].text);
		calls = run_seconds(&c, &a, 9);
		CHECK(strstr(calls, cases[i].expected) != NULL);
		CHECK(strstr(calls, "delete configmaps") == NULL);
		CHECK_STR(run_seconds(&c, &a, 9), "");
		write_manifest(&c, "a.yaml", MAP("three"));
		run_seconds(&c, &a, 9);
		remove_manifest(&c, "a.yaml");
		CHECK_STR(run_seconds(&c, &a, 9), "delete configmaps default/three\n");
		manifest_state_deinit(&c.state);
		buf_deinit(&c.calls);
	}
}

/* Writes or removes a file, and returns the set of its objects as bits. */
static unsigned edit_at_random(struct cluster *c, struct arena *a, const char *file, uint64_t *seed)
{
	const unsigned objects = rng_next_of_seed(seed) % 8;
	const char *text = rng_next_of_seed(seed) % 8 == 0 ? MAP("refused, stray: 1") : "";

	for (unsigned i = 0; i < 3; i++) {
		if ((objects >> i & 1) != 0)
			text = arena_printf(a, "%s" MAP("o%u"), text, i);
	}
	write_manifest(c, file, text);
	if (objects == 0)
		remove_manifest(c, file);
	return objects;
}

TEST(manifests, whatever_is_deleted_has_left_the_files_of_the_present_leader)
{
	struct cluster c = { test_dir(), { "m1" }, .now_ms = 1000 };
	unsigned files[2] = { 0 }, seen = 0, deletions = 0;
	uint64_t seed = test_seed();

	for (int step = 0; step < 1000; step++) {
		const size_t file = rng_next_of_seed(&seed) % 2;
		scoped_arena a = { 0 };
		const char *calls;

		if (rng_next_of_seed(&seed) % 4 == 0) {
			change_leader(&c, rng_next_of_seed(&seed) % 2 == 0 ? "m1" : "m2");
			seen = 0;
		}
		files[file] = edit_at_random(&c, &a, arena_printf(&a, "%zu.yaml", file), &seed);
		seen |= files[0] | files[1];
		calls = run_seconds(&c, &a, 4);
		for (unsigned i = 0; i < 3; i++) {
			if (strstr(calls, arena_printf(&a, "delete configmaps default/o%u", i)) ==
			    NULL)
				continue;
			CHECK((seen & ~(files[0] | files[1]) & 1U << i) != 0);
			deletions++;
		}
	}
	CHECK(deletions > 0);
	manifest_state_deinit(&c.state);
	buf_deinit(&c.calls);
}

struct edit {
	const char *leader, *file, *text;
	const char *expected, *forbidden; /* Parts of the calls and events that follow. */
};

static void check_edits(const struct edit *edits, size_t count)
{
	struct cluster c = { .dir = test_dir(), .state.master = "m1", .now_ms = 1000 };
	scoped_arena a = { 0 };

	for (const struct edit *e = edits; e < edits + count; e++) {
		const char *calls;

		if (strcmp(e->leader, c.state.master) != 0)
			change_leader(&c, e->leader);
		write_manifest(&c, e->file, e->text);
		calls = run_seconds(&c, &a, 9);
		if (strstr(calls, e->expected) == NULL || strstr(calls, e->forbidden) != NULL)
			test_fail(__FILE__, __LINE__, "edit %td: %s", e - edits, calls);
	}
	manifest_state_deinit(&c.state);
	buf_deinit(&c.calls);
}

#define OBJECT(kind, name) "{apiVersion: v1, kind: " kind ", metadata: {name: " name "}}\n---\n"
#define DELETES            "delete configmaps"

TEST(manifests, delete_nothing_after_a_failed_apply)
{
	static const struct edit edits[] = {
		{ "m1", "a.yaml", MAP("one") MAP("two"), "Applied", DELETES },
		{ "m1", "a.yaml", MAP("one") OBJECT("Configmap", "two"), NO_DELETION, DELETES },
		{ "m1", "a.yaml", MAP("one") MAP("foreign, stray: 1"), NO_DELETION, DELETES },
		{ "m1", "a.yaml", MAP("one") MAP("two"), "Applied", DELETES },
		{ "m1", "b.yaml", MAP("tow, stray: 1"), NO_DELETION, DELETES },
		{ "m1", "a.yaml", MAP("one"), "Applied", DELETES },
		/* A second definition is no reason to wait. */
		{ "m1", "b.yaml", MAP("x, labels: {}") MAP("x"), DELETES " default/two",
		  DELETES " default/tow" },
	};

	check_edits(edits, ARRAY_SIZE(edits));
}

TEST(manifests, delete_only_what_has_left_the_copy_of_the_leader)
{
	static const struct edit edits[] = {
		{ "m1", "a.yaml", MAP("one") MAP("two"), "Applied", DELETES },
		{ "m1", "a.yaml", MAP("one") MAP("two") MAP("new"), "Applied", DELETES },
		{ "m2", "a.yaml", MAP("one") MAP("two"), "Outdated", "configmaps" },
		{ "m2", "a.yaml", MAP("one"), DELETES " default/two", DELETES " default/new" },
		{ "m3", "a.yaml", MAP("other"), "Kept a.yaml: ConfigMap default/one", DELETES },
		{ "m1", "a.yaml", MAP("other"), "apply configmaps", DELETES },
		/* Going back is possible on the leader. */
		{ "m1", "a.yaml", MAP("one"), DELETES " default/other", "Outdated" },
		{ "m2", "a.yaml", MAP("one"), "apply configmaps", "Outdated" },
	};

	check_edits(edits, ARRAY_SIZE(edits));
}

#define DATABASE(name)                                                                             \
	"{apiVersion: example.com/v1, kind: Database, metadata: {name: " name "}}\n---\n"

TEST(manifests, never_delete_what_may_hold_data)
{
	static const struct {
		const char *before, *after; /* NULL: the file is removed. */
		const char *expected, *forbidden;
	} cases[] = {
		{ MAP("a"), MAP("b"), DELETES " default/a", "Kept" },
		{ DATABASE("a"), DATABASE("b"), "Kept a.yaml: Database a", "delete databases" },
		{ OBJECT("Secret", "a"), OBJECT("Secret", "b"), "Kept a.yaml: Secret a",
		  "delete secrets" },
		{ DATABASE("a") MAP("a"), MAP("a"), "Kept a.yaml: Database a", "delete databases" },
		{ OBJECT("Secret", "a") MAP("a"), MAP("a"), "Kept a.yaml: Secret a",
		  "delete secrets" },
		{ DATABASE("a") MAP("a"), NULL, DELETES " default/a", "delete databases" },
		{ OBJECT("Secret", "a"), NULL, "Kept a.yaml: Secret a", "delete secrets" },
		{ OBJECT("Namespace", "a"), NULL, "Kept a.yaml: Namespace a", "delete namespaces" },
		{ OBJECT("Namespace", "a") MAP("a"), MAP("a"), "Kept a.yaml: Namespace a",
		  "delete namespaces" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct cluster c = { test_dir(), { "m1" }, .now_ms = 1000 };
		const char *calls;

		write_manifest(&c, "a.yaml", cases[i].before);
		run_seconds(&c, &a, 3);
		remove_manifest(&c, "a.yaml");
		if (cases[i].after != NULL)
			write_manifest(&c, "a.yaml", cases[i].after);
		calls = run_seconds(&c, &a, 9);
		if (strstr(calls, cases[i].expected) == NULL ||
		    strstr(calls, cases[i].forbidden) != NULL)
			test_fail(__FILE__, __LINE__, "case %zu: %s", i, calls);
		manifest_state_deinit(&c.state);
		buf_deinit(&c.calls);
	}
}

#define STATEFUL_SET "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: a}}\n---\n"
#define KEEP         "\"annotations\":{\"helm.sh/resource-policy\":\"keep\"},"

TEST(manifests, judge_the_object_in_the_cluster)
{
	static const struct {
		const char *metadata, *spec, *next_metadata;
		enum err_code read_error;
		const char *expected;
	} cases[] = {
		{ .expected = "delete statefulsets /a\n" },
		{ .metadata = KEEP, .expected = "because it has the annotation" },
		{ .spec = "\"persistentVolumeClaimRetentionPolicy\":{\"whenDeleted\":\"Delete\"}",
		  .expected = "because it may hold data" },
		{ .next_metadata = KEEP, .expected = "because it has the annotation" },
		{ .next_metadata = "\"labels\":{},", .expected = "delete statefulsets /a\n" },
		{ .spec = "{", .expected = "because it cannot be read" },
		{ .read_error = ERR_UNAVAILABLE, .expected = "" },
		{ .read_error = ERR_NOT_FOUND, .expected = "" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct cluster c = { test_dir(),
				     { "m1" },
				     .now_ms = 1000,
				     .metadata = cases[i].metadata,
				     .spec = cases[i].spec,
				     .next_metadata = cases[i].next_metadata,
				     .read_error = cases[i].read_error };
		const char *calls;

		write_manifest(&c, "a.yaml", STATEFUL_SET);
		run_seconds(&c, &a, 3);
		remove_manifest(&c, "a.yaml");
		calls = run_seconds(&c, &a, 9);
		if (strstr(calls, cases[i].expected) == NULL ||
		    (strstr(calls, "delete statefulsets") != NULL &&
		     strcmp(calls, cases[i].expected) != 0))
			test_fail(__FILE__, __LINE__, "case %zu: %s", i, calls);
		/* Only a failed read is left to be repeated. */
		c.read_error = ERR_OK;
		CHECK_STR(run_seconds(&c, &a, 60),
			  cases[i].read_error == ERR_UNAVAILABLE ? "delete statefulsets /a\n" : "");
		CHECK_INT(c.state.record_count, 0);
		manifest_state_deinit(&c.state);
		buf_deinit(&c.calls);
	}
}

#define HELM(kind, spec)                                                                           \
	"{apiVersion: helm.cattle.io/v1, kind: " kind ", metadata: {name: a}, spec: {" spec "}}"

TEST(manifests, ignore_unknown_fields_of_charts_unless_they_may_be_values)
{
	static const struct edit edits[] = {
		{ "m1", "a.yaml", HELM("HelmChart", "stray: a"), "spec.stray is ignored\nApplied",
		  "Failed" },
		{ "m1", "a.yaml", HELM("HelmChart", "stray: {a: b}"), "not declared", "ignored" },
		{ "m1", "a.yaml", HELM("HelmChart", "stray: \"a: b\\n\""), "not declared",
		  "ignored" },
		{ "m1", "a.yaml", MAP("a}, spec: {stray: a"), "not declared", "ignored" },
		{ "m1", "a.yaml", HELM("Helmchart", ""), "spelling", "settings set" },
		{ "m1", "a.yaml", HELM("HelmChartConfig", ""), "settings set", "spelling" },
	};

	check_edits(edits, ARRAY_SIZE(edits));
}

TEST(manifests, ask_for_quotes_around_a_number)
{
	scoped_arena a = { 0 };

	CHECK_STR(manifest_refusal_explain(
			  &a, ".a: expected string, got &value.valueUnstructured{Value:1.1}\n"
			      ".b: expected string, got &value.valueUnstructured{Value:[]interface "
			      "{}{}}"),
		  ".a: must be a string, so put the value in quotes\n.b: must be a string");
}
