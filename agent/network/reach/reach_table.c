/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: runs one transaction at a time. After a failure, nft.h asks for the whole table again. */
#include "agent/network/reach/reach_table.h"

#include "agent/network/ingress/user.h"
#include "agent/network/reach/reach_rules.h"
#include "base/closing.h"

enum change { CHANGE_NONE, CHANGE_SILENT, CHANGE_ALL };

struct reach_table {
	struct loop *loop;
	struct nft *nft;
	bool has_family[2];
	unsigned proxy_user;
	struct buf rules, silent; /* The commands for both parts. */
	enum change due;
	bool is_running;
	struct nft_run run;
	struct buf commands;
	struct loop_later later;
	struct closing closing;
};

static void on_later(struct loop_later *later);

static void on_done(struct nft_run *run, struct err *e)
{
	struct reach_table *t = container_of(run, struct reach_table, run);

	err_free(e);
	buf_deinit(&t->commands);
	t->is_running = false;
	loop_later(t->loop, &t->later, on_later);
}

static void start_transaction(struct reach_table *t)
{
	if (t->due == CHANGE_ALL)
		buf_add(&t->commands, t->rules.data, t->rules.len);
	buf_add(&t->commands, t->silent.data, t->silent.len);
	buf_add_byte(&t->commands, '\0');
	t->run = (struct nft_run){ .table = NFT_TABLE_REACH,
				   .commands = BYTES(t->commands.data, t->commands.len - 1),
				   .done = on_done };
	t->due = CHANGE_NONE;
	t->is_running = true;
	nft_submit(t->nft, &t->run);
}

static void finish_close(struct reach_table *t)
{
	const struct closing closing = t->closing;

	buf_deinit(&t->rules);
	buf_deinit(&t->silent);
	free(t);
	closing_end(closing);
}

static void on_later(struct loop_later *later)
{
	struct reach_table *t = container_of(later, struct reach_table, later);

	if (t->is_running)
		return;
	if (t->closing.has_begun)
		finish_close(t);
	else if (t->due != CHANGE_NONE && t->rules.len > 0)
		start_transaction(t);
}

static void request_change(struct reach_table *t, enum change change)
{
	if (change > t->due)
		t->due = change;
	loop_later(t->loop, &t->later, on_later);
}

static void restore_table(void *data)
{
	request_change(data, CHANGE_ALL);
}

static void replace_part(struct reach_table *t, struct buf *part, const struct buf *text,
			 enum change change)
{
	if (bytes_eq(buf_bytes(part), buf_bytes(text)))
		return;
	buf_reset(part);
	buf_add(part, text->data, text->len);
	request_change(t, change);
}

void reach_table_set_peers(struct reach_table *t, const struct peer_list *peers)
{
	scoped_buf text = { 0 };

	for (int v6 = 0; v6 < 2; v6++)
		if (t->has_family[v6])
			reach_rules_write(peers, v6, t->proxy_user, &text);
	replace_part(t, &t->rules, &text, CHANGE_ALL);
}

void reach_table_set_silent(struct reach_table *t, struct peer_ranges silent,
			    struct peer_ranges lost)
{
	scoped_buf text = { 0 };

	for (int v6 = 0; v6 < 2; v6++)
		if (t->has_family[v6])
			reach_rules_write_silent(silent, lost, v6, &text);
	replace_part(t, &t->silent, &text, CHANGE_SILENT);
}

struct reach_table *reach_table_open(struct loop *loop, struct nft *nft, const struct ip own[2])
{
	struct reach_table *t = NEW(struct reach_table);

	*t = (struct reach_table){ .loop = loop,
				   .nft = nft,
				   .has_family = { own[0].len != 0, own[1].len != 0 },
				   .proxy_user = ingress_find_user().user_id };
	nft_keep(nft, NFT_TABLE_REACH, restore_table, t);
	return t;
}

void reach_table_close(struct reach_table *t, void (*closed)(void *data), void *data)
{
	closing_begin(&t->closing, closed, data);
	nft_keep(t->nft, NFT_TABLE_REACH, NULL, NULL);
	loop_later(t->loop, &t->later, on_later);
}
