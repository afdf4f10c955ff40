/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: single messages from webhooks, aggregated API servers, clouds, masters and neighbours.
 * The first byte selects a row of `readers`, whose function states what must hold.
 */
#include <sys/socket.h>
#include <unistd.h>

#include "agent/server/remote.h"
#include "api/client/rest.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/openapi/discovery.h"
#include "api/machinery/tripod/hosts/host_ledger.h"
#include "api/machinery/tripod/ingress_service.h"
#include "api/server/gzip.h"
#include "api/server/orders/orders.h"
#include "api/server/session/session_table.h"
#include "api/server/webhook/conversion.h"
#include "ctrl/cloud/machine_list.h"
#include "edge/announce/claims.h"
#include "master/rollout/formats.h"
#include "master/rollout/step.h"
#include "master/upgrade/target.h"
#include "net/arp.h"
#include "net/tls/pki.h"
#include "store/raft/peer_wire.h"
#include "tests/fuzz/fuzz.h"

#define PART_BYTES_MAX 4096
#define PLAN_STEPS     40

static bool is_ok(struct err *e)
{
	const bool ok = e == NULL;

	err_free(e);
	return ok;
}

static bool is_inside(struct bytes part, struct bytes whole)
{
	return part.len == 0 ||
	       (part.data >= whole.data && part.data + part.len <= whole.data + whole.len);
}

/* Root makes a path of the name of an accepted release. */
static void read_upgrade_target(struct arena *a, struct bytes in)
{
	const Tripod__V1__UpgradeTarget *t =
		orders_unpack(a, &tripod__v1__upgrade_target__descriptor, in);

	if (!is_ok(upgrade_check_target(t)))
		return;
	for (size_t i = 0; i < t->n_archive; i++) {
		const char *release = t->archive[i]->release;

		ASSERT(release[0] != '.' && strpbrk(release, "/ \n%$") == NULL);
		ASSERT(is_ok(upgrade_check_versions(t->version, release, true)));
		ASSERT(!is_ok(upgrade_check_versions(t->version, release, false)));
	}
}

static struct rollout_readiness read_no_pods(void *data, const Tripod__V1__RolloutWorkload *w)
{
	return (struct rollout_readiness){ 0 };
}

/* Every leader reads the same plan, so none may reach an assertion of the steps. All orders succeed. */
static void run_plan(struct arena *a, ProtobufCMessage *stored)
{
	static const struct rollout_examination examination = { .streak = ROLLOUT_STREAK_MIN };
	const size_t count = rollout_decode(a, stored).machine_count;
	Tripod__V1__Orders orders = TRIPOD__V1__ORDERS__INIT;
	struct rollout_facts facts = {
		.machines = arena_zalloc(a, (count + 1) * sizeof(*facts.machines)),
		.node = { .boot_id = "boot", .is_cordoned = true },
		.examination = &examination,
		.read_readiness = read_no_pods,
	};

	for (int step = 0; step < PLAN_STEPS; step++) {
		struct rollout plan = rollout_decode(a, stored);

		facts.first_id += 1000;
		facts.waited_ms = step == PLAN_STEPS / 2 ? UINT64_MAX : 0;
		if (!rollout_is_active(&plan) && !rollout_resume(&plan))
			return;
		rollout_step(a, &facts, &plan, &orders);
		rollout_encode(a, &plan, stored);
		for (size_t i = 0; i < orders.n_order && step % 2 == 0; i++)
			orders.order[i]->state = ORDER(DONE);
	}
}

/* As with orders_read_key, a damaged plan is an empty one. */
static void *unpack_plan(struct arena *a, const ProtobufCMessageDescriptor *type, struct bytes in)
{
	return orders_unpack(a, type, in) ?: orders_unpack(a, type, BYTES_STR(""));
}

static void read_upgrade_plan(struct arena *a, struct bytes in)
{
	run_plan(a, unpack_plan(a, &tripod__v1__upgrade_plan__descriptor, in));
}

static void read_reboot_plan(struct arena *a, struct bytes in)
{
	run_plan(a, unpack_plan(a, &tripod__v1__reboot_plan__descriptor, in));
}

/* A refusal never reaches the client as a success. */
static void read_admission_review(struct arena *a, struct bytes in)
{
	const struct webhook w = { .name = "a.b.c", .mutating = true };
	struct webhook_response response = { 0 };
	scoped_err struct err *denial = NULL;

	ASSERT(!is_ok(webhook_status_error(a, 500, in)));
	if (!is_ok(webhook_review_read(a, &w, "v1", "u", in, &response)) || response.allowed)
		return;
	denial = webhook_denied(a, &w, &response.status);
	ASSERT(status_http(denial) >= 400);
}

