/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: `tripod images` sends each argument to each agent of this machine, and continues after a failure. [fields: unchecked]
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/runtime/image/images_socket.h"
#include "api/machinery/codec/json.h"
#include "base/array.h"
#include "base/os/file.h"
#include "cli/client/find.h"
#include "daemon/config/config_file.h"
#include "cli/output/listing.h"

#define CONFIG_DEFAULT "/etc/tripod/agent.json"
#define ANSWER_MS      (UINT64_C(24) * 3600 * 1000) /* The agent ends a pull that stalls. */

struct images_node {
	const char *name, *dir;
	bool warned;
};

struct images_run {
	struct arena *a;
	const char *action, *only;
	struct images_node *nodes;
	size_t count;
	struct value images;
	bool failed;
};

/* ---- the agents ---- */

static struct err *add_node(struct images_run *r, const char *file)
{
	struct config_agent c;

	TRY(config_agent_load(file, &c));
	if (c.hollow == 0 && (r->only == NULL || strcmp(r->only, c.name) == 0)) {
		ARENA_GROW_BY_COUNT(r->a, r->nodes, r->count);
		r->nodes[r->count++] = (struct images_node){ .name = arena_strdup(r->a, c.name),
							     .dir = arena_strdup(r->a, c.dir) };
	}
	config_agent_deinit(&c);
	return NULL;
}

/* Those whose files are DIR/conf/PREFIX1SUFFIX.json and so on. */
static struct err *add_numbered_nodes(struct images_run *r, const char *dir, const char *prefix,
				      const char *suffix)
{
	for (unsigned n = 1;; n++) {
		const char *file =
			arena_printf(r->a, "%s/conf/%s%u%s.json", dir, prefix, n, suffix);

		if (!config_file_exists(file))
			return NULL;
		TRY(add_node(r, file));
	}
}

static struct err *add_test_nodes(struct images_run *r, const char *dir)
{
	TRY(add_numbered_nodes(r, dir, "master-", "-agent"));
	return add_numbered_nodes(r, dir, "agent-", "");
}

/* An agent serves its images only at a local socket. */
static struct err *find_nodes(struct images_run *r, const struct call *call)
{
	const char *path = call_text(call, "cluster"), *lab = masters_lab_dir(call);
	const char *file =
		path != NULL ? arena_printf(r->a, "%s/agent.json", path) : CONFIG_DEFAULT;
	struct stat st;

	if (config_file_exists(file))
		TRY(add_node(r, file));
	else if (path != NULL && stat(path, &st) == 0 && !S_ISDIR(st.st_mode) &&
		 !masters_is_kubeconfig(path))
		TRY(add_node(r, path));
	else if (masters_is_lab(lab))
		TRY(add_test_nodes(r, lab));
	else
		return err_new(
			ERR_NOT_FOUND,
			"there is no agent in '%s': run this command as root on the node, because "
			"each node keeps its own images and offers them only at a local socket",
			path ?: "/etc/tripod");
	if (r->count == 0 && r->only != NULL)
		return err_new(ERR_NOT_FOUND, "this machine has no node '%s'", r->only);
	return r->count > 0 ? NULL
			    : err_new(ERR_NOT_FOUND, "there is no node that runs containers");
}

/* ---- requests ---- */

static struct err *ask_node(struct images_run *r, struct images_node *n, const char *argument)
{
	const char *socket = arena_printf(r->a, "%s/" IMAGES_SOCKET, n->dir);
	struct request_target to = { .timeout_ms = strcmp(r->action, "list") == 0 ? 0 : ANSWER_MS };
	const struct value *images, *warnings;
	scoped_buf path = { 0 };
	struct value reply;

	TRY(address_parse(arena_printf(r->a, "unix:%s", socket), &to.address));
	if (access(socket, F_OK) != 0)
		return err_new(ERR_UNAVAILABLE, "the agent does not run: '%s' is missing", socket);
	to.subject = arena_printf(r->a, "the %s on %s", r->action, n->name);
	buf_printf(&path, "/%s/", r->action);
	buf_add_escaped(&path, BYTES_STR(argument), "");
	TRY(request_api(&to, "POST", arena_text(r->a, buf_bytes(&path)), NULL, r->a, &reply));
	if (value_is(value_get(&reply, "kind"), "Status"))
		return err_new(value_is(value_get(&reply, "reason"), "NotFound") ? ERR_NOT_FOUND
										 : ERR_UNAVAILABLE,
			       "%s", value_get_cstr(r->a, &reply, "message"));
	json_numbers(&reply);
	images = value_get(&reply, "images");
	warnings = value_get(&reply, "warnings");
	VALUE_FOR(image, images)
		value_set_str(r->a, value_append(r->a, &r->images, *image), "node", n->name);
	for (size_t i = 0; i < value_count(warnings) && !n->warned; i++)
		fprintf(stderr, "warning: %s: %s\n", n->name,
			value_cstr(r->a, value_at(warnings, i)));
	n->warned = true;
	return NULL;
}

static struct err *copy_to_end(int from, int to)
{
	uint8_t part[65536];
	ssize_t n;

	while ((n = read(from, part, sizeof(part))) > 0)
		TRY(fd_write(to, BYTES(part, (size_t)n)));
	return n == 0 ? NULL : err_errno(errno, "cannot read");
}

