/* SPDX-License-Identifier: Apache-2.0 */
/* Shared images: what a holder offers, and what a master makes of it. */
#include "agent/runtime/image/image_index.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/server/proxy/image_offers.h"
#include "tests/lib/test.h"

#define DIGEST(last) "sha256:000000000000000000000000000000000000000000000000000000000000000" #last
#define OFFER(digest, key, ms)                                                                     \
	"{\"digest\":\"" digest "\",\"keys\":[\"" key "\"],\"confirmedMs\":" #ms "}"

static const struct value *parse_yaml(struct arena *a, const char *text)
{
	struct value *v = ARENA_NEW(a, struct value);

	CHECK_OK(yaml_parse(a, BYTES_STR(text), v));
	return v;
}

TEST(image_sharing, a_node_gets_what_its_pods_name)
{
	static const struct {
		const char *pod;
		bool want;
	} cases[] = {
		{ "spec: {nodeName: a, containers: [{image: j}, {image: i}]}", true },
		{ "spec: {nodeName: a, initContainers: [{image: i}]}", true },
		{ "spec: {nodeName: a, ephemeralContainers: [{image: i}]}", true },
		{ "spec: {nodeName: a, volumes: [{image: {reference: i}}]}", true },
		{ "spec: {nodeName: a, containers: [{image: ii}]}", false },
		{ "spec: {nodeName: b, containers: [{image: i}]}", false },
		{ "spec: {containers: [{image: i}]}", false },
		{ "metadata: {annotations: {kubernetes.io/config.mirror: ''}}\n"
		  "spec: {nodeName: a, containers: [{image: i}]}",
		  false },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		CHECK(image_is_due_to_node(parse_yaml(&a, cases[i].pod), "a", "i") ==
		      cases[i].want);
}

static const struct value *make_node(struct arena *a, const char *name, const char *architecture,
				     const char *ready)
{
	return parse_yaml(a,
			  arena_printf(a,
				       "{metadata: {name: %s}, status: {nodeInfo: {architecture: "
				       "%s}, conditions: [{type: Ready, status: '%s'}]}}",
				       name, architecture, ready));
}

TEST(image_sharing, holders_are_other_ready_nodes_of_the_architecture)
{
	scoped_arena a = { 0 };
	const struct value *asking = make_node(&a, "a", "arm64", "True");

	CHECK(image_node_may_hold(make_node(&a, "b", "arm64", "True"), asking));
	CHECK(!image_node_may_hold(make_node(&a, "b", "amd64", "True"), asking));
	CHECK(!image_node_may_hold(make_node(&a, "b", "arm64", "Unknown"), asking));
	CHECK(!image_node_may_hold(asking, asking));
}

TEST(image_sharing, an_offer_needs_a_common_key_and_the_digest)
{
	static const char *const cases[][2] = {
		{ OFFER(DIGEST(1), "public", 1), "" },
		{ OFFER(DIGEST(1), DIGEST(b), 1), "" },
		{ OFFER(DIGEST(1), DIGEST(c), 1), "pulled it with other credentials" },
		{ OFFER(DIGEST(1), "", 1), "pulled it with other credentials" },
		{ OFFER(DIGEST(1), "sha256:0", 1), "pulled it with other credentials" },
		{ OFFER(DIGEST(2), "public", 1), "has another digest for it" },
		{ OFFER(DIGEST(1) "&blob=", "public", 1), "sent an invalid answer" },
		{ "[", "sent an invalid answer" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct image_offers o = { .keys = "," DIGEST(a) ",," DIGEST(b),
					  .digest = DIGEST(1) };
		scoped_arena a = { 0 };
		const char *why = image_offers_add(&a, &o, "a", BYTES_STR(cases[i][0]), 0);

		CHECK_STR(why != NULL ? why : "", cases[i][1]);
		CHECK(o.count == (why == NULL));
	}
}

TEST(image_sharing, the_digest_that_was_confirmed_last_wins)
{
	static const char *const offers[][2] = {
		{ "a", OFFER(DIGEST(2), "public", 1) },
		{ "old", OFFER(DIGEST(1), "public", 5) },
		{ "b", OFFER(DIGEST(2), "public", 7) },
		{ "ahead", OFFER(DIGEST(3), "public", 9000000) },
	};
	struct image_offers o = { .keys = "", .digest = "" };
	scoped_arena a = { 0 };
	struct value v;

	for (size_t i = 0; i < ARRAY_SIZE(offers); i++)
		CHECK(image_offers_add(&a, &o, offers[i][0], BYTES_STR(offers[i][1]), 10) == NULL);
	v = image_offers_choose(&a, &o);
	CHECK(value_is(value_get(&v, "digest"), DIGEST(2)));
	CHECK(value_count(value_get(&v, "holders")) == 2);
	CHECK(value_is(value_get(value_at(value_get(&v, "holders"), 1), "node"), "b"));
}

TEST(image_sharing, a_grant_is_saved_and_covers_one_repository)
{
	static const char *const cases[][2] = {
		{ "r.test/closed:1", OFFER(DIGEST(1), DIGEST(a), 7) },
		{ "r.test/closed@" DIGEST(1), OFFER(DIGEST(1), DIGEST(a), 0) },
		{ "r.test/open:1", OFFER(DIGEST(1), "public", 9) },
		{ "s.test/open:1", "" },
	};
	struct image_index x = { 0 }, saved = { 0 };
	scoped_buf text = { 0 };
	scoped_arena a = { 0 };
	struct image_ref ref;
	struct image *image;

	CHECK_OK(image_ref_parse(&a, "r.test/open:1", &ref));
	image = image_index_put(&x, &ref, &(struct image){ DIGEST(1), DIGEST(1), DIGEST(2) });
	for (int i = 0; i < 200; i++)
		image_add_grant(image, arena_printf(&a, "r.test/many:%d", i), "public", 1);
	image_add_grant(image, "r.test/closed:1", DIGEST(a), 7);
	for (int i = 0; i < 200; i++)
		image_add_grant(image, "r.test/open:1", "public", 9);
	CHECK(image->grant_count == 100);
	image_index_format(&x, &text);
	CHECK_OK(image_index_parse(&saved, buf_bytes(&text)));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct value v;

		buf_reset(&text);
		CHECK_OK(image_ref_parse(&a, cases[i][0], &ref));
		if (image_make_offer(&a, saved.items[0], &ref, &v))
			json_write(&text, &v);
		CHECK_STR(arena_text(&a, buf_bytes(&text)), cases[i][1]);
	}
	image_index_deinit(&x);
	image_index_deinit(&saved);
}

TEST(image_sharing, a_public_copy_opens_only_its_own_repository)
{
	const struct image like = { .digest = DIGEST(1) };
	struct image_index x = { 0 };
	struct image_ref own, copy;
	scoped_arena a = { 0 };
	struct image *i;

	CHECK_OK(image_ref_parse(&a, "r.test/app:1", &own));
	CHECK_OK(image_ref_parse(&a, "r.test/ap:1", &copy));
	image_allow(image_index_put(&x, &own, &like), DIGEST(2));
	i = image_index_put(&x, &copy, &like);
	CHECK(!image_is_open_as(i, &copy));
	image_open_repository(i, &copy);
	CHECK(image_is_open_as(i, &copy) && !image_is_open_as(i, &own));
	image_open_repository(i, &own);
	CHECK_INT(i->key_count, 0);
	image_index_deinit(&x);
}
