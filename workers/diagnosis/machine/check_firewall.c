/* SPDX-License-Identifier: Apache-2.0 */
/* io: lists the rules of this machine's firewalls and prints the commands for what they lack. */

#include "agent/network/balancer/announce.h"
#include "agent/network/firewall.h"
#include "agent/network/firewall_listing.h"
#include "agent/network/nft.h"
#include "agent/network/wireguard/wg_mesh.h"
#include "api/machinery/tripod/gateway_table.h"
#include "base/os/file.h"
#include "base/os/program.h"
#include "daemon/client/terminal.h"
#include "workers/diagnosis/machine/tests.h"

#define LISTING_BYTES ((size_t)16 << 20)
#define PORTS_MAX     10
#define VXLAN_PORT    8472

struct port {
	int64_t number; /* 0 = not in use. */
	enum protocol protocol;
	bool internal; /* Only other machines of the cluster need it. */
};

/* One table of a firewall. */
struct wall {
	struct check *check;
	const struct firewall_listing *listing;
	const char *program; /* "iptables-nft" */
};

static bool is_node(const struct check *c)
{
	return c->agent != NULL || c->master == NULL;
}

static size_t list_ports(struct check *c, struct port ports[PORTS_MAX])
{
	const struct config_agent *agent = c->agent;
	const struct config *master = c->master;
	size_t n = 0;

	if (master != NULL && master->self->witness) {
		ports[n++] = (struct port){ master->peer_port, PROTOCOL_TCP, true };
	} else if (master != NULL || agent == NULL) {
		ports[n++] = (struct port){ master != NULL ? master->api_port : 6443, PROTOCOL_TCP,
					    false };
		ports[n++] = (struct port){ master != NULL ? master->etcd_port : 2379, PROTOCOL_TCP,
					    true };
		ports[n++] = (struct port){ master != NULL ? master->peer_port : 2380, PROTOCOL_TCP,
					    true };
	}
	if (!is_node(c))
		return n;
	if (agent == NULL || !agent->tunnel)
		ports[n++] =
			(struct port){ agent != NULL ? agent->port : 10250, PROTOCOL_TCP, true };
	ports[n++] = (struct port){ ANNOUNCE_PORT, PROTOCOL_UDP, true };
	if (check_expects_vxlan(c))
		ports[n++] = (struct port){ VXLAN_PORT, PROTOCOL_UDP, true };
	/* Nodes behind NAT call from any address. */
	if (agent != NULL && !agent->tunnel && strcmp(agent->pod_network, "wireguard") == 0)
		ports[n++] = (struct port){ WG_PORT, PROTOCOL_UDP, false };
	/* For copies of volumes. A running agent reports it once a volume needs the port. */
	else if (!c->is_for_agent && (agent == NULL || !agent->tunnel) &&
		 check_replication_obstacle(c) == NULL)
		ports[n++] = (struct port){ WG_PORT, PROTOCOL_UDP, true };
	ports[n++] = (struct port){ agent != NULL ? agent->ingress_http : 80, PROTOCOL_TCP, false };
	ports[n++] =
		(struct port){ agent != NULL ? agent->ingress_https : 443, PROTOCOL_TCP, false };
	return n;
}

static const char *wall_name(const struct wall *w)
{
	switch (w->listing->kind) {
	case FIREWALL_UFW:
		return "ufw";
	case FIREWALL_FIREWALLD:
		return "firewalld";
	case FIREWALL_NFTABLES:
		return arena_printf(&w->check->arena, "the nftables table %s", w->listing->table);
	default:
		return w->program;
	}
}

/* Ports of the cluster are opened for NODES only: VXLAN, for one, has no authentication.
 * number: a port or a range, as the firewall spells it. */
static void add_port_command(const struct wall *w, const struct port *port, const char *number,
			     struct buf *out)
{
	const struct firewall_listing *l = w->listing;
	const char *protocol = protocol_name(port->protocol);

	buf_add_str(out, out->len > 0 ? "; " : "");
	if (l->kind == FIREWALL_UFW)
		buf_printf(out, "ufw allow proto %s from %s to any port %s", protocol,
			   port->internal ? "NODES" : "any", number);
	else if (l->kind == FIREWALL_FIREWALLD)
		buf_printf(out, "firewall-cmd --permanent --add-port=%s/%s", number, protocol);
	else if (l->kind == FIREWALL_NFTABLES)
		buf_printf(out, "nft insert rule %s %s %s%s dport %s accept", l->table,
			   l->chains[FIREWALL_INPUT].name,
			   !port->internal                     ? ""
			   : strncmp(l->table, "ip6 ", 4) == 0 ? "ip6 saddr NODES "
							       : "ip saddr NODES ",
			   protocol, number);
	else
		buf_printf(out, "%s -I INPUT %s-p %s --dport %s -j ACCEPT", w->program,
			   port->internal ? "-s NODES " : "", protocol, number);
}

