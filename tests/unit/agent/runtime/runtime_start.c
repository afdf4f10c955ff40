/* SPDX-License-Identifier: Apache-2.0 */
/* agent/runtime/runtime_start.c: what the next agent finds after an interrupted start. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/runtime/runtime_impl.h"
#include "tests/lib/test.h"

#define FIFO    "c/exec.fifo"
#define RENAMED "c/starting.fifo"

/* An agent that stops when it has begun the start. Returns its PID; 0: it left that to the runtime. */
static int begin_start(struct runtime_oci r)
{
	struct runtime_container c = { .id = "c", .bundle = ".", .pid = getpid() };
	int status = -1, pid = fork();

	if (pid == 0) {
		r.loop = loop_new("test");
		if (runtime_start_runc(&r, &c))
			raise(SIGSTOP);
		_exit(0);
	}
	CHECK(waitpid(pid, &status, WUNTRACED) == pid);
	CHECK(WIFSTOPPED(status) || status == 0);
	return WIFSTOPPED(status) ? pid : 0;
}

static struct runtime_oci create_container(const char *program, const char *version)
{
	CHECK(chdir(test_dir()) == 0);
	CHECK(access(FIFO, F_OK) == 0 || (mkdir("c", 0700) == 0 && mkfifo(FIFO, 0600) == 0));
	return (struct runtime_oci){ .root = (char *)".",
				     .program = (char *)program,
				     .version = (char *)version };
}

TEST(runtime_start, a_container_has_started_exactly_if_it_wrote_its_byte)
{
	const struct runtime_oci r = create_container("/bin/runc", "runc://1.1.5");

	signal(SIGPIPE, SIG_IGN);
	CHECK(!runtime_has_started(&r, "c"));
	for (int in_time = 0; in_time <= 1; in_time++) {
		const int agent = begin_start(r);
		scoped_fd init = open(FIFO, O_WRONLY | O_NONBLOCK);

		CHECK(agent > 0 && init >= 0);
		CHECK(!in_time || write(init, "0", 1) == 1);
		CHECK(kill(agent, SIGKILL) == 0 && waitpid(agent, NULL, 0) == agent);
		CHECK(in_time || write(init, "0", 1) < 0);
		CHECK_INT(runtime_has_started(&r, "c"), in_time);
		CHECK_INT(access(FIFO, F_OK) != 0, in_time);
	}
	CHECK(runtime_has_started(&r, "c"));
}

TEST(runtime_start, a_container_of_crun_gets_its_byte_only_from_a_start)
{
	const struct runtime_oci r = create_container("/bin/crun", "crun://1.28");
	scoped_fd init = open(FIFO, O_RDONLY | O_NONBLOCK);
	char text[2];

	CHECK(!runtime_has_started(&r, "c"));
	CHECK_INT(read(init, text, sizeof(text)), 0);
	CHECK_OK(runtime_start_crun(&r, "c"));
	CHECK_INT(read(init, text, sizeof(text)), 1);
	CHECK(access(FIFO, F_OK) != 0 && access(RENAMED, F_OK) != 0);
	CHECK(runtime_has_started(&r, "c"));
	CHECK_ERR(runtime_start_crun(&r, "c"), ERR_NOT_FOUND);
}

TEST(runtime_start, the_next_agent_completes_the_start_of_crun)
{
	for (int waits = 0; waits <= 1; waits++) {
		const struct runtime_oci r = create_container("/bin/crun", "crun://1.28");
		scoped_fd init = waits ? open(FIFO, O_RDONLY | O_NONBLOCK) : -1;
		char text[2];

		CHECK(rename(FIFO, RENAMED) == 0);
		CHECK(runtime_has_started(&r, "c"));
		CHECK(!waits || read(init, text, sizeof(text)) == 1);
		CHECK(unlink(RENAMED) != 0 && rmdir("c") == 0);
	}
}

TEST(runtime_start, hooks_and_other_programs_need_the_command)
{
	static const char poststart[] = "{\"hooks\":{\"poststart\":[]}}";
	static const char start_container[] = "{\"hooks\":{\"startContainer\":[]}}";
	static const struct {
		const char *program, *version, *config;
		enum runtime_start_way way;
	} rows[] = {
		{ "/bin/runc", "runc://1.1.5", "{}", RUNTIME_START_LIKE_RUNC },
		{ "/bin/crun", "crun://1.28", "{}", RUNTIME_START_LIKE_CRUN },
		{ "/bin/runc", "runc://1.3.0", poststart, RUNTIME_START_BY_COMMAND },
		{ "/bin/crun", "crun://1.28", poststart, RUNTIME_START_BY_COMMAND },
		{ "/bin/runc", "runc://1.1.5", start_container, RUNTIME_START_BY_COMMAND },
		{ "/bin/runc", "runc://2.0.0", "{}", RUNTIME_START_BY_COMMAND },
		{ "/bin/crun", "crun://2.0", "{}", RUNTIME_START_BY_COMMAND },
		{ "/bin/runc", "crun://1.8", "{}", RUNTIME_START_BY_COMMAND },
		{ "/bin/nvidia-container-runtime", "runc://1.1.5", "{}", RUNTIME_START_BY_COMMAND },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct runtime_oci r = create_container(rows[i].program, rows[i].version);
		const struct runtime_container c = { .bundle = ".",
						     .config = BYTES_STR(rows[i].config) };

		CHECK_INT(runtime_choose_start(&r, &c), rows[i].way);
	}
}

TEST(runtime_start, only_the_script_of_the_default_runtime_is_left_out)
{
	/* The link in the bundle, and the program that is used. */
	static const char *const rows[][2] = {
		{ "./crun-without-unified", "/bin/crun" },
		{ "./handler-runsc", "./handler-runsc" },
		{ "/bin/true", "/bin/true" },
	};
	struct runtime_oci r = create_container("./crun-without-unified", "");
	char path[PATH_MAX];

	r.wrapped = (char *)"/bin/crun";
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		CHECK(symlink(rows[i][0], "handler") == 0);
		CHECK_STR(runtime_bare_program_of(&r, ".", path), rows[i][1]);
		CHECK(unlink("handler") == 0);
	}
}

TEST(runtime_start, a_container_keeps_its_runtime_but_gets_upgrades)
{
	/* The link in the bundle, the node's default, and the program that is used. */
	static const char *const rows[][3] = {
		{ "/bin/true", "/new/crun", "/bin/true" },
		{ "/bin/true", "/new/true", "/new/true" },
		{ "/absent/runc", "/new/crun", "/new/crun" },
		{ "/absent/handler-runsc", "/new/runc", "/absent/handler-runsc" },
	};
	char path[PATH_MAX];

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct runtime_oci r = create_container(rows[i][1], "");

		CHECK(symlink(rows[i][0], "handler") == 0);
		CHECK_STR(runtime_program_of(&r, ".", path), rows[i][2]);
		CHECK(unlink("handler") == 0);
	}
}
