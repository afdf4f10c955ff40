/* SPDX-License-Identifier: Apache-2.0 */
/* io: carries out the agent's calls to a registry, with a thread and a connection for each lane. */
#include <pthread.h>
#include <unistd.h>

#include "base/os/jail.h"
#include "workers/image/jobs.h"
#include "workers/image/registry_http.h"
#include "workers/image/registry_names.h"
#include "base/os/file.h"
#include "base/release.h"

#define PEM_BYTES_MAX ((size_t)16 << 20)

struct lane {
	struct channel channel;
	struct registry_http *http;
	struct registry_names names;
};

/* Static, since the threads run until the process ends. */
static struct arena setup_arena;
static struct registry_setup setup;
static struct lane lanes[IMAGE_LANES];
static const struct curl_library *lib;
static const char *private_cas; /* The system's CAs, if their file is unreadable in the jail. */

/* In the jail the file may be unreadable. If it is already, libcurl says so when it needs it. */
static void load_pem(struct registry_pem *pem)
{
	const char *text =
		pem->file != NULL ? file_read_text(&setup_arena, pem->file, PEM_BYTES_MAX) : "";

	if (text[0] != '\0')
		*pem = (struct registry_pem){ .text = text };
}

static const char *find_system_cas(void)
{
	const char *file = release_ca_file();

	if (file == NULL) {
		CURL *curl = lib->curl_easy_init();

		lib->curl_easy_getinfo(curl, CURLINFO_CAINFO, &file); /* A constant. */
		lib->curl_easy_cleanup(curl);
	}
	return file;
}

static struct err *enter_jail(void)
{
	const char *file = find_system_cas();
	struct registry_pem cas = { .file = file };

	load_pem(&cas);
	load_pem(&setup.endpoint.tls.ca);
	load_pem(&setup.endpoint.tls.cert);
	load_pem(&setup.endpoint.tls.key);
	TRY(jail_enter(JAIL_NETWORK));
	if (file != NULL && access(file, R_OK) != 0)
		private_cas = cas.text;
	return NULL;
}

static CURLcode perform_transfer(void *names, CURL *curl, const char *url,
				 char message[CURL_ERROR_SIZE])
{
	const struct registry_pem *own = &setup.endpoint.tls.ca;

	if (private_cas != NULL) {
		struct curl_blob cas = { (void *)private_cas, strlen(private_cas),
					 CURL_BLOB_NOCOPY };

		lib->curl_easy_setopt(curl, CURLOPT_PROXY_CAINFO_BLOB, &cas);
		if (own->file == NULL && own->text == NULL)
			lib->curl_easy_setopt(curl, CURLOPT_CAINFO_BLOB, &cas);
	}
	return registry_names_perform(names, curl, url, message);
}

static struct err *open_lane(struct lane *l, int fd)
{
	const struct registry_performer performer = { perform_transfer, &l->names };

	l->channel.fd = fd;
	l->names = (struct registry_names){ lib, &l->channel, setup.proxy.url };
	TRY(registry_http_new(&setup, &l->channel, &l->http));
	registry_http_set_performer(l->http, performer);
	return NULL;
}

static struct err *answer_call(struct lane *l)
{
	scoped_arena a = { 0 };
	scoped_buf answer = { 0 };
	struct fields f = { .a = &a, .in = buf_bytes(&l->channel.body) };
	struct registry_call call = { 0 };
	struct registry_outcome outcome;

	message_call(&f, &call);
	TRY(fields_end(&f));
	outcome = registry_http_call(l->http, &call);
	message_outcome(&(struct fields){ .out = &answer }, &outcome, setup.pod_auths.count);
	err_free(outcome.error);
	return channel_send(&l->channel, CHANNEL_DONE, buf_bytes(&answer));
}

static void *serve_lane(void *data)
{
	struct lane *l = data;
	scoped_err struct err *e = NULL;

	while (e == NULL)
		e = channel_expect(&l->channel, CHANNEL_REQUEST) ?: answer_call(l);
	close(l->channel.fd);
	return NULL;
}

static struct err *start_lanes(void)
{
	for (size_t i = 1; i < ARRAY_SIZE(lanes); i++) {
		pthread_t thread;
		int rc;

		registry_http_inherit(lanes[i].http, lanes[0].http);
		rc = pthread_create(&thread, NULL, serve_lane, &lanes[i]);
		if (rc != 0)
			return err_new(ERR_IO, "cannot start a thread: %s", strerror(rc));
	}
	return NULL;
}

struct err *job_registry(struct channel *c, struct buf *result)
{
	struct fields f = { .a = &setup_arena };

	TRY(channel_expect(c, CHANNEL_REQUEST));
	f.in = buf_bytes(&c->body);
	message_setup(&f, &setup);
	TRY(fields_end(&f));
	TRY(curl_library_load(&lib));
	for (int i = 0; i < IMAGE_LANES; i++)
		TRY(open_lane(&lanes[i], JOB_CHANNEL_FD + i));
	TRY(enter_jail());
	TRY(channel_send(c, CHANNEL_DONE, BYTES("", 0)));
	for (;;) {
		TRY(channel_receive(&lanes[0].channel));
		TRY(lanes[0].channel.type == CHANNEL_SPLIT ? start_lanes()
							   : answer_call(&lanes[0]));
	}
}
