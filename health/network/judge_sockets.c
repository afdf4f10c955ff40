/* SPDX-License-Identifier: Apache-2.0 */
/* step: explains a closed port by the sockets that the pod's node has seen. [fields: unchecked] */
#include "base/ip.h"
#include "health/judge.h"

const struct value *judge_sockets(const struct judge *j, const struct value *pod)
{
	const struct value *sockets =
		value_get(value_get_key(&j->running, metadata_uid_bytes(pod)), "sockets");

	/* A sandbox such as gVisor has its own network stack. */
	if (sockets == NULL || sockets->type != VALUE_LIST ||
	    value_path(pod, "spec.runtimeClassName") != NULL)
		return NULL;
	return sockets;
}

static bool is_on_loopback(const struct value *socket)
{
	struct ip ip;

	return ip_parse(value_get_bytes(socket, "address"), &ip) && ip_is_loopback(&ip);
}

bool judge_listens(const struct value *sockets, const char *protocol, long long port)
{
	VALUE_FOR(s, sockets)
		if (value_is(value_get(s, "kind"), protocol) && judge_number(s, "port") == port &&
		    !is_on_loopback(s))
			return true;
	return false;
}

struct explanation judge_explain_deaf(const struct judge *j, const struct value *pod,
				      const char *protocol, long long port)
{
	const char *other = strcmp(protocol, "TCP") == 0 ? "UDP" : "TCP";
	const struct value *sockets = judge_sockets(j, pod);
	struct value ports = value_list();

	if (judge_listens(sockets, protocol, port))
		return UNEXPLAINED;
	VALUE_FOR(s, sockets) {
		const char *number = arena_printf(j->a, "%lld", judge_number(s, "port"));

		if (!value_is(value_get(s, "kind"), protocol))
			continue;
		if (judge_number(s, "port") == port)
			return EXPLAINED(
				j,
				"if others may connect to that port, let the program listen on all "
				"addresses; otherwise use another port or an exec probe",
				"the program listens at port %lld only on localhost", port);
		if (!value_list_has(&ports, BYTES_STR(number)))
			value_append(j->a, &ports, value_str(number));
	}
	if (judge_listens(sockets, other, port))
		return EXPLAINED(j, "correct the protocol",
				 "the program takes %s at port %lld, not %s", other, port,
				 protocol);
	if (ports.len == 0 || value_true(value_path(pod, "spec.hostNetwork")))
		return UNEXPLAINED;
	return EXPLAINED(j,
			 "correct the targetPort or the probe's port, or the port of the program",
			 "the program listens at port %s, not at %lld",
			 health_join_names(j->a, &ports), port);
}
