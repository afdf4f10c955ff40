/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: cluster formation and membership (decided by form.c and membership.c).
 *
 * A new cluster starts with the same two log entries on every member: the configuration of all, and
 * a barrier, so that no snapshot marker is ever at index 1 (libraft would then send an empty member
 * neither entry 1 nor a snapshot). They are written like any other entries. When they are durable,
 * the metadata file records the member as formed, and Raft starts. A crash in between leaves an
 * unformed member with a log, which is discarded at the next start.
 *
 * The leader checks the configuration about twice a second and submits the change returned by
 * membership_step, one at a time.
 */
#include "base/log.h"
#include "store/store_private.h"

#define LOG_COMPONENT "store"

#define FORM_TICK_MS   200
#define JOIN_RECENT_MS 3000

static void handle_event(struct store *s, const struct form_event *ev);

/* ---- Hello ---- */

void form_loop_hello(struct store *s)
{
	const struct state_meta *meta = state_meta(s->state);
	Tripod__Peer__Hello h = TRIPOD__PEER__HELLO__INIT;
	scoped_buf packed = { 0 };

	h.protocol = 1;
	h.cluster = (char *)s->config.cluster;
	h.name = (char *)s->config.name;
	h.raft_id = s->meta.raft_id;
	h.formed = s->meta.formed == WAL_FORMED;
	h.joining = s->meta.formed == WAL_JOINING;
	h.version = (char *)s->config.version;
	h.session = s->meta.session;
	h.last_index = wal_last(s->wal);
	h.term = s->meta.term;
	h.address = (char *)peer_set_own_address(s);
	h.sends_reports = true;
	h.compares_history = true;
	h.witness = s->config.witness;
	if (h.formed && meta->conf != NULL) {
		h.configuration.data = meta->conf->data;
		h.configuration.len = meta->conf->len;
		h.configuration_index = meta->conf_index;
	} else if (h.formed) {
		h.configuration.data = s->meta.conf;
		h.configuration.len = s->meta.conf_len;
	}
	tripod__peer__hello__pack(&h,
				  buf_reserve(&packed, tripod__peer__hello__get_packed_size(&h)));
	packed.len = tripod__peer__hello__get_packed_size(&h);
	s->transport->ops->set_hello(s->transport, buf_bytes(&packed));
}

/* ---- actions of form.c ---- */

static void send_form(struct store *s, struct store_peer *p, Tripod__Peer__Form__Phase phase,
		      const struct conf *conf)
{
	Tripod__Peer__Message m = TRIPOD__PEER__MESSAGE__INIT;
	Tripod__Peer__Form f = TRIPOD__PEER__FORM__INIT;
	struct blob *encoded = conf_encode(conf);

	f.phase = phase;
	f.configuration.data = encoded->data;
	f.configuration.len = encoded->len;
	m.body_case = TRIPOD__PEER__MESSAGE__BODY_FORM;
	m.form = &f;
	raft_send_message(s, p, &m);
	blob_unref(encoded);
}

static void send_form_result(struct store *s, struct store_peer *p, Tripod__Peer__Form__Phase phase,
			     bool ok, const struct conf *conf)
{
	Tripod__Peer__Message m = TRIPOD__PEER__MESSAGE__INIT;
	Tripod__Peer__FormResult f = TRIPOD__PEER__FORM_RESULT__INIT;
	struct blob *encoded = conf_encode(conf);

	f.phase = phase;
	f.ok = ok;
	f.configuration.data = encoded->data;
	f.configuration.len = encoded->len;
	m.body_case = TRIPOD__PEER__MESSAGE__BODY_FORM_RESULT;
	m.form_result = &f;
	raft_send_message(s, p, &m);
	blob_unref(encoded);
}

static void send_join(struct store *s, struct store_peer *p)
{
	Tripod__Peer__Message m = TRIPOD__PEER__MESSAGE__INIT;
	Tripod__Peer__Join j = TRIPOD__PEER__JOIN__INIT;

	j.raft_id = s->meta.raft_id;
	m.body_case = TRIPOD__PEER__MESSAGE__BODY_JOIN;
	m.join = &j;
	raft_send_message(s, p, &m);
}

static void write_first_entries(struct store *s)
{
	struct blob *encoded = conf_encode(&s->formation.form.conf);
	struct log_entry entries[FORM_FIRST_ENTRIES] = {
		{ .term = 1, .kind = WAL_CHANGE, .data = encoded },
		{ .term = 1, .kind = WAL_BARRIER },
	};

	s->formation.writing = true;
	wal_append(s->wal, 1, entries, FORM_FIRST_ENTRIES);
	wal_flush(s->wal);
	blob_unref(encoded);
}

