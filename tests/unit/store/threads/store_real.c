/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Three members as in production: threads, libuv, TLS on the loopback interface, files. Covers what
 * tests with virtual time cannot: data races (under ThreadSanitizer), and complete runs of
 * store_open and store_close.
 */
#include <glob.h>
#include <semaphore.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "net/tls/pki.h"
#include "store/database/backup.h"
#include "store/store_private.h"
#include "tests/lib/test.h"

#define MEMBERS 3
#define WRITES  300

struct real {
	struct loop *loops[MEMBERS];
	struct store *stores[MEMBERS];
	struct loop *api; /* The callers' loop. */
	struct store_peer_config peers[MEMBERS];
	/* Each member is configured with itself and the first one only, and joins the first. */
	bool grows;
	bool formed;
	char names[MEMBERS][16];
	char addresses[MEMBERS][TEST_ADDRESS_MAX];
	char dirs[MEMBERS][160];
	char ca[160], ca_key[160];
};

static void real_open(struct real *r, size_t i)
{
	scoped_free char *url = mem_printf("https://%s", r->addresses[i]);
	const char *const urls[] = { url, NULL };
	const struct store_peer_config known[] = { r->peers[0], r->peers[i] };
	struct store_config config = {
		.name = r->names[i],
		.cluster = "real",
		.dir = r->dirs[i],
		.peers = r->peers,
		.peer_count = MEMBERS,
		.peer_listen = r->addresses[i],
		.peer_ca_cert = r->ca,
		.peer_ca_key = r->ca_key,
		.client_urls = urls,
		.peer_urls = urls,
		.disk_reserve_bytes = 1,
		/* Sanitizers are slow, and the machine is shared. */
		.heartbeat_ms = 200,
		.election_ms = 2000,
	};

	if (r->grows) {
		config.peers = known;
		config.peer_count = i == 0 ? 1 : 2;
		config.join_only = r->formed;
	}
	r->loops[i] = loop_new(r->names[i]);
	config.loop = r->loops[i];
	CHECK_OK(store_open(&config, &r->stores[i]));
	loop_thread_start(r->loops[i]);
}

static void posted(void *data)
{
	sem_post(data);
}

static void real_close(struct real *r, size_t i)
{
	sem_t closed;

	sem_init(&closed, 0, 0);
	store_close(r->stores[i], posted, &closed);
	while (sem_wait(&closed) != 0)
		;
	sem_destroy(&closed);
	loop_stop(r->loops[i]);
	loop_thread_join(r->loops[i]);
	loop_free(r->loops[i]);
	r->stores[i] = NULL;
}

struct real_put {
	struct store_write write;
	sem_t *done;
	enum err_code code;
};

static void put_done(struct store_write *w, const struct store_result *result)
{
	struct real_put *p = container_of(w, struct real_put, write);

	p->code = result->err != NULL ? result->err->code : ERR_OK;
	sem_post(p->done);
}

static void put(struct real *r, size_t member, struct real_put *p, const char *key)
{
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Txn txn = TRIPOD__LOG__TXN__INIT;
	Tripod__Log__Op op = TRIPOD__LOG__OP__INIT;
	Tripod__Log__Op *ops[] = { &op };
	Tripod__Log__Put put = TRIPOD__LOG__PUT__INIT;

	put.key = (ProtobufCBinaryData){ .data = (uint8_t *)key, .len = strlen(key) };
	put.value = put.key;
	op.op_case = TRIPOD__LOG__OP__OP_PUT;
	op.put = &put;
	txn.n_success = 1;
	txn.success = ops;
	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = &txn;
	p->write = (struct store_write){
		.command = &command, .loop = r->api, .timeout_ms = 60000, .done = put_done
	};
	store_write_submit(r->stores[member], &p->write);
}

struct real_get {
	struct store_read read;
	sem_t done;
	enum err_code code;
	size_t count;
};

static void get_done(struct store_read *read, const struct store_range_result *result)
{
	struct real_get *g = container_of(read, struct real_get, read);

	g->code = result->err != NULL ? result->err->code : ERR_OK;
	g->count = result->kv_count;
	sem_post(&g->done);
}

static size_t count_keys(struct real *r, size_t member)
{
	struct real_get g = { .read = { .range = TRIPOD__LOG__RANGE__INIT,
					.loop = r->api,
					.timeout_ms = 60000,
					.done = get_done } };

	g.read.range.key = (ProtobufCBinaryData){ .data = (uint8_t *)"k", .len = 1 };
	g.read.range.range_end = (ProtobufCBinaryData){ .data = (uint8_t *)"l", .len = 1 };
	sem_init(&g.done, 0, 0);
	store_read_submit(r->stores[member], &g.read);
	while (sem_wait(&g.done) != 0)
		;
	sem_destroy(&g.done);
	CHECK_INT(g.code, ERR_OK);
	return g.count;
}

