/* SPDX-License-Identifier: Apache-2.0 */
/* step: each pattern is anchored, or has words with spaces, so no name matches it. [fields: unchecked] */
#include "health/nodes/machine_adapter.h"

#include <errno.h>

#include "base/cause/daemon_error.h"
#include "base/cause/match.h"
#include "base/crash/record.h"
#include "daemon/config/layers.h"

#define PART_NAME_MAX 40

static const struct cause_pattern ends[] = {
	{ "crashed: SIGBUS*", CAUSE(MappedFileUnreadable) },
	{ "crashed: *", CAUSE(DaemonCrashed) },
	{ "tripod-*.service: Failed with result 'oom-kill'.", CAUSE(DaemonOutOfMemory) },
	{ "tripod-*.service: * status=203/EXEC", CAUSE(UnitCannotExecute) },
	{ "tripod-*.service: * status=226/NAMESPACE", CAUSE(UnitCannotMount) },
	{ "* the controller memory", CAUSE(MemoryCgroupOff) },
	{ "* has the controller *", CAUSE(CgroupControllerMissing) },
	{ "* lacks the controller *", CAUSE(CgroupControllerMissing) },
	{ "* /sys/*: Read-only file system", CAUSE(KernelFilesReadOnly) },
	{ "* /proc/sys/*: Read-only file system", CAUSE(KernelFilesReadOnly) },
	{ "*the program * is not installed*", CAUSE(ProgramNotInstalled) },
	{ "*, and this version supports up to *", CAUSE(DataTooNew) },
	{ "*' belongs to another user", CAUSE(DataDirectoryUnsafe) },
	{ "*the clock of this machine is at *", CAUSE(OwnCertificateOutOfDate) },
	{ "*this machine has no address '*", CAUSE(MachineAddressLost) },
	{ "*no interface has the node's address *", CAUSE(MachineAddressLost) },
	{ "* is a copy of that of *, with its Raft id*", CAUSE(DuplicateRaftID) },
	{ "*. Do not delete the data directory: *", CAUSE(DataDamaged) },
	{ "* is damaged*", CAUSE(DataDamaged) },
	{ "*was removed from the cluster*", CAUSE(MachineRemoved) },
	{ "*: database or disk is full", CAUSE(DiskFull) },
	{ 0 },
};

static const struct cause_pattern calls[] = {
	{ "*failed calling webhook *", CAUSE(WebhookFailed) },
	{ "*admission webhook \"*", CAUSE(PolicyDenied) },
	{ "Node *\" is invalid: *", CAUSE(NodeInvalid) },
	{ "the examination *", CAUSE(ExaminationFailed) },
	{ "*certificate is refused: * mismatch", CAUSE(TLSNameMismatch) },
	{ "*certificate is refused: certificate has expired", CAUSE(TLSExpired) },
	{ "*certificate is refused: certificate is not yet valid", CAUSE(TLSNotYetValid) },
	{ "*certificate is refused: unable to *", CAUSE(TLSUnknownCA) },
	{ "*certificate is refused: self*", CAUSE(TLSUnknownCA) },
	{ "*certificate is refused: *", CAUSE(TLSCertificateInvalid) },
	{ "* alert unknown ca", CAUSE(TLSAlertUnknownCA) },
	{ "* alert certificate expired", CAUSE(TLSAlertExpired) },
	{ "* alert bad certificate", CAUSE(TLSAlertBadCertificate) },
	{ "*network is unreachable", CAUSE(NoRoute) },
	{ "*connection refused", CAUSE(ConnectionRefused) },
	{ "*connecting to * timed out", CAUSE(ConnectionUnanswered) },
	{ "*host is unreachable", CAUSE(ConnectionUnanswered) },
	{ 0 },
};

static const struct cause_pattern conditions[] = {
	{ "*cni plugin not initialized*", CAUSE(CNINotConfigured) },
	{ "Ingress: *Address already in use*", CAUSE(IngressPortTaken) },
	{ "*: Address already in use", CAUSE(DaemonPortTaken) },
	{ "* is not installed*", CAUSE(ProgramNotInstalled) },
	{ "*: Operation not supported", CAUSE(KernelModuleMissing) },
	{ "*: Protocol not supported", CAUSE(KernelModuleMissing) },
	{ "*Unknown device type*", CAUSE(KernelModuleMissing) },
	{ 0 },
};

static const struct cause *match_errno(const char *text)
{
	const char *colon = strrchr(text, ':');
	const char *tail = colon != NULL ? colon + strspn(colon, ": ") : text;

	for (int eno = 1; eno <= EHWPOISON; eno++)
		if (cause_of_daemon_errno(eno) != NULL &&
		    strcasecmp(tail, strerrordesc_np(eno)) == 0)
			return cause_of_daemon_errno(eno);
	return NULL;
}

const struct cause *cause_of_end(const struct value *name, const char *last_words)
{
	if (!value_empty(name))
		return cause_find(value_bytes(name));
	return cause_match(ends, last_words) ?: match_errno(last_words);
}

const struct cause *cause_of_call(const struct value *name, const char *error)
{
	return value_empty(name) ? cause_match(calls, error) : cause_find(value_bytes(name));
}

const struct cause *cause_of_node_condition(const struct value *name, const char *message)
{
	return value_empty(name) ? cause_match(conditions, message) : cause_find(value_bytes(name));
}

/* ---- texts with the same format in all releases ---- */

/* The text of an item may have "; " too, but then rarely a short head. */
static bool begins_part(const char *text)
{
	const size_t len = strcspn(text, ":;,'\"(");

	return len > 0 && len <= PART_NAME_MAX && strncmp(text + len, ": ", 2) == 0;
}

const char *node_setup_take_item(struct arena *a, const char **rest, const char **ret_part)
{
	const char *item = *rest, *end = strstr(item, "; ");

	while (end != NULL && !begins_part(end + 2))
		end = strstr(end + 2, "; ");
	*rest = end != NULL ? end + 2 : NULL;
	*ret_part = begins_part(item) ? arena_strndup(a, item, strcspn(item, ":")) : "";
	return end != NULL ? arena_strndup(a, item, (size_t)(end - item)) : item;
}

/* The note has the problems first, and then the keys that wait. */
const char *agent_note_read(const char *note, bool *ret_has_problems)
{
	const char *pending = strstr(note, CONFIG_PENDING_NOTE);

	*ret_has_problems = pending != note;
	return pending != NULL ? pending + strlen(CONFIG_PENDING_NOTE) : NULL;
}

const char *set_aside_read_name(struct arena *a, const char *text)
{
	const char *end = strstr(text, SET_ASIDE_MARK);

	return end != NULL ? arena_strndup(a, text, (size_t)(end - text)) : text;
}

static bool has_word(struct arena *a, const char *list, const char *word)
{
	return strstr(arena_printf(a, " %s ", list), arena_printf(a, " %s ", word)) != NULL;
}

bool firewall_warning_blocks(struct arena *a, const struct value *warning, const char *what)
{
	const char *blocked = strstr(value_get_cstr(a, warning, "text"), "blocks ");

	if (value_get(warning, "part") != NULL)
		return has_word(a, value_get_cstr(a, warning, "part"), what);
	if (blocked == NULL)
		return false;
	return strcmp(what, "udp") == 0 ? strstr(blocked, "/udp") != NULL
					: has_word(a, blocked, what);
}
