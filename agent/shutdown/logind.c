/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: a D-Bus client for the few calls and the signal that a delay lock needs (D-Bus specification 0.43, "Message
 * Protocol" and "Authentication Protocol"). sd-bus would add a megabyte of libraries to every agent.
 *
 *   worker: connect, take the lock, wait for PrepareForShutdown -> loop: on_shutdown -> worker: wait for the next
 *        after a failure                                        -> loop: again after RETRY_MS
 *
 * A message has the byte order of this machine, since the bus and logind run on it.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define LOG_COMPONENT "shutdown"
#include "agent/shutdown/logind.h"
#include "base/file.h"
#include "base/log.h"

#define RETRY_MS    30000
#define ANSWER_MS   10000
#define RELOAD_MS   100 /* Until logind is asked again whether it has read its configuration. */
#define RELOADS_MAX 50
#define MESSAGE_MAX ((size_t)1024 * 1024)
#define MANAGER     "org.freedesktop.login1.Manager"

enum { CALL = 1, RETURN = 2, FAILURE = 3, SIGNAL = 4 };
enum { PATH = 1, INTERFACE = 2, MEMBER = 3, REPLY_SERIAL = 5, DESTINATION = 6, SIGNATURE = 8 };

struct message {
	struct buf data;
	size_t body; /* Offset. */
	uint8_t type;
	uint32_t reply_to;
	bool is_prepare; /* The signal PrepareForShutdown. */
	int fd;          /* Received with it; -1 = none. */
};

struct logind {
	struct logind_config config;
	struct worker *worker;
	struct loop_job job;
	struct loop_timer retry;
	int bus, lock; /* -1 = none. */
	int wake[2];   /* A pipe whose end interrupts the worker. */
	uint32_t serial;
	bool working, begins;
	struct err *error; /* Of the job. */
	bool reported;     /* The error was logged. */
	struct loop_later later;
	void (*closed)(void *data); /* Set while closing. */
	void *closed_data;
};

/* ---- bytes ---- */

static struct err *wait_bus(struct logind *l, short events, int timeout_ms)
{
	struct pollfd fds[] = { { .fd = l->bus, .events = events },
				{ .fd = l->wake[0], .events = POLLIN } };
	int n;

	do
		n = poll(fds, ARRAY_SIZE(fds), timeout_ms);
	while (n < 0 && errno == EINTR);
	if (n == 0)
		return err_new(ERR_TIMEOUT, "no answer");
	return fds[1].revents != 0 ? err_new(ERR_CLOSED, "closing") : NULL;
}

static struct err *send_bytes(struct logind *l, const void *data, size_t len)
{
	while (len > 0) {
		ssize_t n;

		TRY(wait_bus(l, POLLOUT, ANSWER_MS));
		n = send(l->bus, data, len, MSG_NOSIGNAL);
		if (n < 0)
			return err_errno(errno, "cannot write to the system bus");
		data = (const char *)data + n;
		len -= (size_t)n;
	}
	return NULL;
}

/* Reads exactly `len` bytes, and a file descriptor that comes with them. */
static struct err *receive_bytes(struct logind *l, struct message *m, size_t len, int timeout_ms)
{
	while (len > 0) {
		union {
			char room[CMSG_SPACE(sizeof(int))];
			struct cmsghdr align;
		} control;
		struct iovec part = { buf_reserve(&m->data, len), len };
		struct msghdr header = { .msg_iov = &part,
					 .msg_iovlen = 1,
					 .msg_control = control.room,
					 .msg_controllen = sizeof(control.room) };
		struct cmsghdr *c;
		ssize_t n;

		TRY(wait_bus(l, POLLIN, timeout_ms));
		n = recvmsg(l->bus, &header, MSG_CMSG_CLOEXEC);
		if (n <= 0)
			return n == 0 ? err_new(ERR_CLOSED, "the system bus closed the connection")
				      : err_errno(errno, "cannot read from the system bus");
		c = CMSG_FIRSTHDR(&header);
		if (c != NULL && c->cmsg_level == SOL_SOCKET && c->cmsg_type == SCM_RIGHTS) {
			if (m->fd >= 0)
				close(m->fd);
			memcpy(&m->fd, CMSG_DATA(c), sizeof(int));
		}
		m->data.len += (size_t)n;
		len -= (size_t)n;
		timeout_ms = ANSWER_MS;
	}
	return NULL;
}

/* ---- messages ---- */

static void add_padding(struct buf *b, size_t align)
{
	while (b->len % align != 0)
		buf_add_byte(b, 0);
}

static void add_u32(struct buf *b, uint32_t n)
{
	add_padding(b, 4);
	buf_add(b, &n, sizeof(n));
}

static void add_string(struct buf *b, const char *text)
{
	add_u32(b, (uint32_t)strlen(text));
	buf_add(b, text, strlen(text) + 1);
}

static void add_signature(struct buf *b, const char *text)
{
	buf_add_byte(b, (uint8_t)strlen(text));
	buf_add(b, text, strlen(text) + 1);
}

static void add_field(struct buf *b, uint8_t code, const char *type, const char *text)
{
	add_padding(b, 8);
	buf_add_byte(b, code);
	add_signature(b, type);
	if (type[0] == 'g')
		add_signature(b, text);
	else
		add_string(b, text);
}

struct call {
	const char *destination, *path, *interface, *member;
	const char *arguments[4]; /* Strings. */
	int32_t number;           /* One more argument; 0 = none. */
};

static void write_call(const struct call *c, uint32_t serial, struct buf *out)
{
	static const uint16_t one = 1;
	char signature[6] = "";
	scoped_buf body = { 0 };
	uint32_t len;

	for (size_t i = 0; i < ARRAY_SIZE(c->arguments) && c->arguments[i] != NULL; i++) {
		signature[i] = 's';
		add_string(&body, c->arguments[i]);
	}
	if (c->number != 0) {
		signature[strlen(signature)] = 'i';
		add_u32(&body, (uint32_t)c->number);
	}
	buf_add_byte(out, *(const uint8_t *)&one == 1 ? 'l' : 'B');
	buf_add(out, (uint8_t[]){ CALL, 0, 1 }, 3);
	add_u32(out, (uint32_t)body.len);
	add_u32(out, serial);
	add_u32(out, 0); /* Length of the fields, which begin here. */
	add_field(out, PATH, "o", c->path);
	add_field(out, INTERFACE, "s", c->interface);
	add_field(out, MEMBER, "s", c->member);
	add_field(out, DESTINATION, "s", c->destination);
	if (signature[0] != '\0')
		add_field(out, SIGNATURE, "g", signature);
	len = (uint32_t)(out->len - 16);
	memcpy(out->data + 12, &len, sizeof(len));
	add_padding(out, 8);
	buf_add(out, body.data, body.len);
}

static uint32_t read_u32(const struct message *m, size_t at)
{
	uint32_t n = 0;

	if (at + sizeof(n) <= m->data.len)
		memcpy(&n, m->data.data + at, sizeof(n));
	return n;
}

/* The fields that matter are strings and numbers; others (signatures) are skipped by their type. */
static struct err *read_fields(struct message *m, size_t end)
{
	size_t at = 16;
	bool manager = false, prepare = false;

	while (at + 4 < end) {
		uint8_t code = m->data.data[at], type = m->data.data[at + 2];
		const char *text;
		size_t len;

		if (m->data.data[at + 1] != 1 || strchr("sogu", type) == NULL)
			return err_new(ERR_PROTOCOL, "unknown field in a message of the bus");
		at += 4;
		if (type == 'u') {
			if (code == REPLY_SERIAL)
				m->reply_to = read_u32(m, at);
			len = 4;
		} else if (type == 'g') {
			len = (size_t)m->data.data[at] + 2;
		} else {
			len = (size_t)read_u32(m, at) + 5;
			text = (const char *)m->data.data + at + 4;
			if (len > end - at || text[len - 5] != '\0')
				return err_new(ERR_PROTOCOL, "invalid string from the bus");
			manager |= code == INTERFACE && strcmp(text, MANAGER) == 0;
			prepare |= code == MEMBER && strcmp(text, "PrepareForShutdown") == 0;
		}
		at = (at + len + 7) / 8 * 8;
	}
	m->is_prepare = m->type == SIGNAL && manager && prepare;
	return NULL;
}

static void drop_message(struct message *m)
{
	buf_reset(&m->data);
	if (m->fd >= 0)
		close(m->fd);
	*m = (struct message){ .data = m->data, .fd = -1 };
}

static struct err *receive_message(struct logind *l, struct message *m, int timeout_ms)
{
	size_t fields, rest;

	drop_message(m);
	TRY(receive_bytes(l, m, 16, timeout_ms));
	m->type = m->data.data[1];
	fields = read_u32(m, 12);
	rest = read_u32(m, 4);
	if (fields > MESSAGE_MAX || rest > MESSAGE_MAX)
		return err_new(ERR_TOO_LARGE, "a message of the bus is too large");
	m->body = (16 + fields + 7) / 8 * 8;
	TRY(receive_bytes(l, m, m->body - 16 + rest, ANSWER_MS));
	return read_fields(m, 16 + fields);
}

static struct err *call_bus(struct logind *l, const struct call *c, struct message *answer)
{
	uint32_t serial = ++l->serial;
	scoped_buf out = { 0 };

	write_call(c, serial, &out);
	TRY(send_bytes(l, out.data, out.len));
	do
		TRY(receive_message(l, answer, ANSWER_MS));
	while (answer->reply_to != serial);
	return answer->type == RETURN ? NULL : err_new(ERR_FORBIDDEN, "%s was refused", c->member);
}

/* ---- the lock ---- */

static struct err *connect_bus(struct logind *l)
{
	const char *address = getenv("DBUS_SYSTEM_BUS_ADDRESS");
	struct sockaddr_un to = { .sun_family = AF_UNIX };
	static const char prefix[] = "unix:path=";
	const char *path = address != NULL ? strstr(address, prefix) : NULL;
	size_t len;

	path = path != NULL ? path + strlen(prefix) : "/run/dbus/system_bus_socket";
	len = strcspn(path, ",;");
	if (len >= sizeof(to.sun_path))
		return err_new(ERR_BAD_REQUEST, "the address of the system bus is too long");
	memcpy(to.sun_path, path, len);
	l->bus = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (l->bus < 0 || connect(l->bus, (struct sockaddr *)&to, sizeof(to)) != 0)
		return err_errno(errno, "cannot connect to %s", to.sun_path);
	return NULL;
}

static struct err *expect_line(struct logind *l, const char *begin)
{
	struct message m = { .fd = -1 };
	struct err *e = NULL;

	while (e == NULL && (m.data.len == 0 || m.data.data[m.data.len - 1] != '\n') &&
	       m.data.len < 1024)
		e = receive_bytes(l, &m, 1, ANSWER_MS);
	if (e == NULL && !bytes_has_prefix(buf_bytes(&m.data), BYTES_STR(begin)))
		e = err_new(ERR_UNAUTHORIZED, "the system bus refuses this user");
	buf_deinit(&m.data);
	return e;
}

static struct err *authenticate_user(struct logind *l)
{
	static const char negotiate[] = "NEGOTIATE_UNIX_FD\r\n", begin[] = "BEGIN\r\n";
	scoped_buf line = { 0 };
	char uid[16];

	snprintf(uid, sizeof(uid), "%u", (unsigned)getuid());
	buf_add_byte(&line, 0);
	buf_add_str(&line, "AUTH EXTERNAL ");
	for (const char *c = uid; *c != '\0'; c++)
		buf_printf(&line, "%02x", (unsigned)*c);
	buf_add_str(&line, "\r\n");
	TRY(send_bytes(l, line.data, line.len));
	TRY(expect_line(l, "OK"));
	TRY(send_bytes(l, negotiate, strlen(negotiate)));
	TRY(expect_line(l, "AGREE_UNIX_FD"));
	return send_bytes(l, begin, strlen(begin));
}

static struct err *take_lock(struct logind *l, struct message *answer)
{
	const struct call inhibit = { "org.freedesktop.login1",
				      "/org/freedesktop/login1",
				      MANAGER,
				      "Inhibit",
				      { "shutdown", "tripod", "Pods are being stopped", "delay" } };

	TRY(call_bus(l, &inhibit, answer));
	if (answer->fd < 0)
		return err_new(ERR_PROTOCOL, "logind returned no lock");
	l->lock = answer->fd;
	answer->fd = -1;
	return NULL;
}

/* A variant with a uint64: microseconds. UINT64_MAX: not known. */
static uint64_t read_delay_us(struct logind *l, struct message *answer)
{
	const struct call get = { "org.freedesktop.login1",
				  "/org/freedesktop/login1",
				  "org.freedesktop.DBus.Properties",
				  "Get",
				  { MANAGER, "InhibitDelayMaxUSec" } };
	struct err *e = call_bus(l, &get, answer);
	uint64_t max_us = UINT64_MAX;

	if (e == NULL && answer->data.len >= answer->body + 16 &&
	    memcmp(answer->data.data + answer->body, "\1t", 3) == 0)
		memcpy(&max_us, answer->data.data + answer->body + 8, sizeof(max_us));
	err_free(e);
	return max_us;
}

/* logind reads its configuration after SIGHUP. */
static struct err *raise_delay(struct logind *l, struct message *answer)
{
	const struct call reload = {
		"org.freedesktop.systemd1",          "/org/freedesktop/systemd1",
		"org.freedesktop.systemd1.Manager",  "KillUnit",
		{ "systemd-logind.service", "all" }, SIGHUP
	};
	scoped_free char *text =
		mem_printf("# Written by the Tripod agent, for its shutdownGracePeriod.\n"
			   "[Login]\nInhibitDelayMaxSec=%llu\n",
			   (unsigned long long)(l->config.need_ms + 999) / 1000);

	TRY(dir_make(LOGIND_DELAY_DIR, 0755));
	TRY(file_replace(LOGIND_DELAY_FILE, BYTES_STR(text), 0644));
	return call_bus(l, &reload, answer);
}

static void check_delay(struct logind *l, struct message *answer)
{
	/* The file is for the logind of this machine, which is on the default bus. */
	const bool is_local = getenv("DBUS_SYSTEM_BUS_ADDRESS") == NULL;
	uint64_t max_us = read_delay_us(l, answer);
	struct err *e = NULL;

	if (is_local) /* The name that earlier versions used. */
		rename(LOGIND_DELAY_DIR "/99-tripod.conf", LOGIND_DELAY_FILE);
	if (is_local && max_us / 1000 < l->config.need_ms) {
		e = raise_delay(l, answer);
		for (int i = 0; e == NULL && i < RELOADS_MAX && max_us / 1000 < l->config.need_ms;
		     i++) {
			struct pollfd closing = { .fd = l->wake[0], .events = POLLIN };

			(void)!poll(&closing, 1, RELOAD_MS);
			max_us = read_delay_us(l, answer);
		}
	}
	if (max_us / 1000 < l->config.need_ms)
		log_warn("logind does not wait long enough for pods to end: set InhibitDelayMaxSec "
			 "in the last file that `systemd-analyze cat-config systemd/logind.conf` "
			 "shows",
			 LOG_UINT("now_s", max_us / 1000000),
			 LOG_UINT("needed_s", l->config.need_ms / 1000), LOG_ERR(e));
	err_free(e);
}

static struct err *begin_session(struct logind *l, struct message *answer)
{
	const struct call hello = { "org.freedesktop.DBus",
				    "/org/freedesktop/DBus",
				    "org.freedesktop.DBus",
				    "Hello",
				    { NULL } };
	const struct call match = { "org.freedesktop.DBus",
				    "/org/freedesktop/DBus",
				    "org.freedesktop.DBus",
				    "AddMatch",
				    { "type='signal',interface='" MANAGER
				      "',member='PrepareForShutdown'" } };

	TRY(connect_bus(l));
	TRY(authenticate_user(l));
	TRY(call_bus(l, &hello, answer));
	TRY(call_bus(l, &match, answer));
	check_delay(l, answer);
	return take_lock(l, answer);
}

/* On the worker: until the next signal or a failure. */
static void wait_signal(struct loop_job *job)
{
	struct logind *l = container_of(job, struct logind, job);
	struct message m = { .fd = -1 };

	l->error = l->bus < 0 ? begin_session(l, &m) : l->lock < 0 ? take_lock(l, &m) : NULL;
	do {
		if (l->error == NULL)
			l->error = receive_message(l, &m, -1);
	} while (l->error == NULL && !m.is_prepare);
	l->begins = l->error == NULL && read_u32(&m, m.body) != 0;
	drop_message(&m);
	buf_deinit(&m.data);
}

/* ---- on the loop ---- */

static void on_signal(struct loop_job *job);

static void start_work(struct logind *l)
{
	l->working = true;
	worker_submit(l->worker, &l->job, wait_signal, on_signal);
}

static void close_fd(int *fd)
{
	if (*fd >= 0)
		close(*fd);
	*fd = -1;
}

static void on_retry(struct loop_timer *timer)
{
	start_work(container_of(timer, struct logind, retry));
}

static void on_signal(struct loop_job *job)
{
	struct logind *l = container_of(job, struct logind, job);
	struct err *e = l->error;

	l->working = false;
	l->error = NULL;
	if (l->closed != NULL) {
		err_free(e);
		logind_close(l, l->closed, l->closed_data);
		return;
	}
	if (e == NULL) {
		l->reported = false;
		l->config.on_shutdown(l->config.data, l->begins);
		start_work(l);
		return;
	}
	if (!l->reported)
		log_warn("graceful shutdown of pods is not available", LOG_ERR(e));
	l->reported = true;
	err_free(e);
	close_fd(&l->lock);
	close_fd(&l->bus);
	loop_timer_start(&l->retry, RETRY_MS);
}

struct logind *logind_open(const struct logind_config *config)
{
	struct logind *l = NEW(struct logind);

	l->config = *config;
	l->bus = l->lock = -1;
	if (pipe2(l->wake, O_CLOEXEC) != 0)
		fatal(err_errno(errno, "cannot create a pipe"));
	l->worker = worker_new(config->loop, "logind");
	loop_timer_init(&l->retry, config->loop, on_retry);
	start_work(l);
	return l;
}

void logind_release(struct logind *l)
{
	close_fd(&l->lock);
}

static void on_closed(struct loop_later *later)
{
	struct logind *l = container_of(later, struct logind, later);
	void (*closed)(void *data) = l->closed;
	void *data = l->closed_data;

	worker_free(l->worker);
	close_fd(&l->lock);
	close_fd(&l->bus);
	close_fd(&l->wake[0]);
	close_fd(&l->wake[1]);
	free(l);
	closed(data);
}

void logind_close(struct logind *l, void (*closed)(void *data), void *data)
{
	l->closed = closed;
	l->closed_data = data;
	loop_timer_stop(&l->retry);
	if (l->working)
		close_fd(&l->wake[1]); /* Ends the poll of the worker. */
	else
		loop_later(l->config.loop, &l->later, on_closed);
}