/* A conversion keeps the name of the object. */
static void read_conversion_review(struct arena *a, struct bytes in)
{
	static const char object[] =
		"{\"apiVersion\":\"a.io/v1\",\"kind\":\"K\",\"metadata\":{\"name\":\"n\"}}";
	struct value original, converted;
	const struct conversion_review q = { "v1", "u", "a.io/v2", &original, 1 };

	ASSERT(is_ok(json_parse(a, BYTES_STR(object), &original)));
	if (is_ok(conversion_review_read(a, &q, in, &converted)))
		ASSERT(value_is(value_path(&converted, "metadata.name"), "n"));
}

/* What goes into our own documents is JSON. */
static void read_discovery(struct arena *a, struct bytes in)
{
	scoped_buf resources = { 0 }, paths = { 0 }, definitions = { 0 };
	struct value v;

	if (discovery_remote_resources(in, &resources))
		ASSERT(is_ok(json_parse(a, buf_bytes(&resources), &v)));
	if (discovery_remote_openapi(in, "a.io", "v1", &paths, &definitions)) {
		ASSERT(paths.len == 0 || is_ok(json_parse(a, buf_bytes(&paths), &v)));
		ASSERT(definitions.len == 0 || is_ok(json_parse(a, buf_bytes(&definitions), &v)));
	}
	ASSERT(strlen(discovery_remote_hash(a, in, "a.io", "v1")) <= in.len);
}

static void read_gzip(struct arena *a, struct bytes in)
{
	scoped_buf plain = { 0 };

	ASSERT(!gzip_unpack(in, PART_BYTES_MAX, &plain) || plain.len <= PART_BYTES_MAX);
}

static void read_cloud_page(struct arena *a, struct bytes in)
{
	scoped_buf machines = { 0 };
	struct value page;

	if (!is_ok(json_parse(a, in, &page)))
		return;
	json_numbers(&page);
	linode_machines_read(a, &page, &machines);
	ASSERT(machines.len % sizeof(struct cloud_machine) == 0);
}

static void read_watch_event(struct arena *a, struct bytes in)
{
	struct rest_event event;
	struct bytes frame;
	size_t taken;
	bool whole;

	if (is_ok(rest_frame(in, PART_BYTES_MAX, &frame, &taken, &whole)) && whole)
		ASSERT(taken <= in.len && is_inside(frame, in));
	if (is_ok(rest_event_read(in, &event)))
		ASSERT(is_inside(event.object, in));
}

/* An alias is one word in HAProxy's files. */
static void read_ingress(struct arena *a, struct bytes in)
{
	struct ingress_options options;
	struct host_dates dates;
	struct value ingress;

	if (!is_ok(codec_json_read(a, type_builtin(K8S_NETWORKING_V1_INGRESS), in, NULL, &ingress)))
		return;
	ingress_options_read(a, &ingress, &options);
	ASSERT(ingress_service_read(a, &ingress) != NULL); /* It reads only annotations. */
	for (size_t i = 0; i < options.alias_count; i++)
		ASSERT(strpbrk(options.aliases[i], " \t\r\n") == NULL);
	dates = host_dates_read(a, &ingress);
	host_dates_write(a, &dates, &ingress);
	ASSERT(host_dates_read(a, &ingress).count == dates.count);
}

static void read_host_ledger(struct arena *a, struct bytes in)
{
	struct host_ledger first = { a }, second = { a };

	host_ledger_read(&first, in, 1);
	host_ledger_read(&second, host_ledger_write(&first), 1);
	ASSERT(first.count == second.count);
	host_ledger_deinit(&first);
	host_ledger_deinit(&second);
}

static void read_pem(struct arena *a, struct bytes in)
{
	struct pki_names names;

	err_free(pki_check_certificates(in));
	if (is_ok(pki_read_request(in, a, &names)))
		ASSERT(strlen(names.common_name) < in.len);
}

static void read_terminal_size(struct arena *a, struct bytes in)
{
	int rows, columns;

	if (remote_size_parse(in, &rows, &columns))
		ASSERT(rows >= 0 && rows <= UINT16_MAX && columns >= 0 && columns <= UINT16_MAX);
}

/* A report that is accepted is accepted again. */
static void read_master_report(struct arena *a, struct bytes in)
{
	struct session_table *t = session_table_new(0);

	if (is_ok(session_table_receive(t, in, 1)))
		ASSERT(is_ok(session_table_receive(t, in, 2)));
	session_table_free(t);
}