/* blocked: words for doctor, such as "pods", "80/tcp" and "udp". */
static void add_warning(const struct wall *w, struct buf *commands, const char *what,
			const char *blocked)
{
	struct arena *a = &w->check->arena;
	const size_t index = w->check->count;
	const char *script;

	if (w->listing->kind == FIREWALL_FIREWALLD)
		buf_add_str(commands, "; firewall-cmd --reload");
	script = arena_strndup(a, (const char *)commands->data, commands->len);
	check_add(w->check, FINDING_WARNING, "firewall", script, "%s blocks %s%s", wall_name(w),
		  what,
		  strstr(script, "NODES") != NULL
			  ? " (NODES is the network of the cluster's machines)"
			  : "");
	if (w->check->count > index)
		w->check->findings[index].part = blocked;
}

static void check_ports(const struct wall *w)
{
	const struct firewall_listing *l = w->listing;
	struct port ports[PORTS_MAX];
	scoped_buf commands = { 0 };
	const char *list = NULL, *blocked = "ports";

	for (size_t i = 0, count = list_ports(w->check, ports); i < count; i++) {
		const struct port *p = &ports[i];

		if (p->number == 0 || firewall_accepts_port(l, p->protocol, (uint16_t)p->number) ||
		    (p->internal && (l->trusts_sources || l->kind == FIREWALL_FIREWALLD)))
			continue;
		add_port_command(w, p, arena_printf(&w->check->arena, "%lld", (long long)p->number),
				 &commands);
		list = arena_printf(&w->check->arena, "%s %lld/%s",
				    list == NULL ? "the ports" : list, (long long)p->number,
				    protocol_name(p->protocol));
		blocked = arena_printf(&w->check->arena, "%s %lld/%s %s", blocked,
				       (long long)p->number, protocol_name(p->protocol),
				       protocol_name(p->protocol));
	}
	if (list != NULL)
		add_warning(w, &commands, list, blocked);
}

static bool blocks_gateway(const struct wall *w)
{
	struct arena *a = &w->check->arena;
	const char *dir = arena_printf(a, "%s/ingress", w->check->agent->dir),
		   *ports = arena_printf(a, "%s/files/" GATEWAY_PORTS_FILE, dir);

	/* The other files remain when the agent stops HAProxy. */
	if (file_read_text(a, arena_printf(a, "%s/haproxy.pid", dir), LISTING_BYTES)[0] == '\0')
		return false;
	for (char *rest = arena_strdup(a, file_read_text(a, ports, LISTING_BYTES)); rest != NULL;) {
		uint16_t port = (uint16_t)strtoul(strsep(&rest, "\n"), NULL, 10);

		if (port != 0 && !firewall_accepts_port(w->listing, PROTOCOL_TCP, port))
			return true;
	}
	return false;
}

/* The command opens the whole range, since the next listener may get any port of it. */
static void check_gateways(const struct wall *w)
{
	bool dash = w->listing->kind == FIREWALL_FIREWALLD || w->listing->kind == FIREWALL_NFTABLES;
	scoped_buf commands = { 0 };

	if (w->check->agent == NULL || !blocks_gateway(w))
		return;
	add_port_command(w, &(struct port){ .protocol = PROTOCOL_TCP },
			 arena_printf(&w->check->arena, "%d%c%d", GATEWAY_PROXY_PORT_FIRST,
				      dash ? '-' : ':',
				      GATEWAY_PROXY_PORT_FIRST + GATEWAY_PROXY_PORTS - 1),
			 &commands);
	add_warning(w, &commands, "ports of Gateways", "gateways");
}

/* firewalld refuses changes of its table; its zone `trusted` takes the place of our rule. */
static void check_zone(const struct wall *w)
{
	const struct config *master = w->check->master;
	const char *pods = master != NULL ? master->pod_cidr : "POD_CIDR";
	scoped_buf commands = { 0 };

	if (w->listing->trusts_sources)
		return;
	buf_add_str(&commands, "firewall-cmd --permanent --zone=trusted --add-source=NODES");
	for (size_t len; (len = strcspn(pods, ",")) > 0; pods += len + (pods[len] == ','))
		buf_printf(&commands, " --add-source=%.*s", (int)len, pods);
	add_warning(w, &commands, "connections of pods and of the other machines", "pods");
}

