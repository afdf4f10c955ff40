/* SPDX-License-Identifier: Apache-2.0 */
/* step: see san_disk.h. The commands and their order are kubelet's (pkg/volume/iscsi), except that
 * records of other targets are kept. */
#include "agent/storage/san/san_disk.h"

#include "api/machinery/codec/json.h"

#define PORT     "3260"
#define CHAP_MAX 255 /* Of open-iscsi. */

/* ---- reading ---- */

/* Parts of paths and records. The API accepts more. */
static bool is_name(const char *text)
{
	return text[0] != '\0' && text[0] != '-' && strpbrk(text, "/ \t\r\n") == NULL;
}

static bool is_printable(struct bytes text)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] < ' ')
			return false;
	return true;
}

static struct err *read_names(struct arena *a, const struct value *list, const char *what,
			      const char ***ret, size_t *ret_count)
{
	*ret_count = value_count(list);
	*ret = arena_alloc(a, (*ret_count + 1) * sizeof(**ret));
	for (size_t i = 0; i < *ret_count; i++) {
		(*ret)[i] = value_cstr(a, value_at(list, i));
		if (!is_name((*ret)[i]))
			return err_new(ERR_INVALID, "%s \"%s\" is not valid", what, (*ret)[i]);
	}
	return NULL;
}

/* With the port; an IPv6 address in brackets. */
static const char *complete_portal(struct arena *a, const char *portal)
{
	const char *colon = strchr(portal, ':');

	if (portal[0] == '[')
		return strstr(portal, "]:") != NULL ? portal : arena_printf(a, "%s:" PORT, portal);
	if (colon == NULL)
		return arena_printf(a, "%s:" PORT, portal);
	return strchr(colon + 1, ':') == NULL ? portal : arena_printf(a, "[%s]:" PORT, portal);
}

static struct err *add_portal(struct arena *a, struct san_disk *d, const struct value *value)
{
	const char *portal = value_cstr(a, value);

	if (!is_name(portal))
		return err_new(ERR_INVALID, "target portal \"%s\" is not valid", portal);
	portal = complete_portal(a, portal);
	for (size_t i = 0; i < d->portal_count; i++)
		if (strcmp(d->portals[i], portal) == 0)
			return NULL;
	d->portals[d->portal_count++] = portal;
	return NULL;
}

static struct err *read_iscsi(struct arena *a, const struct value *source, struct san_disk *d)
{
	const struct value *more = value_get(source, "portals");

	if (value_count(more) > SAN_PORTALS_MAX)
		return err_new(ERR_INVALID, "more than %d portals", SAN_PORTALS_MAX);
	d->portals = arena_alloc(a, (SAN_PORTALS_MAX + 1) * sizeof(*d->portals));
	TRY(add_portal(a, d, value_get(source, "targetPortal")));
	VALUE_FOR(item, more)
		TRY(add_portal(a, d, item));
	d->target = value_get_cstr(a, source, "iqn");
	d->interface = value_get_cstr(a, source, "iscsiInterface");
	if (d->interface[0] == '\0')
		d->interface = "default";
	d->initiator = value_get_cstr(a, source, "initiatorName");
	d->discovery_chap = value_true(value_get(source, "chapAuthDiscovery"));
	d->session_chap = value_true(value_get(source, "chapAuthSession"));
	if (!is_name(d->target) || !is_name(d->interface) ||
	    (d->initiator[0] != '\0' && !is_name(d->initiator)))
		return err_new(ERR_INVALID,
			       "the names of the target, interface or initiator are not valid");
	return NULL;
}

struct err *san_disk_read(struct arena *a, const char *volume, const struct value *source,
			  bool is_fc, struct san_disk *ret)
{
	struct san_disk d = { .volume = arena_strdup(a, volume),
			      .attachment = "",
			      .is_fc = is_fc,
			      .lun = value_integer(value_get(source, "lun")),
			      .target = "",
			      .interface = "",
			      .initiator = "" };

	if (is_fc) {
		TRY(read_names(a, value_get(source, "targetWWNs"), "target WWN", &d.wwns,
			       &d.wwn_count));
		TRY(read_names(a, value_get(source, "wwids"), "WWID", &d.wwids, &d.wwid_count));
	} else {
		TRY(read_iscsi(a, source, &d));
	}
	*ret = d;
	return NULL;
}

