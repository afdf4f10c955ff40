/* SPDX-License-Identifier: Apache-2.0 */
/* What the broker grants, its messages, and the system call filter. Owners: e2e/master/privileges. */
#include <errno.h>
#include <fcntl.h>
#include <linux/netlink.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/os/file.h"
#include "master/privileges/call_filter.h"
#include "master/privileges/serve.h"
#include "tests/lib/test.h"

#define MASTERS(address) "\"masters\": [{\"name\": \"m\", \"address\": \"" address "\"}]"

static void load_example(struct grants *ret)
{
	static const char text[] =
		"{\"cluster\": \"c\", \"name\": \"m\", \"dir\": \"/t/data\", \"pki\": \"/t/pki/\","
		"\"manifests\": \"/t/m\", \"tokenFile\": \"tokens\", \"virtualIP\": \"10.0.0.9\","
		"\"auditPolicyFile\": \"/t/policy\", \"auditLogPath\": \"/t/audit\"," MASTERS(
			"10.0.0.1") "}";

	CHECK(chdir(test_dir()) == 0);
	CHECK_OK(file_write("master.json", BYTES_STR(text), 0600));
	CHECK_OK(grants_load("./master.json", ret));
}

TEST(privileges, only_what_the_configuration_names_is_granted)
{
	static const struct {
		bool granted;
		enum broker_verb verb;
		const char *subject;
		int flags;
	} rows[] = {
		{ true, BROKER_OPEN, "/t/pki//ca.key", O_RDONLY },
		{ true, BROKER_OPEN, "/t/pki", O_DIRECTORY },
		{ true, BROKER_OPEN, "/t/m/a/..b.yaml", O_PATH },
		{ true, BROKER_OPEN, "/t/policy", 0 },
		{ true, BROKER_OPEN, "tokens", 0 },
		{ false, BROKER_OPEN, "/t/policy", O_RDWR },
		{ false, BROKER_OPEN, "/t/policy", O_TRUNC },
		{ false, BROKER_OPEN, "/t/m/new", O_CREAT },
		{ false, BROKER_OPEN, "/t/m/a/../../x", 0 },
		{ false, BROKER_OPEN, "/t/pki/..", 0 },
		{ false, BROKER_OPEN, "/t/pki/agent/node.key", 0 },
		{ false, BROKER_OPEN, "/t/more", 0 },
		{ false, BROKER_OPEN, "/t/data", 0 },
		{ false, BROKER_OPEN, "", 0 },
		{ true, BROKER_REPLACE, "/t/pki/ca.key", 0 },
		{ true, BROKER_REPLACE, "/t/pki/generation", 0 },
		{ false, BROKER_REPLACE, "/t/pki/admin.conf", 0 },
		{ false, BROKER_REPLACE, "/t/pki/../a.key", 0 },
		{ false, BROKER_REPLACE, "/t/m/a.key", 0 },
		{ false, BROKER_REPLACE, "./master.json", 0 },
		{ false, BROKER_AUDIT_OPEN, "a.log", 0 },
		{ false, BROKER_RENEW_KUBECONFIG, "", 0 },
		{ true, BROKER_ADD_ADDRESS, "10.0.0.9", 0 },
		{ false, BROKER_ADD_ADDRESS, "10.0.0.9\n", 0 },
		{ false, BROKER_REMOVE_ADDRESS, "::1", 0 },
		{ true, BROKER_RESTRICT_ARP, "eth0.5", 0 },
		{ false, BROKER_RESTRICT_ARP, "..", 0 },
		{ false, BROKER_NOTIFY, "MAINPID=1", 0 },
	};
	struct grants g;

	load_example(&g);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct broker_request r = { .verb = rows[i].verb,
						  .subject = rows[i].subject,
						  .numbers = { rows[i].flags } };

		if (rows[i].granted)
			CHECK_OK(grants_check(&g, &r));
		else
			CHECK_ERR(grants_check(&g, &r), ERR_FORBIDDEN);
	}
	CHECK_OK(grants_check_audit(&g, "/t/audit", AUDIT_FOUND_OTHER));
	CHECK_OK(grants_check_audit(&g, "/t/a.log", AUDIT_FOUND_LOG));
	CHECK_OK(grants_check_audit(&g, "/var/log/t/a.log", AUDIT_FOUND_NOTHING));
	CHECK_ERR(grants_check_audit(&g, "/var/log/a.log", AUDIT_FOUND_OTHER), ERR_FORBIDDEN);
	CHECK_ERR(grants_check_audit(&g, "/var/log/../a.log", AUDIT_FOUND_NOTHING), ERR_FORBIDDEN);
	CHECK_ERR(grants_check_audit(&g, "/t/a", AUDIT_FOUND_LOG), ERR_FORBIDDEN);
	config_deinit(&g.config);
}

static struct err *set_addresses(const char *json)
{
	const struct broker_request r = { .verb = BROKER_SET_ADDRESSES,
					  .content = BYTES_STR(json) };