static void write_member_state(struct store *s, enum wal_formed formed)
{
	struct err *e;

	s->meta.formed = formed;
	e = wal_meta_write(&s->meta);
	if (e != NULL)
		store_fail(s, err_wrap(e, "cannot write metadata"));
}

static void start_raft(struct store *s)
{
	struct err *e = raft_loop_start(s);

	if (e != NULL)
		store_fail(s, e);
	s->publication.dirty = true;
}

void form_loop_written(struct store *s, uint64_t index)
{
	struct form_event ev = { .type = FORM_PERSISTED, .peer = s->formation.form.self };
	struct blob *encoded;

	if (!s->formation.writing || index < FORM_FIRST_ENTRIES || s->stopping)
		return;
	s->formation.writing = false;
	encoded = conf_encode(&s->formation.form.conf);
	ASSERT(encoded->len <= sizeof(s->meta.conf));
	memcpy(s->meta.conf, encoded->data, encoded->len);
	s->meta.conf_len = encoded->len;
	blob_unref(encoded);
	s->meta.term = max(s->meta.term, 1);
	write_member_state(s, WAL_FORMED);
	if (s->failed)
		return;
	log_info("cluster formed", LOG_STR("member", s->config.name),
		 LOG_HEX("raft_id", s->meta.raft_id),
		 LOG_UINT("members", s->formation.form.conf.count));
	handle_event(s, &ev);
	form_loop_hello(s);
	start_raft(s);
}

static void join_cluster(struct store *s)
{
	log_warn("this data directory is new to the existing cluster, joining under a new id",
		 LOG_STR("member", s->config.name), LOG_HEX("raft_id", s->meta.raft_id));
	write_member_state(s, WAL_JOINING);
	if (s->failed)
		return;
	form_loop_hello(s);
	start_raft(s);
}

static void perform_action(struct store *s, const struct form_action *a,
			   const struct conf *proposed)
{
	struct store_peer *p = store_peer_by_name(
		s, s->formation.form.peers[a->peer].name); /* NULL: this member */

	switch (a->type) {
	case FORM_SEND_PROPOSE:
		send_form(s, p, TRIPOD__PEER__FORM__PHASE__PROPOSE, &s->formation.form.proposal);
		break;
	case FORM_SEND_PROMISE:
		send_form_result(s, p, TRIPOD__PEER__FORM__PHASE__PROPOSE, a->ok, proposed);
		break;
	case FORM_SEND_COMMIT:
		send_form(s, p, TRIPOD__PEER__FORM__PHASE__COMMIT, &s->formation.form.conf);
		break;
	case FORM_SEND_COMMITTED:
		send_form_result(s, p, TRIPOD__PEER__FORM__PHASE__COMMIT, a->ok, proposed);
		break;
	case FORM_PERSIST:
		write_first_entries(s);
		break;
	case FORM_JOIN:
		join_cluster(s);
		break;
	case FORM_SEND_JOIN:
		send_join(s, p);
		break;
	}
}

static void handle_event(struct store *s, const struct form_event *ev)
{
	struct form_actions actions;

	form_step(&s->formation.form, ev, &actions);
	for (size_t i = 0; i < actions.count && !s->failed; i++)
		perform_action(s, &actions.actions[i], ev->conf);
}

/* ---- messages ---- */

void form_loop_init(struct store *s)
{
	static const enum form_state states[] = {
		[WAL_NEW] = FORM_NEW,
		[WAL_FORMED] = FORM_DONE,
		[WAL_JOINING] = FORM_JOINING,
	};
	const char *names[CONF_MEMBERS_MAX];
	struct conf conf = { 0 };
	struct err *e;
	size_t self = 0;

	for (size_t i = 0; i < s->config.peer_count; i++) {
		names[i] = s->config.peers[i].name;
		if (strcmp(names[i], s->config.name) == 0)
			self = i;
	}
	e = s->meta.conf_len > 0 ? conf_decode(BYTES(s->meta.conf, s->meta.conf_len), &conf) : NULL;
	if (e != NULL)
		store_fail(s, e);
	form_init(&s->formation.form, states[s->meta.formed], s->meta.raft_id, names,
		  s->config.peer_count, self, &conf);
	s->formation.form.join_only = s->config.join_only;
}

static bool hello_knows_us(const struct store *s, const Tripod__Peer__Hello *hello)
{
	struct conf conf;
	struct err *e;

	if (!hello->formed || hello->configuration.len == 0)
		return false;
	e = conf_decode(BYTES(hello->configuration.data, hello->configuration.len), &conf);
	if (e != NULL) {
		err_free(e);
		return false;
	}
	return conf_find(&conf, s->meta.raft_id) != NULL;
}

void form_loop_up(struct store *s, struct store_peer *p, const Tripod__Peer__Hello *hello)
{
	struct form_event ev = {
		.type = FORM_UP,
		.peer = p->number,
		.raft_id = p->raft_id,
		.formed = hello->formed,
		.joining = hello->joining,
		.knows_us = hello_knows_us(s, hello),
	};

	p->maybe_foreign = hello->formed && !ev.knows_us;
	handle_event(s, &ev);
}