static void check_chains(const struct wall *w)
{
	static const char *const rule[] = { FIREWALL_RULE_ARGUMENTS };
	const struct firewall_listing *l = w->listing;
	scoped_buf commands = { 0 };

	for (size_t i = 0; i < FIREWALL_CHAINS; i++) {
		const struct firewall_chain_state *chain = &l->chains[i];
		/* For a policy of iptables the agent adds the rule. */
		bool blocks = chain->rule_drops || (l->kind == FIREWALL_NFTABLES &&
						    chain->policy_drops && !chain->has_rule);

		if (!blocks)
			continue;
		buf_add_str(&commands, commands.len > 0 ? "; " : "");
		if (l->kind == FIREWALL_NFTABLES) {
			buf_printf(&commands, "nft insert rule %s %s " FIREWALL_RULE_NFT, l->table,
				   chain->name);
			continue;
		}
		if (l->kind == FIREWALL_UFW) {
			buf_printf(&commands, "ufw default deny %s",
				   i == FIREWALL_INPUT ? "incoming" : "routed");
			continue;
		}
		buf_printf(&commands, "%s -I %s", w->program, firewall_chains[i]);
		for (size_t k = 0; k < ARRAY_SIZE(rule); k++)
			buf_printf(&commands, " %s", rule[k]);
	}
	if (commands.len > 0)
		add_warning(w, &commands, "connections of pods", "pods");
}

/* Which port a pod needs is known only to the judges. With firewalld, check_zone covers all. */
static void describe_wall(const struct wall *w)
{
	struct arena *a = &w->check->arena;
	scoped_buf command = { 0 };

	if (w->listing->kind == FIREWALL_FIREWALLD)
		return;
	add_port_command(w, &(struct port){ .protocol = PROTOCOL_TCP, .internal = true }, "PORT",
			 &command);
	value_append(a, &w->check->firewalls,
		     OBJECT_OF(a, { "name", value_str(arena_strdup(a, wall_name(w))) },
			       { "command", value_str(arena_text(a, buf_bytes(&command))) }));
}

static bool is_closed(const struct firewall_chain_state *chain)
{
	return chain->policy_drops || chain->rule_drops || chain->has_rule;
}

static void check_table(struct check *c, const struct firewall_listing *l, const char *program)
{
	const struct wall w = { c, l, program };
	bool input = is_closed(&l->chains[FIREWALL_INPUT]);
	size_t before = c->count;

	if (!input && !is_closed(&l->chains[FIREWALL_FORWARD]))
		return;
	if (l->kind == FIREWALL_FIREWALLD)
		check_zone(&w);
	else if (is_node(c))
		check_chains(&w);
	if (input) {
		describe_wall(&w);
		check_ports(&w);
		check_gateways(&w);
	}
	if (c->count == before)
		check_add(c, FINDING_OK, "firewall", "", "%s needs no further rule", wall_name(&w));
}

static void check_iptables(struct check *c, bool v6, bool legacy)
{
	scoped_free char *program = firewall_find_program(v6, legacy);
	struct firewall_listing listing = { 0 };
	scoped_buf text = { 0 };
	const struct program list = { (const char *const[]){ program, "-w", "-S", NULL },
				      .streams = PROGRAM_QUIET, .output_max = LISTING_BYTES,
				      .timeout_ms = 30000 };

	if (program == NULL)
		return;
	err_free(program_run(list, &text, NULL));
	buf_add_byte(&text, '\n');
	firewall_read_iptables(buf_bytes(&text), &listing);
	check_table(c, &listing, strrchr(program, '/') + 1);
	firewall_listing_deinit(&listing);
}

void check_firewall(struct check *c)
{
	const char *address = c->agent != NULL    ? c->agent->address
			      : c->master != NULL ? c->master->self->listen
						  : "";
	bool both = c->agent != NULL && c->agent->other_address != NULL;
	const bool has[2] = { both || strchr(address, ':') == NULL,
			      both || strchr(address, ':') != NULL };
	struct firewall_listing listing = { 0 };
	struct nft *nft = nft_new(NULL);
	scoped_buf ruleset = { 0 };
	scoped_err struct err *e = nft_list(nft, &ruleset);
	struct bytes text = buf_bytes(&ruleset);
	size_t before = c->count;

	nft_free(nft);
	c->firewalls = value_list();
	for (; firewall_read_nftables(&text, &listing); firewall_listing_deinit(&listing))
		if (strncmp(listing.table, "inet ", 5) == 0 ||
		    (has[0] && strncmp(listing.table, "ip ", 3) == 0) ||
		    (has[1] && strncmp(listing.table, "ip6 ", 4) == 0))
			check_table(c, &listing, "nft");
	firewall_listing_deinit(&listing);
	for (int i = 0; i < 4; i++)
		if (has[i / 2])
			check_iptables(c, i / 2, i % 2);
	if (e != NULL)
		check_add(c, FINDING_WARNING, "firewall", "run as root, which this check needs",
			  "the rules cannot be listed");
	else if (c->count == before)
		check_add(c, FINDING_OK, "firewall", "", "none drops packets by default");
}
