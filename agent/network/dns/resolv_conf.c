/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: a pod's resolv.conf and hosts file, from its dnsPolicy, dnsConfig and hostAliases.
 *
 * Nameservers, search paths and options are collected first from the policy, then from dnsConfig,
 * without duplicates, and then reduced to the limits of the API. Cannot fail: unknown content of a
 * file is ignored.
 */
#include "agent/network/dns/resolv_conf.h"

#include "api/machinery/metadata.h"

/* Limits of pkg/apis/core/validation. */
#define NAMESERVERS_MAX  3
#define SEARCH_PATHS_MAX 32
#define SEARCH_CHARS_MAX 2048
#define LIST_MAX         64

struct words {
	struct bytes items[LIST_MAX];
	size_t count;
	bool cut;
};

struct settings {
	struct words servers, searches, options;
};

static void words_add(struct words *w, struct bytes word)
{
	if (word.len == 0)
		return;
	for (size_t i = 0; i < w->count; i++)
		if (bytes_eq(w->items[i], word))
			return;
	if (w->count == LIST_MAX) {
		w->cut = true;
		return;
	}
	w->items[w->count++] = word;
}

/* "ndots:2" and "ndots:5" are the same option. */
static struct bytes option_name(struct bytes option)
{
	const uint8_t *colon = memchr(option.data, ':', option.len);

	return colon == NULL ? option : BYTES(option.data, (size_t)(colon - option.data));
}

/* Later values override earlier ones (kubelet's mergeDNSOptions). */
static void options_put(struct words *w, struct bytes option)
{
	for (size_t i = 0; i < w->count; i++) {
		if (bytes_eq(option_name(w->items[i]), option_name(option))) {
			w->items[i] = option;
			return;
		}
	}
	words_add(w, option);
}

static bool is_blank(uint8_t c)
{
	return c == ' ' || c == '\t' || c == '\r';
}

/* Removes the next line from `text`. */
static bool next_line(struct bytes *text, struct bytes *ret)
{
	const uint8_t *end;

	if (text->len == 0)
		return false;
	end = memchr(text->data, '\n', text->len);
	ret->data = text->data;
	ret->len = end == NULL ? text->len : (size_t)(end - text->data);
	text->data += ret->len;
	text->len -= ret->len;
	if (end != NULL) {
		text->data++;
		text->len--;
	}
	return true;
}

static bool next_word(struct bytes *line, struct bytes *ret)
{
	while (line->len > 0 && is_blank(line->data[0])) {
		line->data++;
		line->len--;
	}
	if (line->len == 0 || line->data[0] == '#' || line->data[0] == ';')
		return false;
	ret->data = line->data;
	ret->len = 0;
	while (line->len > 0 && !is_blank(line->data[0])) {
		line->data++;
		line->len--;
		ret->len++;
	}
	return true;
}

/* As in kubelet, "." is dropped. systemd-resolved writes it, and musl 1.2.3 then finds no full name. */
static struct bytes trim_final_dot(struct bytes domain)
{
	return BYTES(domain.data, domain.len - (domain.data[domain.len - 1] == '.'));
}

/* resolv.conf(5): the last search line applies, and all lines of options. */
static void read_file(struct bytes text, struct settings *s)
{
	struct bytes line, key, word;

	while (next_line(&text, &line)) {
		if (!next_word(&line, &key))
			continue;
		if (bytes_eq_str(key, "nameserver")) {
			if (next_word(&line, &word))
				words_add(&s->servers, word);
		} else if (bytes_eq_str(key, "search") || bytes_eq_str(key, "domain")) {
			s->searches.count = 0;
			while (next_word(&line, &word))
				words_add(&s->searches, trim_final_dot(word));
		} else if (bytes_eq_str(key, "options")) {
			while (next_word(&line, &word))
				options_put(&s->options, word);
		}
	}
}

size_t resolv_conf_nameservers(struct arena *a, struct bytes file, const char **ret, size_t max)
{
	struct settings s = { 0 };
	size_t n = 0;

	read_file(file, &s);
	for (; n < s.servers.count && n < max; n++)
		ret[n] = arena_text(a, s.servers.items[n]);
	return n;
}

bool resolv_conf_is_stub(struct bytes file)
{
	struct settings s = { 0 };

	read_file(file, &s);
	for (size_t i = 0; i < s.servers.count; i++) {
		/* systemd-resolved also listens on 127.0.0.54, which does not resolve local names
		 * (systemd-resolved.service(8)). */
		if (!bytes_eq_str(s.servers.items[i], "127.0.0.53") &&
		    !bytes_eq_str(s.servers.items[i], "127.0.0.54"))
			return false;
	}
	return s.servers.count > 0;
}

char *resolv_conf_line(struct arena *a, struct bytes file, const char *key)
{
	struct settings s = { 0 };
	const struct words *w = strcmp(key, "search") == 0 ? &s.searches : &s.servers;
	char *line = arena_strdup(a, "");

	read_file(file, &s);
	for (size_t i = 0; i < w->count; i++)
		line = arena_printf(a, "%s%s%.*s", line, i > 0 ? " " : "", BYTES_ARGS(w->items[i]));
	return line;
}

/* ClusterFirst: search paths of the cluster precede those of the node. */
static void cluster_first(const struct value *pod, const struct resolv_conf_input *in,
			  struct arena *a, struct settings *s)
{
	struct settings host = { 0 };
	const char *ns = metadata_namespace(a, pod);

	read_file(in->host, &host);
	words_add(&s->servers, BYTES_STR(in->cluster_dns));
	words_add(&s->searches, BYTES_STR(arena_printf(a, "%s.svc.%s", ns, in->cluster_domain)));
	words_add(&s->searches, BYTES_STR(arena_printf(a, "svc.%s", in->cluster_domain)));
	words_add(&s->searches, BYTES_STR(in->cluster_domain));
	for (size_t i = 0; i < host.searches.count; i++)
		words_add(&s->searches, host.searches.items[i]);
	options_put(&s->options, BYTES_STR("ndots:5"));
}