bool san_disk_needs_secret(const struct san_disk *d)
{
	return d->discovery_chap || d->session_chap;
}

static bool names_eq(const char *const *a, size_t a_count, const char *const *b, size_t b_count)
{
	if (a_count != b_count)
		return false;
	for (size_t i = 0; i < a_count; i++)
		if (strcmp(a[i], b[i]) != 0)
			return false;
	return true;
}

bool san_disk_eq(const struct san_disk *a, const struct san_disk *b)
{
	if (a->is_fc != b->is_fc || a->lun != b->lun)
		return false;
	if (!a->is_fc)
		return strcmp(a->target, b->target) == 0;
	return names_eq(a->wwns, a->wwn_count, b->wwns, b->wwn_count) &&
	       names_eq(a->wwids, a->wwid_count, b->wwids, b->wwid_count);
}

/* ---- the record ---- */

static void add_names(struct arena *a, struct value *object, const char *key,
		      const char *const *names, size_t count)
{
	struct value *list = value_need_list(a, object, key);

	for (size_t i = 0; i < count; i++)
		value_append(a, list, value_str(names[i]));
}

/*
 * The members are those of the API, so that san_disk_read reads them again. [fields: unchecked]
 */
void san_record_write(struct buf *out, const struct san_disk *d)
{
	struct value object = value_object(), *source;
	scoped_arena a = { 0 };

	value_set_str(&a, &object, "volume", d->volume);
	value_set_str(&a, &object, "attachment", d->attachment);
	source = value_need_object(&a, &object, d->is_fc ? "fc" : "iscsi");
	value_set(&a, source, "lun", value_int(d->lun));
	if (d->is_fc) {
		add_names(&a, source, "targetWWNs", d->wwns, d->wwn_count);
		add_names(&a, source, "wwids", d->wwids, d->wwid_count);
	} else {
		value_set_str(&a, source, "targetPortal", d->portals[0]);
		add_names(&a, source, "portals", d->portals, d->portal_count);
		value_set_str(&a, source, "iqn", d->target);
		value_set_str(&a, source, "iscsiInterface", d->interface);
		value_set_str(&a, source, "initiatorName", d->initiator);
	}
	json_write(out, &object);
}

/* [fields: unchecked] */
struct err *san_record_read(struct arena *a, struct bytes json, struct san_disk *ret)
{
	struct value object;
	const struct value *fc;

	TRY(json_parse(a, json, &object));
	json_numbers(&object);
	fc = value_get(&object, "fc");
	TRY(san_disk_read(a, value_get_cstr(a, &object, "volume"),
			  fc != NULL ? fc : value_get(&object, "iscsi"), fc != NULL, ret));
	ret->attachment = value_get_cstr(a, &object, "attachment");
	return NULL;
}

/* ---- commands ---- */

static const char *const *copy_args(struct arena *a, const char *const *args)
{
	size_t count = 0;

	while (args[count] != NULL)
		count++;
	return arena_dup(a, args, (count + 1) * sizeof(*args));
}

#define ARGS(a, ...) copy_args((a), (const char *const[]){ "iscsiadm", __VA_ARGS__, NULL })

static void add_command(struct san_plan *p, struct san_command command)
{
	ASSERT(p->count < SAN_COMMANDS_MAX);
	p->items[p->count++] = command;
}

const char *san_interface_name(struct arena *a, const struct san_disk *d)
{
	return d->initiator[0] == '\0' ? d->interface : arena_printf(a, "%s:%s", d->portals[0], d->volume);
}