	return broker_call(r, NULL);
}

/* The broker ends when *ret_end is closed. */
static pid_t start_broker(int *ret_end)
{
	int pair[2], end[2];
	struct grants g;
	pid_t pid;

	load_example(&g);
	CHECK(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair) == 0 && pipe(end) == 0);
	pid = fork();
	if (pid == 0) {
		close(end[1]);
		privileges_serve(&g, pair[1], end[0]);
		_exit(0);
	}
	close(pair[1]);
	config_deinit(&g.config);
	broker_attach(pair[0], "/t/data");
	*ret_end = end[1];
	return pid;
}

static void stop_broker(pid_t pid, int end)
{
	int status;

	close(end);
	CHECK(waitpid(pid, &status, 0) == pid && status == 0);
}

TEST(privileges, broker_changes_only_addresses_and_survives_bad_requests)
{
	int end;
	const pid_t pid = start_broker(&end);
	struct grants g;

	CHECK(write(broker_socket(), "x", 1) == 1);
	CHECK_ERR(broker_call((struct broker_request){ .verb = BROKER_VERBS }, NULL),
		  ERR_BAD_REQUEST);
	CHECK_ERR(file_replace("./master.json", BYTES_STR("{}"), 0600), ERR_FORBIDDEN);
	CHECK_ERR(set_addresses("[]"), ERR_BAD_REQUEST);
	CHECK_ERR(set_addresses("{" MASTERS("/t/x") "}"), ERR_BAD_REQUEST);
	CHECK_OK(set_addresses("{\"dir\": \"/t/other\"," MASTERS("10.0.0.2") "}"));
	CHECK_OK(grants_load("./master.json", &g));
	CHECK_STR(g.config.self->address, "10.0.0.2");
	CHECK_STR(g.config.dir, "/t/data");
	CHECK(g.config.virtual_ip == NULL);
	config_deinit(&g.config);
	stop_broker(pid, end);
}

TEST(privileges, audit_grant_ends_when_the_path_leads_elsewhere)
{
	int end;
	const pid_t pid = start_broker(&end);
	scoped_free char *path = mem_printf("%s/logs/a.log", test_dir());
	const struct broker_request request = { .verb = BROKER_AUDIT_OPEN, .subject = path };

	CHECK(mkdir("first", 0700) == 0 && mkdir("second", 0700) == 0);
	CHECK(symlink("first", "logs") == 0);
	CHECK_OK(file_write(path, BYTES_STR(""), 0600));
	CHECK_OK(broker_call(request, NULL));
	CHECK(unlink(path) == 0); /* As in a rotation. */
	CHECK_OK(broker_call(request, NULL));
	CHECK(unlink(path) == 0 && symlink("../master.json", path) == 0);
	CHECK_ERR(broker_call(request, NULL), ERR_FORBIDDEN);
	CHECK(unlink("logs") == 0 && symlink("second", "logs") == 0);
	CHECK_ERR(broker_call(request, NULL), ERR_FORBIDDEN);
	CHECK(access(path, F_OK) != 0);
	stop_broker(pid, end);
}

static bool is_filtered(long result)
{
	return result == -1 && errno == ENOSYS;
}

/* On a thread, since the leak checker needs calls that the filter refuses. */
static void *try_calls(void *data)
{
	const bool supported = seccomp_is_available();
	scoped_err struct err *e = call_filter_install(CALL_FILTER_STRICT);
	char *const none[] = { (char *)"none", NULL };

	CHECK((e == NULL) == supported);
	if (e != NULL) /* In an emulator. */
		return NULL;
	CHECK_OK(file_replace_durably("file", BYTES_STR("x"), 0600));
	CHECK(close(socket(AF_NETLINK, SOCK_RAW, NETLINK_ROUTE)) == 0);
	CHECK(is_filtered(socket(AF_NETLINK, SOCK_RAW, NETLINK_NETFILTER)));
	CHECK(is_filtered(symlink("file", "link")));
	CHECK(is_filtered(link("file", "link")));
	CHECK(is_filtered(mkfifo("fifo", 0600)));
	CHECK(is_filtered(chmod("file", 04600)));
	CHECK(is_filtered(open("new", O_CREAT | O_WRONLY, 02600)));
	CHECK(is_filtered(syscall(SYS_clone3, NULL, 0)));
	CHECK(is_filtered(unshare(0)));
	CHECK(is_filtered(execv("none", none)));
	CHECK(is_filtered(syscall(SYS_clone, SIGCHLD, 0, 0, 0, 0)));
	return NULL;
}

TEST(privileges, filter_refuses_links_programs_and_processes)
{
	pthread_t thread;

	CHECK(chdir(test_dir()) == 0);
	CHECK(pthread_create(&thread, NULL, try_calls, NULL) == 0);
	CHECK(pthread_join(thread, NULL) == 0);
}
