/* SPDX-License-Identifier: Apache-2.0 */
/* What the API says about iSCSI and Fibre Channel disks, and the commands for it. */
#include "agent/storage/san/san_disk.h"
#include "api/machinery/codec/json.h"
#include "tests/lib/test.h"

static struct value parse(struct arena *a, const char *json)
{
	struct value v;

	CHECK_OK(json_parse(a, BYTES_STR(json), &v));
	json_numbers(&v);
	return v;
}

static struct san_disk read_disk(struct arena *a, const char *json)
{
	struct value v = parse(a, json);
	struct san_disk d;

	CHECK_OK(san_disk_read(a, "pv-1", &v, false, &d));
	return d;
}

static const char *text_of_chap(struct arena *a, const struct san_chap *chap)
{
	const char *text = arena_printf(a, "%s/%s/%s", chap->directory, chap->portal, chap->record);

	for (size_t i = 0; i < ARRAY_SIZE(chap->settings); i++)
		text = arena_printf(a, "%s %s=%s", text, strrchr(chap->settings[i].name, '.') + 1,
				    chap->settings[i].value);
	return text;
}

/* One command a line: "? " before one that may fail, " / " before its undo. */
static const char *text_of(struct arena *a, const struct san_plan *p)
{
	const char *text = "";

	for (size_t i = 0; i < p->count; i++) {
		const struct san_command *c = &p->items[i];

		text = arena_printf(a, "%s%s", text, c->failure == NULL ? "? " : "");
		if (c->chap != NULL) {
			text = arena_printf(a, "%s%s\n", text, text_of_chap(a, c->chap));
			continue;
		}
		CHECK_STR(c->args[0], "iscsiadm");
		for (size_t k = 1; c->args[k] != NULL; k++)
			text = arena_printf(a, "%s%s%s", text, k > 1 ? " " : "", c->args[k]);
		for (size_t k = 1; c->undo != NULL && c->undo[k] != NULL; k++)
			text = arena_printf(a, "%s%s%s", text, k > 1 ? " " : " / ", c->undo[k]);
		text = arena_printf(a, "%s\n", text);
	}
	return text;
}