static void begin(struct real *r)
{
	struct pki_request authority = { .common_name = "test peers" };

	snprintf(r->ca, sizeof(r->ca), "%s/ca.crt", test_dir());
	snprintf(r->ca_key, sizeof(r->ca_key), "%s/ca.key", test_dir());
	CHECK_OK(pki_create_authority(&authority, r->ca, r->ca_key));
	for (size_t i = 0; i < MEMBERS; i++) {
		snprintf(r->names[i], sizeof(r->names[i]), "m%zu", i + 1);
		test_address(7001 + (unsigned)i, r->addresses[i]);
		snprintf(r->dirs[i], sizeof(r->dirs[i]), "%s/m%zu", test_dir(), i + 1);
		r->peers[i] = (struct store_peer_config){ .name = r->names[i],
							  .address = r->addresses[i] };
	}
	r->api = loop_new("api");
	loop_thread_start(r->api);
	for (size_t i = 0; i < MEMBERS && !r->grows; i++)
		real_open(r, i);
}

static void end_client(struct real *r)
{
	loop_stop(r->api);
	loop_thread_join(r->api);
	loop_free(r->api);
}

static void end(struct real *r)
{
	for (size_t i = 0; i < MEMBERS; i++)
		real_close(r, i);
	end_client(r);
}

static void write_keys(struct real *r)
{
	struct real_put *puts = mem_zalloc(WRITES * sizeof(*puts));
	sem_t done;
	char key[32];

	sem_init(&done, 0, 0);
	for (size_t i = 0; i < WRITES; i++) {
		puts[i].done = &done;
		snprintf(key, sizeof(key), "k%05zu", i);
		put(r, i % MEMBERS, &puts[i], key);
	}
	for (size_t i = 0; i < WRITES; i++) {
		while (sem_wait(&done) != 0)
			;
	}
	for (size_t i = 0; i < WRITES; i++)
		CHECK_INT(puts[i].code, ERR_OK);
	sem_destroy(&done);
	free(puts);
}

static bool reaches(struct real *r, size_t from, size_t to)
{
	struct store_status st;

	store_status_get(r->stores[from], &st);
	for (size_t i = 0; i < st.member_count; i++) {
		if (strcmp(st.members[i].name, r->names[to]) == 0)
			return st.members[i].reachable;
	}
	return false;
}

static void wait_for_reach(struct real *r, size_t from, size_t to, bool wanted)
{
	for (int i = 0; i < 3000 && reaches(r, from, to) != wanted; i++)
		usleep(10000);
	CHECK(reaches(r, from, to) == wanted);
}

static void wait_until_reached(struct real *r, size_t from, size_t to)
{
	wait_for_reach(r, from, to, true);
}

/* The member has an expired certificate, as after a year. */
static void let_certificate_end(struct real *r, size_t i)
{
	scoped_free char *cert = mem_printf("%s/peer.crt", r->dirs[i]);
	scoped_free char *key = mem_printf("%s/peer.key", r->dirs[i]);
	scoped_free char *san = mem_printf("URI:tripod://real/%s/%016llx", r->names[i],
					   (unsigned long long)store_raft_id(r->stores[i]));
	const char *const sans[] = { san, NULL };
	int64_t now_s = (int64_t)time(NULL);
	struct pki_request request = { .common_name = r->names[i],
				       .sans = sans,
				       .server = true,
				       .client = true,
				       .not_before_s = now_s - 200,
				       .not_after_s = now_s - 100 };

	CHECK_OK(pki_issue(r->ca, r->ca_key, &request, cert, key));
	CHECK_OK(tls_reload(r->stores[i]->identity.server));
	CHECK_OK(tls_reload(r->stores[i]->identity.client));
}

TEST(store_real, an_expiring_certificate_is_renewed_while_the_member_runs)
{
	struct real r = { 0 };
	bool renewed;

	begin(&r);
	for (size_t i = 0; i < MEMBERS; i++)
		wait_until_reached(&r, i, (i + 1) % MEMBERS);
	wait_until_reached(&r, 0, 2);
	CHECK_OK(store_identity_renew(r.stores[0], &renewed));
	CHECK(!renewed);
	let_certificate_end(&r, 0);
	/* Existing connections are not affected; new ones are refused. */
	real_close(&r, 1);
	wait_for_reach(&r, 0, 1, false); /* Its thread may notice the end only later. */
	real_open(&r, 1);
	wait_until_reached(&r, 1, 2);
	CHECK(reaches(&r, 0, 2));
	CHECK(!reaches(&r, 0, 1) && !reaches(&r, 1, 0));
	CHECK_OK(store_identity_renew(r.stores[0], &renewed));
	CHECK(renewed);
	wait_until_reached(&r, 0, 1);
	wait_until_reached(&r, 1, 0);
	end(&r);
}