void form_loop_down(struct store *s, struct store_peer *p)
{
	struct form_event ev = { .type = FORM_DOWN, .peer = p->number };

	handle_event(s, &ev);
}

static void on_form(struct store *s, struct store_peer *p, enum form_event_type type, bool ok,
		    ProtobufCBinaryData encoded)
{
	struct form_event ev = { .type = type, .peer = p->number, .ok = ok };
	struct conf conf;
	struct err *e = conf_decode(BYTES(encoded.data, encoded.len), &conf);

	if (e != NULL) {
		err_free(e);
		return;
	}
	ev.conf = &conf;
	handle_event(s, &ev);
}

bool form_loop_was_removed(struct store *s, const char *name)
{
	scoped_free char *key = mem_printf(STORE_REMOVED_PREFIX "%s", name);
	struct store_kv *kv = store_get_now(s, BYTES_STR(key), NULL);
	const bool exists = kv != NULL;

	store_kv_unref(kv);
	return exists;
}

static void on_join(struct store *s, struct store_peer *p, const Tripod__Peer__Join *join)
{
	Tripod__Peer__Message m = TRIPOD__PEER__MESSAGE__INIT;
	Tripod__Peer__JoinResult r = TRIPOD__PEER__JOIN_RESULT__INIT;
	const struct conf_member *leader = conf_find(&s->applied_conf, s->leader);
	const char *address = leader != NULL ? peer_set_address(s, leader) : NULL;

	if (join->raft_id != p->raft_id || form_loop_was_removed(s, p->name))
		return;
	p->joining_ms = max(loop_now_ms(s->loop), 1);
	r.code = store_leads(s) ? TRIPOD__PEER__JOIN_RESULT__CODE__LEADER_WORKS_ON_IT
				: TRIPOD__PEER__JOIN_RESULT__CODE__NOT_LEADER;
	if (!store_leads(s) && address != NULL) {
		r.leader = (char *)leader->name;
		r.leader_address = (char *)address;
	}
	m.body_case = TRIPOD__PEER__MESSAGE__BODY_JOIN_RESULT;
	m.join_result = &r;
	raft_send_message(s, p, &m);
}

void form_loop_message(struct store *s, struct store_peer *p, const Tripod__Peer__Message *m)
{
	const Tripod__Peer__FormResult *r;

	switch (m->body_case) {
	case TRIPOD__PEER__MESSAGE__BODY_FORM:
		on_form(s, p,
			m->form->phase == TRIPOD__PEER__FORM__PHASE__COMMIT ? FORM_COMMIT
									    : FORM_PROPOSE,
			true, m->form->configuration);
		break;
	case TRIPOD__PEER__MESSAGE__BODY_FORM_RESULT:
		r = m->form_result;
		on_form(s, p,
			r->phase == TRIPOD__PEER__FORM__PHASE__COMMIT ? FORM_COMMITTED
								      : FORM_PROMISE,
			r->ok, r->configuration);
		break;
	case TRIPOD__PEER__MESSAGE__BODY_JOIN:
		on_join(s, p, m->join);
		break;
	case TRIPOD__PEER__MESSAGE__BODY_JOIN_RESULT:
		if (s->meta.formed == WAL_JOINING && m->join_result->leader[0] != '\0')
			peer_set_connect(s, m->join_result->leader, m->join_result->leader_address);
		break;
	default:
		break;
	}
}

/* A joining member that became a voter has joined. */
void form_loop_configuration(struct store *s, const struct conf *c)
{
	const struct conf_member *me = conf_find(c, s->meta.raft_id);

	s->maintenance.tick_ms = 0; /* Connects to new members, and describes this one to them. */
	if (s->meta.formed != WAL_JOINING || me == NULL || me->role != CONF_VOTER)
		return;
	log_info("joined the cluster", LOG_STR("member", s->config.name),
		 LOG_HEX("raft_id", s->meta.raft_id));
	write_member_state(s, WAL_FORMED);
	s->formation.form.state = FORM_DONE;
	if (!s->failed)
		form_loop_hello(s);
}

void form_loop_tick(struct store *s)
{
	struct form_event ev = { .type = FORM_TICK, .peer = s->formation.form.self };
	uint64_t now = loop_now_ms(s->loop);

	if (now < s->formation.tick_ms)
		return;
	s->formation.tick_ms = now + FORM_TICK_MS;
	handle_event(s, &ev);
	if (!s->failed)
		membership_tick(s);
}

/* ---- configuration changes by the leader ---- */