/* Reads "iface.mtu = 1500". False: another line, or one without a value. */
static bool read_setting(struct arena *a, struct bytes line, const char **ret_name,
			 const char **ret_value)
{
	char *text = arena_text(a, line), *equal = strstr(text, " = ");

	if (strncmp(text, "iface.", strlen("iface.")) != 0 || equal == NULL)
		return false;
	*equal = '\0';
	*ret_name = text;
	*ret_value = equal + strlen(" = ");
	return strcmp(*ret_value, "<empty>") != 0 && (*ret_value)[0] != '\0';
}

void san_plan_interface(struct arena *a, const struct san_disk *d, struct bytes shown,
			struct san_plan *ret)
{
	const char *name = san_interface_name(a, d), *key = "", *value = "";
	const char *const *undo = ARGS(a, "-m", "iface", "-I", name, "-o", "delete");

	*ret = (struct san_plan){ 0 };
	/* It may be left from an earlier attempt. */
	add_command(ret, (struct san_command){
				 .args = ARGS(a, "-m", "iface", "-I", name, "-o", "new") });
	while (shown.len > 0 && ret->count < SAN_COMMANDS_MAX - 1) {
		const uint8_t *end = memchr(shown.data, '\n', shown.len);
		size_t len = end == NULL ? shown.len : (size_t)(end - shown.data);

		if (read_setting(a, BYTES(shown.data, len), &key, &value) &&
		    strcmp(key, "iface.iscsi_ifacename") != 0 &&
		    strcmp(key, "iface.initiatorname") != 0)
			add_command(ret, (struct san_command){
						 .args = ARGS(a, "-m", "iface", "-I", name, "-o",
							      "update", "-n", key, "-v", value),
						 .undo = undo,
						 .failure = "cannot copy the iSCSI interface" });
		len += end != NULL;
		shown = BYTES(shown.data + len, shown.len - len);
	}
	add_command(ret, (struct san_command){ .args = ARGS(a, "-m", "iface", "-I", name, "-o",
							    "update", "-n", "iface.initiatorname",
							    "-v", d->initiator),
					       .undo = undo,
					       .failure = "cannot set the initiator's name" });
}

/* Keys of the Secret are names of open-iscsi's settings. */
static struct err *add_chap(struct arena *a, struct san_plan *p, struct san_chap chap,
			    const char *prefix, const struct value *secret)
{
	static const char *const keys[] = { "username", "password", "username_in", "password_in" };

	chap.settings[0].name = arena_printf(a, "%s.authmethod", prefix);
	chap.settings[0].value = "CHAP";
	for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
		const char *name = arena_printf(a, "%s.%s", prefix, keys[i]);
		/* open-iscsi ignores blanks around a value. */
		struct bytes value = bytes_trim(value_get_bytes(secret, name), " \t\r\n");

		if (value.len > CHAP_MAX || !is_printable(value))
			return err_new(ERR_INVALID,
				       "%s in the Secret is longer than %d bytes or has a control "
				       "character",
				       name, CHAP_MAX);
		chap.settings[i + 1].name = name;
		chap.settings[i + 1].value = arena_text(a, value);
	}
	add_command(p, (struct san_command){ .chap = arena_dup(a, &chap, sizeof(chap)),
					     .failure = "cannot set the CHAP credentials" });
	return NULL;
}

static bool is_replaced(struct bytes line, const struct san_chap *chap)
{
	for (size_t i = 0; i < ARRAY_SIZE(chap->settings); i++) {
		size_t len = strlen(chap->settings[i].name);

		if (line.len > len && memcmp(line.data, chap->settings[i].name, len) == 0 &&
		    (line.data[len] == ' ' || line.data[len] == '='))
			return true;
	}
	return false;
}