/* A pipe is copied to a file without a name, which several agents can read. The caller closes *fd. */
static struct err *open_archive(const char *file, const char *dir, int *fd)
{
	scoped_fd stream = -1;
	struct stat st;

	*fd = strcmp(file, "-") == 0 ? dup(STDIN_FILENO) : open(file, O_RDONLY | O_CLOEXEC);
	if (*fd < 0 || fstat(*fd, &st) != 0)
		return err_errno(errno, "cannot open");
	if (S_ISREG(st.st_mode))
		return NULL;
	if (!S_ISFIFO(st.st_mode) && !S_ISSOCK(st.st_mode))
		return err_new(ERR_BAD_REQUEST, "neither a file nor a pipe");
	stream = *fd;
	*fd = open(dir, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
	return *fd >= 0 ? copy_to_end(stream, *fd) : err_errno(errno, "cannot write in '%s'", dir);
}

static void report_failure(struct images_run *r, const char *argument, struct err *e)
{
	if (e == NULL)
		return;
	fprintf(stderr, "tripod images: %s%s%s\n", argument, argument[0] != '\0' ? ": " : "",
		e->message);
	r->failed = true;
	err_free(e);
}

static void ask_nodes(struct images_run *r, const char *argument)
{
	const char *sent = argument;
	scoped_fd archive = -1;
	size_t absent = 0;

	if (strcmp(r->action, "import") == 0) {
		struct err *e = open_archive(argument, r->nodes[0].dir, &archive);

		if (e != NULL) {
			report_failure(r, argument, e);
			return;
		}
		/* An agent has another working directory, and may see other mounts. */
		sent = arena_printf(r->a, "/proc/%d/fd/%d", (int)getpid(), archive);
	}
	for (size_t i = 0; i < r->count; i++) {
		struct err *e = ask_node(r, &r->nodes[i], sent);

		/* It is enough that one of the nodes had the image. */
		if (e != NULL && e->code == ERR_NOT_FOUND && strcmp(r->action, "remove") == 0 &&
		    ++absent < r->count)
			err_free(e);
		else
			report_failure(r, argument, err_wrap(e, "%s", r->nodes[i].name));
	}
}

/* ---- output ---- */

struct images_row {
	const char *node, *name;
	const struct value *image;
};
struct images_table {
	struct images_row *rows;
	size_t count;
};

static void add_row(struct arena *a, struct images_table *t, const struct value *image,
		    const char *name)
{
	const char *node = value_get_cstr(a, image, "node");

	ARENA_GROW_BY_COUNT(a, t->rows, t->count);
	t->rows[t->count++] = (struct images_row){ node, name, image };
}

/* One for each tag, or one with the repository alone. */
static void add_rows(struct arena *a, struct images_table *t, const struct value *image)
{
	const struct value *names = value_get(image, "names");
	const size_t before = t->count;
	const char *name = "";

	for (size_t i = 0; i < value_count(names); i++) {
		name = value_cstr(a, value_at(names, i));
		if (strchr(name, '@') == NULL)
			add_row(a, t, image, name);
	}
	if (t->count == before)
		add_row(a, t, image, arena_printf(a, "%.*s:<none>", (int)strcspn(name, "@"), name));
}

static int compare_rows(const void *a, const void *b)
{
	const struct images_row *x = a, *y = b;
	int order = strverscmp(x->node, y->node);

	return order != 0 ? order : strverscmp(x->name, y->name);
}

static void print_table(struct arena *a, const struct value *images)
{
	struct listing l = { .a = a, .styles = "..?>>" };
	struct images_table t = { 0 };

	VALUE_FOR(image, images)
		add_rows(a, &t, image);
	if (t.count > 1)
		qsort(t.rows, t.count, sizeof(*t.rows), compare_rows);
	LISTING_ROW(&l, "NODE", "IMAGE", "DIGEST", "SIZE", "CONTAINERS", "SOURCE");
	for (size_t i = 0; i < t.count; i++) {
		const struct value *v = t.rows[i].image;

		LISTING_ROW(&l, t.rows[i].node, t.rows[i].name,
			    arena_printf(a, "%.19s", value_get_cstr(a, v, "digest")),
			    arena_printf(a, "%.1f MB",
					 (double)value_integer(value_get(v, "sizeBytes")) / 1e6),
			    listing_number(&l, value_integer(value_get(v, "containers"))),
			    value_get_cstr(a, v, "source"));
	}
	listing_print(&l);
}

/* ---- the command ---- */

struct err *run_images(struct call *call)
{
	struct images_run r = { call->a, call_verb(call), call_text(call, "node"),
				.images = value_list() };

	TRY(find_nodes(&r, call));
	if (geteuid() != 0)
		return err_new(ERR_FORBIDDEN, "must run as root");
	if (call->arguments[0] == NULL)
		ask_nodes(&r, "");
	for (char **argument = call->arguments; *argument != NULL; argument++)
		ask_nodes(&r, *argument);
	if (call_wants_json(call))
		puts(arena_json_text(r.a, &r.images));
	else if (!r.failed || r.images.len > 0)
		print_table(call->a, &r.images);
	call->status = r.failed;
	return NULL;
}