TEST(store_real, three_members_over_tls_with_threads)
{
	struct store_status st;
	struct real r = { 0 };

	begin(&r);
	write_keys(&r);
	for (size_t i = 0; i < MEMBERS; i++) {
		CHECK_INT(count_keys(&r, i), WRITES);
		store_status_get(r.stores[i], &st);
		CHECK(st.ready);
		CHECK_INT(st.member_count, MEMBERS);
	}
	real_close(&r, 0);
	real_open(&r, 0);
	CHECK_INT(count_keys(&r, 0), WRITES);
	end(&r);
}

/* The others return with empty directories and receive everything from it. */
TEST(store_real, recovers_from_the_last_member)
{
	struct real r = { 0 };
	struct backup_member last = { .dir = r.dirs[1], .cluster = "real", .name = r.names[1] };
	struct backup_member wrong = { .dir = r.dirs[1], .cluster = "other", .name = r.names[1] };
	int64_t revision, before;

	begin(&r);
	write_keys(&r);
	before = store_revision(r.stores[1]);
	CHECK_ERR(backup_recover(&last, &revision), ERR_CONFLICT);
	for (size_t i = 0; i < MEMBERS; i++)
		real_close(&r, i);
	CHECK_ERR(backup_recover(&wrong, &revision), ERR_CONFLICT);
	CHECK_OK(backup_recover(&last, &revision));
	CHECK(revision > before);
	CHECK_ERR(backup_recover(&last, &revision), ERR_CONFLICT); /* The old directory is kept. */
	for (size_t i = 0; i < MEMBERS; i++) {
		if (i != 1)
			snprintf(r.dirs[i], sizeof(r.dirs[i]), "%s/new%zu", test_dir(), i + 1);
		real_open(&r, i);
	}
	for (size_t i = 0; i < MEMBERS; i++)
		CHECK_INT(count_keys(&r, i), WRITES);
	end(&r);
}

static void remove_files(const char *dir, const char *pattern)
{
	scoped_free char *path = mem_printf("%s/%s", dir, pattern);
	glob_t found;

	CHECK_INT(glob(path, 0, NULL, &found), 0);
	for (size_t i = 0; i < found.gl_pathc; i++)
		CHECK_INT(unlink(found.gl_pathv[i]), 0);
	globfree(&found);
}

TEST(store_real, recovery_needs_only_the_database_or_the_whole_log)
{
	static const char *const lost[][2] = { { "meta", "state.db*" },
					       { "wal-*", NULL },
					       { "wal-*", "state.db*" } };
	struct real r = { 0 };
	int64_t revision;

	begin(&r);
	write_keys(&r);
	for (size_t i = 0; i < MEMBERS; i++)
		CHECK_INT(count_keys(&r, i), WRITES);
	for (size_t i = 0; i < MEMBERS; i++)
		real_close(&r, i);
	for (size_t i = 0; i < ARRAY_SIZE(lost); i++) {
		const struct backup_member m = { .dir = r.dirs[i],
						 .cluster = "real",
						 .name = r.names[i] };

		for (size_t k = 0; k < 2 && lost[i][k] != NULL; k++)
			remove_files(r.dirs[i], lost[i][k]);
		if (i == 2) {
			CHECK_ERR(backup_recover(&m, &revision), ERR_CORRUPT);
			continue;
		}
		CHECK_OK(backup_recover(&m, &revision));
		real_open(&r, i);
		CHECK_INT(count_keys(&r, i), WRITES);
		real_close(&r, i);
	}
	end_client(&r);
}

static bool is_voter_everywhere(struct real *r, size_t members)
{
	for (size_t i = 0; i < members; i++) {
		struct store_status st;
		size_t voters = 0;

		store_status_get(r->stores[i], &st);
		for (size_t k = 0; k < st.member_count; k++)
			voters += st.members[k].voter && st.members[k].reachable;
		if (voters != members || !st.ready)
			return false;
	}
	return true;
}

static void wait_for_voters(struct real *r, size_t members)
{
	for (int i = 0; i < 3000 && !is_voter_everywhere(r, members); i++)
		usleep(10000);
	CHECK(is_voter_everywhere(r, members));
}

/* New members announce themselves, and no configuration names them. Afterwards each member knows
 * all, also after a restart, and the first returns with an empty directory and only itself
 * configured. */
TEST(store_real, grows_from_one_member_to_three)
{
	struct real r = { .grows = true };

	begin(&r);
	for (size_t i = 0; i < MEMBERS; i++) {
		real_open(&r, i);
		wait_for_voters(&r, i + 1);
		r.formed = true;
	}
	write_keys(&r);
	for (size_t i = 0; i < MEMBERS; i++)
		real_close(&r, i);
	/* The second and third are a majority, although neither is configured with the other. */
	real_open(&r, 1);
	real_open(&r, 2);
	CHECK_INT(count_keys(&r, 2), WRITES);
	snprintf(r.dirs[0], sizeof(r.dirs[0]), "%s/new", test_dir());
	real_open(&r, 0);
	wait_for_voters(&r, MEMBERS);
	CHECK_INT(count_keys(&r, 0), WRITES);
	end(&r);
}