void san_chap_write(struct buf *out, struct bytes record, const struct san_chap *chap)
{
	while (record.len > 0) {
		const uint8_t *end = memchr(record.data, '\n', record.len);
		size_t len = end == NULL ? record.len : (size_t)(end - record.data) + 1;

		if (!is_replaced(BYTES(record.data, len), chap))
			buf_add(out, record.data, len);
		record = BYTES(record.data + len, record.len - len);
	}
	if (out->len > 0 && out->data[out->len - 1] != '\n')
		buf_add_byte(out, '\n');
	for (size_t i = 0; i < ARRAY_SIZE(chap->settings); i++)
		if (chap->settings[i].value[0] != '\0')
			buf_printf(out, "%s = %s\n", chap->settings[i].name,
				   chap->settings[i].value);
}

/* "[2001:db8::1]:3260" is "2001:db8::1,3260" in names of records. */
static const char *name_portal(struct arena *a, const char *portal)
{
	const char *colon = strrchr(portal, ':');
	bool has_brackets = portal[0] == '[';

	return arena_printf(a, "%.*s,%s", (int)(colon - portal) - 2 * has_brackets,
			    portal + has_brackets, colon + 1);
}

struct err *san_plan_login(struct arena *a, const struct san_disk *d, const char *portal,
			   const struct value *secret, struct san_plan *ret)
{
	const char *interface = san_interface_name(a, d);
	struct san_chap discovery = { .directory = "send_targets",
				      .portal = name_portal(a, portal),
				      .record = "st_config" };
	struct san_chap session = { .directory = arena_printf(a, "nodes/%s", d->target),
				    .portal = discovery.portal,
				    .record = interface };

#define DISCOVERY "-m", "discoverydb", "-t", "sendtargets", "-p", portal, "-I", interface
#define NODE      "-m", "node", "-p", portal, "-T", d->target, "-I", interface
	*ret = (struct san_plan){ 0 };
	if (d->discovery_chap) {
		add_command(ret, (struct san_command){ .args = ARGS(a, DISCOVERY, "-o", "new") });
		TRY(add_chap(a, ret, discovery, "discovery.sendtargets.auth", secret));
	}
	/* "new" only adds what is missing. By default, iscsiadm resets the records of all targets of the
	 * portal, among them node.startup and passwords of targets that others use. */
	add_command(ret,
		    (struct san_command){
			    .args = ARGS(a, DISCOVERY, "-o", "new", "--discover"),
			    .undo = d->discovery_chap ? ARGS(a, DISCOVERY, "-o", "delete") : NULL,
			    .failure = "cannot discover the targets" });
	if (d->session_chap)
		TRY(add_chap(a, ret, session, "node.session.auth", secret));
	/* Only this disk's LUN is wanted. Old versions do not know the setting. */
	add_command(ret, (struct san_command){ .args = ARGS(a, NODE, "-o", "update", "-n",
							    "node.session.scan", "-v", "manual") });
	add_command(ret, (struct san_command){ .args = ARGS(a, NODE, "--login"),
					       .undo = ARGS(a, NODE, "-o", "delete"),
					       .failure = "cannot log in" });
	/* Otherwise a reboot waits for the target. */
	add_command(ret, (struct san_command){ .args = ARGS(a, NODE, "-o", "update", "-n",
							    "node.startup", "-v", "manual") });
#undef DISCOVERY
#undef NODE
	return NULL;
}

void san_plan_logout(struct arena *a, const struct san_disk *d, const bool *has_session,
		     struct san_plan *ret)
{
	*ret = (struct san_plan){ 0 };
	/* Without an interface, since another disk of the target may have begun the session. */
	for (size_t i = 0; i < d->portal_count; i++) {
		if (!has_session[i])
			continue;
		add_command(ret,
			    (struct san_command){ .args = ARGS(a, "-m", "node", "-p", d->portals[i],
							       "-T", d->target, "--logout"),
						  .failure = "cannot log out" });
		add_command(ret,
			    (struct san_command){ .args = ARGS(a, "-m", "node", "-p", d->portals[i],
							       "-T", d->target, "-o", "delete") });
	}
	if (d->initiator[0] != '\0')
		add_command(ret, (struct san_command){ .args = ARGS(a, "-m", "iface", "-I",
								    san_interface_name(a, d), "-o",
								    "delete") });
}