TEST(san_disk, completes_portals_and_drops_duplicates)
{
	static const struct {
		const char *portal, *more, *want;
	} cases[] = {
		{ "192.0.2.1", "[]", "192.0.2.1:3260" },
		{ "192.0.2.1:99", "[\"192.0.2.1\", \"192.0.2.1:99\"]",
		  "192.0.2.1:99 192.0.2.1:3260" },
		{ "[2001:db8::1]", "[\"2001:db8::1\", \"[2001:db8::1]:99\"]",
		  "[2001:db8::1]:3260 [2001:db8::1]:99" },
		{ "san.example", "[]", "san.example:3260" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		const char *text = "";
		struct san_disk d;

		arena_init(&a, 0);
		d = read_disk(&a, arena_printf(&a,
					       "{\"targetPortal\":\"%s\",\"portals\":%s,"
					       "\"iqn\":\"iqn.a:b\"}",
					       cases[i].portal, cases[i].more));
		for (size_t k = 0; k < d.portal_count; k++)
			text = arena_printf(&a, "%s%s%s", text, k > 0 ? " " : "", d.portals[k]);
		CHECK_STR(text, cases[i].want);
		CHECK_STR(d.interface, "default");
	}
}

TEST(san_disk, refuses_names_that_are_paths_or_options)
{
	static const struct {
		const char *json;
		bool is_fc;
	} cases[] = {
		{ "{\"targetPortal\":\"a/../b\",\"iqn\":\"iqn.a:b\"}", false },
		{ "{\"targetPortal\":\"a\",\"portals\":[\"--logout\"],\"iqn\":\"iqn.a:b\"}",
		  false },
		{ "{\"targetPortal\":\"a\",\"iqn\":\"../x\"}", false },
		{ "{\"targetPortal\":\"a\",\"iqn\":\"iqn.a:b\",\"iscsiInterface\":\"x y\"}",
		  false },
		{ "{\"targetPortal\":\"a\"}", false },
		{ "{\"wwids\":[\"../../sda\"]}", true },
		{ "{\"targetWWNs\":[\"\"],\"lun\":1}", true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };
		struct san_disk d;
		struct value v;

		arena_init(&a, 0);
		v = parse(&a, cases[i].json);
		CHECK_ERR(san_disk_read(&a, "v", &v, cases[i].is_fc, &d), ERR_INVALID);
	}
}

TEST(san_disk, logs_in_with_the_commands_of_kubelet)
{
	static const char secret[] =
		"{\"discovery.sendtargets.auth.username\":\"u\","
		"\"discovery.sendtargets.auth.password\":\"p\\n\",\"node.session."
		"auth.username\":\"v\","
		"\"node.session.auth.password_in\":\"-q\",\"other\":\"x\"}";
	scoped_arena a = { 0 };
	struct san_plan plan;
	struct san_disk d;
	struct value s;

	s = parse(&a, secret);
	d = read_disk(&a, "{\"targetPortal\":\"h\",\"iqn\":\"iqn.a:b\",\"iscsiInterface\":\"i\"}");
	CHECK(!san_disk_needs_secret(&d));
	CHECK_OK(san_plan_login(&a, &d, d.portals[0], &s, &plan));
	CHECK_STR(text_of(&a, &plan),
		  "-m discoverydb -t sendtargets -p h:3260 -I i -o new --discover\n"
		  "? -m node -p h:3260 -T iqn.a:b -I i -o update -n node.session.scan -v manual\n"
		  "-m node -p h:3260 -T iqn.a:b -I i --login / "
		  "-m node -p h:3260 -T iqn.a:b -I i -o delete\n"
		  "? -m node -p h:3260 -T iqn.a:b -I i -o update -n node.startup -v manual\n");
	d.discovery_chap = d.session_chap = true;
	CHECK(san_disk_needs_secret(&d));
	CHECK_OK(san_plan_login(&a, &d, d.portals[0], &s, &plan));
#define DISCOVERY "-m discoverydb -t sendtargets -p h:3260 -I i "
#define NODE      "-m node -p h:3260 -T iqn.a:b -I i "
	CHECK_STR(text_of(&a, &plan),
		  "? " DISCOVERY "-o new\n"
		  "send_targets/h,3260/st_config authmethod=CHAP username=u password=p "
		  "username_in= password_in=\n" DISCOVERY "-o new --discover / " DISCOVERY
		  "-o delete\n"
		  "nodes/iqn.a:b/h,3260/i authmethod=CHAP username=v password= username_in= "
		  "password_in=-q\n"
		  "? " NODE "-o update -n node.session.scan -v manual\n" NODE "--login / " NODE
		  "-o delete\n"
		  "? " NODE "-o update -n node.startup -v manual\n");
}

TEST(san_disk, refuses_credentials_that_would_be_other_lines)
{
	static const char *const values[] = { "a\\nnode.startup = automatic", "a\\u0000b", NULL };
	scoped_arena a = { 0 };
	struct san_disk d;

	d = read_disk(&a, "{\"targetPortal\":\"h\",\"iqn\":\"iqn.a:b\",\"chapAuthSession\":true}");
	for (size_t i = 0; i < ARRAY_SIZE(values); i++) {
		char long_value[257] = { 0 };
		struct san_plan plan;
		struct value s;

		memset(long_value, 'x', sizeof(long_value) - 1);
		s = parse(&a, arena_printf(&a, "{\"node.session.auth.password\":\"%s\"}",
					   values[i] != NULL ? values[i] : long_value));
		CHECK_ERR(san_plan_login(&a, &d, d.portals[0], &s, &plan), ERR_INVALID);
	}
}

TEST(san_disk, replaces_the_authentication_of_a_record)
{
	static const struct san_chap chap = { .settings = { { "s.auth.authmethod", "CHAP" },
							    { "s.auth.username", "u" },
							    { "s.auth.password", "p = q" },
							    { "s.auth.username_in", "" },
							    { "s.auth.password_in", "" } } };
	scoped_buf text = { 0 };

	san_chap_write(&text,
		       BYTES_STR("# BEGIN RECORD\ns.auth.authmethod = None\ns.auth.password = old\n"
				 "s.auth.password_in=old\ns.auth.passwords = 1\n# END RECORD"),
		       &chap);
	buf_add_byte(&text, 0);
	CHECK_STR((const char *)text.data,
		  "# BEGIN RECORD\ns.auth.passwords = 1\n# END RECORD\n"
		  "s.auth.authmethod = CHAP\ns.auth.username = u\ns.auth.password = p = q\n");
}

TEST(san_disk, copies_the_interface_for_an_initiator_of_its_own)
{
	static const char shown[] = "# BEGIN RECORD 2.1.8\n"
				    "iface.iscsi_ifacename = default\n"
				    "iface.net_ifacename = <empty>\n"
				    "iface.transport_name = tcp\n"
				    "iface.initiatorname = iqn.node\n"
				    "iface.mtu = 0\n"
				    "# END RECORD";
	const bool both[] = { true, true }, second[] = { false, true };
	scoped_arena a = { 0 };
	struct san_plan plan;
	struct san_disk d;

	d = read_disk(&a, "{\"targetPortal\":\"h\",\"portals\":[\"k\"],\"iqn\":\"iqn.a:b\","
			  "\"initiatorName\":\"iqn.me\"}");
	CHECK_STR(san_interface_name(&a, &d), "h:3260:pv-1");
	san_plan_interface(&a, &d, BYTES_STR(shown), &plan);
#define IFACE "-m iface -I h:3260:pv-1 "
	CHECK_STR(text_of(&a, &plan),
		  "? " IFACE "-o new\n" IFACE "-o update -n iface.transport_name -v tcp / " IFACE
		  "-o delete\n" IFACE "-o update -n iface.mtu -v 0 / " IFACE "-o delete\n" IFACE
		  "-o update -n iface.initiatorname -v iqn.me / " IFACE "-o delete\n");
	san_plan_logout(&a, &d, both, &plan);
	CHECK_STR(text_of(&a, &plan), "-m node -p h:3260 -T iqn.a:b --logout\n"
				      "? -m node -p h:3260 -T iqn.a:b -o delete\n"
				      "-m node -p k:3260 -T iqn.a:b --logout\n"
				      "? -m node -p k:3260 -T iqn.a:b -o delete\n"
				      "? " IFACE "-o delete\n");
	san_plan_logout(&a, &d, second, &plan);
	CHECK_INT(plan.count, 3);
}

TEST(san_disk, record_has_what_detaching_needs_but_no_secret)
{
	scoped_arena a = { 0 };
	scoped_buf text = { 0 };
	struct san_disk d, again;
	struct value v;

	d = read_disk(&a,
		      "{\"targetPortal\":\"h\",\"portals\":[\"k\"],\"iqn\":\"iqn.a:b\",\"lun\":7,"
		      "\"initiatorName\":\"iqn.me\",\"chapAuthSession\":true,"
		      "\"secretRef\":{\"name\":\"s\"}}");
	san_record_write(&text, &d);
	CHECK_OK(san_record_read(&a, buf_bytes(&text), &again));
	CHECK(san_disk_eq(&d, &again));
	CHECK_STR(again.volume, "pv-1");
	CHECK_INT(again.portal_count, 2);
	CHECK_STR(again.initiator, "iqn.me");
	CHECK(!san_disk_needs_secret(&again));
	buf_reset(&text);
	v = parse(&a, "{\"targetWWNs\":[\"500a0981891b8dc5\"],\"lun\":2}");
	CHECK_OK(san_disk_read(&a, "f", &v, true, &d));
	san_record_write(&text, &d);
	CHECK_OK(san_record_read(&a, buf_bytes(&text), &again));
	CHECK(san_disk_eq(&d, &again) && again.is_fc);
	again.lun = 3;
	CHECK(!san_disk_eq(&d, &again));
}
