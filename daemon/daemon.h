/* SPDX-License-Identifier: Apache-2.0 */
/* What the daemons `tripod master` and `tripod agent` share: process and signals. */
#ifndef DAEMON_DAEMON_H
#define DAEMON_DAEMON_H

#include "base/log.h"
#include "base/mem.h"
#include "net/loop/loop.h"
#include "net/tls/tls.h"

struct daemon_options {
	const char *config; /* Path of the configuration file. */
	bool debug;
	bool restart; /* Only if the daemon accepts it. */
};

/*
 * Sets up log, limit of open files and signals, and logs mistakes in the configuration.
 * Call before any thread starts, so that all inherit
 * the signal mask. log_format: "json" or "logfmt". --debug has precedence over
 * log_level.
 */
void daemon_process_init(const struct daemon_options *options, const char *log_format,
			 const char *log_level);
/* Returns e, which may be NULL. Logs its cause for doctor, before the command prints its message. */
struct err *daemon_log_end(struct err *e) MUST_CHECK;
/* "debug", "info", "warn", "error". Returns false for another text. */
bool daemon_log_level_parse(const char *text, enum log_level *ret);

/* Name of the main thread (/proc/PID/comm) after SIGTERM, by which commands see that the daemon ends. */
#define DAEMON_STOPPING "tripod-stopping"

/* Called on the main thread. */
struct daemon_events {
	void (*on_reload)(void *data); /* SIGHUP. */
	void (*on_minute)(void *data); /* Every minute; NULL: not needed. */
	void (*on_wake)(void *data);   /* After daemon_wake; NULL: not needed. */
	void *data;
};
enum daemon_end { DAEMON_EXITS, DAEMON_RESTARTS };
/* Returns after SIGTERM, SIGINT or daemon_restart_request. The watchdog can supervise the calling thread. */
enum daemon_end daemon_wait(const struct daemon_events *events);
/* Delays a start or a stop, on the main thread. A signal ends the pause, and stays pending for daemon_wait. */
void daemon_pause(uint64_t ms);

/* For a daemon that has changed its configuration file. Any thread. */
void daemon_restart_request(void);
/*
 * Executes `tripod VERB` again, after the daemon has closed everything. The process id stays, so this works
 * with any service manager and without one. Returns NULL if a signal to stop has arrived meanwhile.
 */
struct err *daemon_restart(const char *verb, const struct daemon_options *options) MUST_CHECK;

/* Calls on_wake soon, once for several calls. Any thread, also before daemon_wait. */
void daemon_wake(void);

/* Stops a loop that has a thread, waits for its end and frees the loop. Not on that thread. */
void daemon_loop_end(struct loop *loop);

/* Reads the files of n contexts again (NULL entries are skipped) and logs errors. New connections
 * use the new certificates. Returns whether all succeeded. */
bool daemon_certificates_reload(struct tls *const *contexts, size_t n);

#endif