static void add_config(const struct value *config, struct arena *a, struct settings *s)
{
	const struct value *list = value_get(config, "nameservers");

	for (size_t i = 0; i < value_count(list); i++)
		words_add(&s->servers, value_bytes(value_at(list, i)));
	list = value_get(config, "searches");
	VALUE_FOR(item, list)
		words_add(&s->searches, value_bytes(item));
	list = value_get(config, "options");
	VALUE_FOR(option, list) {
		const struct value *value = value_get(option, "value");
		const char *name = value_get_cstr(a, option, "name");

		if (value_bytes(value).len == 0)
			options_put(&s->options, BYTES_STR(name));
		else
			options_put(&s->options, BYTES_STR(arena_printf(a, "%s:%s", name,
									value_cstr(a, value))));
	}
}

static void apply_limits(struct settings *s, struct resolv_conf_notes *notes)
{
	size_t chars = 0;

	if (s->servers.count > NAMESERVERS_MAX) {
		s->servers.count = NAMESERVERS_MAX;
		notes->servers_cut = true;
	}
	if (s->searches.count > SEARCH_PATHS_MAX) {
		s->searches.count = SEARCH_PATHS_MAX;
		notes->searches_cut = true;
	}
	for (size_t i = 0; i < s->searches.count; i++) {
		chars += s->searches.items[i].len + (i > 0);
		if (chars > SEARCH_CHARS_MAX) {
			s->searches.count = i;
			notes->searches_cut = true;
		}
	}
	notes->servers_cut |= s->servers.cut;
	notes->searches_cut |= s->searches.cut;
}

static void write_words(struct buf *out, const char *key, const struct words *w)
{
	if (w->count == 0)
		return;
	buf_add_str(out, key);
	for (size_t i = 0; i < w->count; i++) {
		buf_add_byte(out, ' ');
		buf_add(out, w->items[i].data, w->items[i].len);
	}
	buf_add_byte(out, '\n');
}

void resolv_conf_for_pod(const struct value *pod, const struct resolv_conf_input *in,
			 struct buf *out, struct resolv_conf_notes *ret_notes)
{
	const struct value *spec = value_get(pod, "spec"), *policy = value_get(spec, "dnsPolicy");
	struct resolv_conf_notes notes = { 0 };
	struct settings s = { 0 };
	scoped_arena a = { 0 };
	bool cluster;

	/* With hostNetwork, ClusterFirst means Default: the cluster's DNS may itself depend on such
	 * pods. */
	cluster = value_is(policy, "ClusterFirstWithHostNet") ||
		  (!value_is(policy, "Default") && !value_is(policy, "None") &&
		   !value_true(value_get(spec, "hostNetwork")));
	if (cluster && (in->cluster_dns == NULL || in->cluster_dns[0] == '\0')) {
		notes.missing_cluster_dns = true;
		cluster = false;
	}
	if (cluster)
		cluster_first(pod, in, &a, &s);
	else if (!value_is(policy, "None"))
		read_file(in->host, &s);
	add_config(value_get(spec, "dnsConfig"), &a, &s);
	apply_limits(&s, &notes);
	write_words(out, "search", &s.searches);
	for (size_t i = 0; i < s.servers.count; i++) {
		buf_add_str(out, "nameserver ");
		buf_add(out, s.servers.items[i].data, s.servers.items[i].len);
		buf_add_byte(out, '\n');
	}
	write_words(out, "options", &s.options);
	if (ret_notes != NULL)
		*ret_notes = notes;
}

static void add_aliases(const struct value *pod, struct buf *out)
{
	const struct value *list = value_path(pod, "spec.hostAliases");

	if (value_count(list) == 0)
		return;
	buf_add_str(out, "\n# Entries added by HostAliases.\n");
	VALUE_FOR(alias, list) {
		const struct value *names = value_get(alias, "hostnames");
		struct bytes ip = value_get_bytes(alias, "ip");

		buf_add(out, ip.data, ip.len);
		if (value_count(names) == 0)
			buf_add_byte(out, '\t');
		for (size_t j = 0; j < value_count(names); j++) {
			struct bytes name = value_bytes(value_at(names, j));

			buf_add_byte(out, '\t');
			buf_add(out, name.data, name.len);
		}
		buf_add_byte(out, '\n');
	}
}

void hosts_for_pod(const struct value *pod, const char *const *ips, size_t ip_count,
		   const char *hostname, const char *domain, struct bytes host, struct buf *out)
{
	if (value_true(value_path(pod, "spec.hostNetwork"))) {
		buf_add_str(out, "# Kubernetes-managed hosts file (host network).\n");
		buf_add(out, host.data, host.len);
		add_aliases(pod, out);
		return;
	}
	buf_add_str(out, "# Kubernetes-managed hosts file.\n"
			 "127.0.0.1\tlocalhost\n"
			 "::1\tlocalhost ip6-localhost ip6-loopback\n"
			 "fe00::0\tip6-localnet\n"
			 "fe00::0\tip6-mcastprefix\n"
			 "fe00::1\tip6-allnodes\n"
			 "fe00::2\tip6-allrouters\n");
	for (size_t i = 0; i < ip_count; i++) {
		if (domain != NULL && domain[0] != '\0')
			buf_printf(out, "%s\t%s.%s\t%s\n", ips[i], hostname, domain, hostname);
		else
			buf_printf(out, "%s\t%s\n", ips[i], hostname);
	}
	add_aliases(pod, out);
}