/* Owns the entry's data. */
static void submit_entry(struct store *s, struct log_entry entry)
{
	struct raft_fx fx;

	raft_core_now(s->core, loop_now_ms(s->loop));
	raft_loop_handle(s, raft_core_submit(s->core, &entry, 1, &fx), &fx);
	blob_unref(entry.data);
}

/* Collects the configuration, the connected members, and those to be removed. */
struct membership_input {
	struct membership_view view;
	struct conf conf;
	struct membership_peer peers[CONF_MEMBERS_MAX];
	uint64_t leaving[CONF_MEMBERS_MAX];
	uint64_t witnesses[CONF_MEMBERS_MAX];
};

static void get_membership_view(struct store *s, uint64_t now, struct membership_input *in)
{
	struct membership_view *v = &in->view;

	raft_core_conf(s->core, &in->conf);
	*v = (struct membership_view){ .conf = &in->conf,
				       .self = s->meta.raft_id,
				       .last_index = raft_core_last(s->core),
				       .peers = in->peers,
				       .count = s->peer_count,
				       .leaving = in->leaving,
				       .witnesses = in->witnesses,
				       .new_term = state_meta(s->state)->applied_term !=
						   raft_core_term(s->core) };
	for (size_t i = 0; i < s->peer_count; i++) {
		const struct store_peer *p = &s->peers[i];

		in->peers[i] = (struct membership_peer){
			.name = p->name,
			.up = p->up && !standing_contradicts(p),
			.raft_id = p->raft_id,
			.joining = p->joining_ms != 0 && now - p->joining_ms < JOIN_RECENT_MS,
			.match = raft_core_match(s->core, p->raft_id),
			.undescribed = state_member_info(s->state, p->raft_id) == NULL,
			.witness = p->witness,
			.disk_full = space_peer_is_full(p),
		};
	}
	for (size_t i = 0; i < in->conf.count; i++) {
		const Tripod__Log__MemberInfo *info =
			state_member_info(s->state, in->conf.members[i].id);

		if (info != NULL && info->leaving)
			in->leaving[v->leaving_count++] = in->conf.members[i].id;
		if (witness_is(s, in->conf.members[i].id))
			in->witnesses[v->witness_count++] = in->conf.members[i].id;
	}
}

bool membership_hand_over(struct store *s)
{
	uint64_t now = loop_now_ms(s->loop);
	struct membership_input in;
	struct raft_fx fx;
	uint64_t successor;

	get_membership_view(s, now, &in);
	successor = membership_successor(&in.view);
	raft_core_now(s->core, now);
	return successor != 0 &&
	       raft_loop_handle(s, raft_core_transfer(s->core, successor, &fx), &fx);
}

/* Only the leader can tell: any other member may not have the newest configuration yet. */
static void report_foreign_peers(struct store *s, const struct conf *conf)
{
	for (size_t i = 0; i < s->peer_count; i++) {
		struct store_peer *p = &s->peers[i];

		if (p->up && p->maybe_foreign && conf_find(conf, p->raft_id) == NULL)
			log_error("a peer was removed, or has data of another lineage of this "
				  "cluster: move its data directory away, it then joins",
				  LOG_STR("peer", p->name), LOG_HEX("raft_id", p->raft_id));
		p->maybe_foreign = false;
	}
}

void membership_tick(struct store *s)
{
	static const char *const names[] = {
		[MEMBERSHIP_ADD] = "add standby",
		[MEMBERSHIP_REMOVE] = "remove",
		[MEMBERSHIP_PROMOTE] = "make voter",
	};
	uint64_t now = loop_now_ms(s->loop);
	struct membership_input in;
	enum membership_change change;
	struct conf next;
	uint64_t id = 0;

	if (!store_serves_as_leader(s) || s->applied < s->floor ||
	    raft_core_conf_pending(s->core) || raft_core_transferring(s->core) || s->stopping)
		return;
	get_membership_view(s, now, &in);
	report_foreign_peers(s, &in.conf);
	change = membership_step(&in.view, &next, &id);
	switch (change) {
	case MEMBERSHIP_NOTHING:
	case MEMBERSHIP_WAIT_QUORUM:
		break;
	case MEMBERSHIP_HAND_OVER:
		membership_hand_over(s);
		break;
	case MEMBERSHIP_BARRIER:
		if (wal_term(s->wal, raft_core_last(s->core)) != raft_core_term(s->core))
			submit_entry(s, (struct log_entry){ .kind = WAL_BARRIER });
		break;
	case MEMBERSHIP_ADD:
	case MEMBERSHIP_REMOVE:
	case MEMBERSHIP_PROMOTE:
		log_info("changing the configuration", LOG_STR("change", names[change]),
			 LOG_HEX("raft_id", id));
		submit_entry(s,
			     (struct log_entry){ .kind = WAL_CHANGE, .data = conf_encode(&next) });
		break;
	}
}