/* No Hello changes the identity of the certificate. */
static void read_peer_stream(struct arena *a, struct bytes in)
{
	struct peer_identity identity = { .name = "m", .raft_id = 1 };
	struct bytes rest, frame;
	enum peer_kind kind;
	uint64_t session;
	size_t need;
	bool whole;

	if (in.len < PEER_PREAMBLE_BYTES || !is_ok(peer_wire_preamble_check(in.data, &kind)))
		return;
	rest = BYTES(in.data + PEER_PREAMBLE_BYTES, in.len - PEER_PREAMBLE_BYTES);
	while (is_ok(peer_wire_frame(&rest, PART_BYTES_MAX, &whole, &frame, &need)) && whole) {
		ASSERT(is_inside(frame, in) && frame.len <= PART_BYTES_MAX);
		err_free(peer_wire_hello_check(frame, "c", &identity, &session));
		ASSERT(identity.raft_id == 1 && strcmp(identity.name, "m") == 0);
	}
}

static void read_peer_name(struct arena *a, struct bytes in)
{
	const char *san = arena_text(a, in);
	const struct tls_peer peer = {
		.verified = true, .common_name = "", .sans = &san, .san_count = 1
	};
	struct peer_identity identity;

	if (is_ok(peer_wire_identity(&peer, "c", &identity)))
		ASSERT(strstr(san, arena_printf(a, "URI:tripod://c/%s/", identity.name)) == san);
}

static void read_arp(struct arena *a, struct bytes in)
{
	struct arp_request request;
	int ends[2];

	ASSERT(socketpair(AF_UNIX, SOCK_DGRAM, 0, ends) == 0);
	ASSERT(send(ends[0], in.data, min(in.len, (size_t)PART_BYTES_MAX), 0) >= 0);
	if (arp_read_request(&(struct arp){ .fd = ends[1] }, &request))
		ASSERT(memmem(in.data, in.len, request.target, sizeof(request.target)) != NULL);
	close(ends[0]);
	close(ends[1]);
}

static const uint64_t minute_ms = 60000;

static void on_claim(void *election, const struct ip *from, const struct election_claim *claim)
{
	election_receive(election, from, claim, minute_ms);
}

static bool on_missing(void *election, const struct ip *address)
{
	return election_vouches_for(election, address, minute_ms);
}

static void on_relayed(void *election, const struct ip *address)
{
	election_receive_relayed(election, address, minute_ms);
}

static void on_echo(void *election, bool is_large)
{
	mtu_check_add_echo(&((struct election *)election)->mtu, is_large);
}

/* Whatever a neighbour has said, its address is taken over when it falls silent. */
static void read_claims(struct arena *a, struct bytes in)
{
	const struct ip node = { 4, { 192, 0, 2, 1 } }, other = { 4, { 192, 0, 2, 2 } };
	const struct election_address address = { { 4, { 192, 0, 2, 3 } }, ELECTION_PREFERRED };
	struct election_effects out = { 0 };
	struct election e;
	const struct claims_reader reader = { on_claim, on_missing, on_relayed, on_echo, &e };
	scoped_buf answer = { 0 };

	election_init(&e, &node);
	election_set(&e, &address, 1, 0, &out);
	election_resume(&e, &(struct election_claim){ address.ip, 1 }, 0);
	claims_parse(&other, in, &reader, &answer);
	ASSERT(answer.len <= in.len);
	for (uint64_t ms = minute_ms; ms < minute_ms + 2000; ms += 20) {
		election_effects_clear(&out);
		election_step(&e, ms, &out);
	}
	ASSERT(election_holds(&e, &address.ip));
	election_effects_deinit(&out);
	election_deinit(&e);
}

static const struct {
	uint8_t letter;
	void (*read)(struct arena *a, struct bytes in);
} readers[] = {
	{ 'w', read_admission_review },
	{ 'c', read_conversion_review },
	{ 'd', read_discovery },
	{ 'z', read_gzip },
	{ 'l', read_cloud_page },
	{ 'e', read_watch_event },
	{ 'i', read_ingress },
	{ 'h', read_host_ledger },
	{ 'q', read_pem },
	{ 't', read_terminal_size },
	{ 'm', read_master_report },
	{ 'p', read_peer_stream },
	{ 'n', read_peer_name },
	{ 'a', read_arp },
	{ 'b', read_claims },
	{ 'u', read_upgrade_target },
	{ 'U', read_upgrade_plan },
	{ 'R', read_reboot_plan },
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	scoped_arena a = { 0 };

	for (size_t i = 0; size > 0 && i < ARRAY_SIZE(readers); i++) {
		if (readers[i].letter == data[0])
			readers[i].read(&a, BYTES(data + 1, size - 1));
	}
	return 0;
}
