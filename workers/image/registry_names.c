/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: asks the agent for addresses, and gives them to libcurl (CURLOPT_RESOLVE).
 *
 * The host of a URL, or its proxy, is looked up before the transfer. Only libcurl knows whether it
 * needs another name, for an exception from the proxy or a redirect that it follows. It tries those
 * in the jail, and the agent is asked if that fails.
 */
#include "workers/image/registry_names.h"

#include <fnmatch.h>
#include <stdio.h>
#include <strings.h>

#include "workers/image/jobs.h"
#include "base/ip.h"

#define NAMES_MAX 32

struct place {
	const char *host, *port; /* host "": the URL is invalid. */
};

enum lookup { LOOKUP_NEEDLESS, LOOKUP_ADDED, LOOKUP_FAILED };

static bool is_https(const char *url)
{
	return strncasecmp(url, "https:", 6) == 0;
}

static const char *read_variable(const char *name)
{
	const char *value = getenv(name);

	return value != NULL && value[0] != '\0' ? value : NULL;
}

/* In the order of libcurl. NULL = none. */
static const char *find_proxy(const struct registry_names *n, const char *url)
{
	const char *proxy = n->proxy;

	if (proxy == NULL && is_https(url))
		proxy = read_variable("https_proxy") ?: read_variable("HTTPS_PROXY");
	else if (proxy == NULL)
		proxy = read_variable("http_proxy");
	return proxy ?: read_variable("all_proxy") ?: read_variable("ALL_PROXY");
}

/* plain_port: the default unless the scheme is https. */
static struct place parse_place(const struct curl_library *lib, struct arena *a, const char *url,
				const char *plain_port)
{
	const unsigned flags = CURLU_GUESS_SCHEME | CURLU_NON_SUPPORT_SCHEME;
	char *host = NULL, *port = NULL;
	CURLU *parsed = lib->curl_url();
	struct place p;

	if (lib->curl_url_set(parsed, CURLUPART_URL, url, flags) == CURLUE_OK) {
		lib->curl_url_get(parsed, CURLUPART_HOST, &host, 0);
		lib->curl_url_get(parsed, CURLUPART_PORT, &port, 0);
	}
	p.host = arena_strdup(a, host ?: "");
	p.port = arena_strdup(a, port ?: is_https(url) ? "443" : plain_port);
	lib->curl_free(host);
	lib->curl_free(port);
	lib->curl_url_cleanup(parsed);
	return p;
}

/* It knows localhost without a lookup, and encodes international names. */
static bool is_left_to_libcurl(const char *host)
{
	struct ip ip;

	return !job_resolve_accepts(host) || ip_parse(BYTES_STR(host), &ip) ||
	       fnmatch("?(*.)localhost?(.)", host, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

static bool is_listed(const struct curl_slist *list, const char *prefix)
{
	while (list != NULL && strncmp(list->data, prefix, strlen(prefix)) != 0)
		list = list->next;
	return list != NULL;
}

static enum lookup look_up(struct registry_names *n, struct place p)
{
	scoped_arena a = { 0 };
	const char *key = arena_printf(&a, "%s:%s:", p.host, p.port), *addresses;
	scoped_err struct err *e = NULL;

	if (is_left_to_libcurl(p.host) || is_listed(n->found, key))
		return LOOKUP_NEEDLESS;
	if (is_listed(n->missing, key) || n->count == NAMES_MAX)
		return LOOKUP_FAILED;
	n->count++;
	e = channel_send(n->channel, CHANNEL_REQUEST, BYTES_STR(p.host));
	if (e == NULL)
		e = channel_expect(n->channel, CHANNEL_DONE);
	if (e != NULL || n->channel->body.len == 0) {
		n->missing = n->lib->curl_slist_append(n->missing, key);
		return LOOKUP_FAILED;
	}
	addresses = arena_text(&a, buf_bytes(&n->channel->body));
	n->found = n->lib->curl_slist_append(n->found, arena_printf(&a, "%s%s", key, addresses));
	return LOOKUP_ADDED;
}

static CURLcode run_transfer(struct registry_names *n, CURL *curl, const char *url,
			     char message[CURL_ERROR_SIZE])
{
	scoped_arena a = { 0 };
	const struct place origin = parse_place(n->lib, &a, url, "80");
	const char *proxy = find_proxy(n, url);
	CURLcode code;

	if (proxy != NULL) {
		look_up(n, parse_place(n->lib, &a, proxy, "1080"));
	} else if (look_up(n, origin) == LOOKUP_FAILED) {
		snprintf(message, CURL_ERROR_SIZE, "Could not resolve host: %s", origin.host);
		return CURLE_COULDNT_RESOLVE_HOST;
	}
	do {
		n->lib->curl_easy_setopt(curl, CURLOPT_RESOLVE, n->found);
		code = n->lib->curl_easy_perform(curl);
		n->lib->curl_easy_getinfo(curl, CURLINFO_EFFECTIVE_URL, &url);
	} while (code == CURLE_COULDNT_RESOLVE_HOST &&
		 look_up(n, parse_place(n->lib, &a, url, "80")) == LOOKUP_ADDED);
	n->lib->curl_easy_setopt(curl, CURLOPT_RESOLVE, NULL);
	return code;
}

CURLcode registry_names_perform(struct registry_names *n, CURL *curl, const char *url,
				char message[CURL_ERROR_SIZE])
{
	const CURLcode code = run_transfer(n, curl, url, message);

	if (code != CURLE_OK || n->count > NAMES_MAX / 2) {
		n->lib->curl_slist_free_all(n->found);
		n->lib->curl_slist_free_all(n->missing);
		n->found = n->missing = NULL;
		n->count = 0;
	}
	return code;
}
