/* SPDX-License-Identifier: Apache-2.0 */
/* The file of static tokens. */
#include "api/server/auth/authn_file.h"
#include "tests/unit/api_server/auth/auth_fixture.h"

static const struct {
	const char *text, *token, *user, *uid, *groups;
} file_cases[] = {
	{ "t1,ann,1\n", "t1", "ann", "1", "" },
	{ "t1,ann,1,\"a,b\"\r\nt2,bob,2,c\n", "t1", "ann", "1", "a b " },
	{ "t1,ann,1,\"a,b\"\r\nt2,bob,2,c\n", "t2", "bob", "2", "c " },
	{ "t1,ann,1\n\nt1,zoe,3", "t1", "zoe", "3", "" },
	{ "\"t,\"\"1\",ann,1\n", "t,\"1", "ann", "1", "" },
	{ "t1,ann,1\n", "t", NULL, NULL, NULL },
	{ ",ann,1\n", "", NULL, NULL, NULL },
	{ "t1,,1\n", "t1", NULL, NULL, NULL },
	{ "user,token,uid\nann,t1,1\n", "ann", NULL, NULL, NULL },
	{ "user,token,uid\nann,t1,1\n", "user", NULL, NULL, NULL },
	{ "# Staff\nAccount,UID,API Token\nann,1,t1\n", "ann", NULL, NULL, NULL },
	{ "Benutzer,Token,Nummer\nann,t1,1\n", "ann", NULL, NULL, NULL },
	{ "t1,ann,1\ntoken,user,uid\n", "token", NULL, NULL, NULL },
	{ "name,key,id,groups\nann,t1,1,a\n", "ann", NULL, NULL, NULL },
	{ "Secret,User name,UID\nt1,ann,1\n", "Secret", NULL, NULL, NULL },
	{ "Secret,User name,UID\nt1,ann,1\n", "t1", "ann", "1", "" },
	{ "t1,token,1\n", "t1", "token", "1", "" },
	{ "t1,user,uid,group\n", "t1", "user", "uid", "group " },
	{ "Token,User,UID\nt1,ann,1\n", "Token", NULL, NULL, NULL },
	{ "# Say \"who\n#t1,ann,1\n", "#t1", NULL, NULL, NULL },
	{ "# Say \"who\n#t1,ann,1\n", "t1", NULL, NULL, NULL },
	{ "\"#t1\",ann,1\n", "#t1", "ann", "1", "" },
	{ "\xef\xbb\xbft1,ann,1\n", "t1", "ann", "1", "" },
	{ "t1,ann,1\rt2,bob,2\r", "t2", "bob", "2", "" },
	{ " t1 , ann,\t1, \"a, b\" \n", "t1", "ann", "1", "a b " },
	{ "t1,ann,1,a,b,,\n", "t1", "ann", "1", "a b " },
};

TEST(token_file, is_parsed_as_csv)
{
	for (size_t i = 0; i < ARRAY_SIZE(file_cases); i++) {
		struct token_file *file;
		struct user u = { 0 };
		scoped_buf groups = { 0 };
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		CHECK_OK(token_file_parse(BYTES_STR(file_cases[i].text), &file));
		if (token_file_find(file, BYTES_STR(file_cases[i].token), &a, &u) !=
		    (file_cases[i].user != NULL))
			test_fail(__FILE__, __LINE__, "case %zu", i);
		for (size_t g = 0; g < u.group_count; g++)
			buf_printf(&groups, "%s ", u.groups[g]);
		buf_add_byte(&groups, '\0');
		if (file_cases[i].user != NULL) {
			CHECK_STR(u.name, file_cases[i].user);
			CHECK_STR(u.uid, file_cases[i].uid);
			CHECK_STR((const char *)groups.data, file_cases[i].groups);
		}
		token_file_free(file);
	}
}

TEST(token_file, utf16_is_read)
{
	static const char little[] = "\xff\xfet\0,\0\xe9\0\x3d\xd8\x00\xde,\0\r\0\n\0";
	char text[sizeof(little) - 1];
	scoped_arena a = { 0 };

	for (size_t swap = 0; swap < 2; swap++) {
		struct token_file *file;
		struct user u;

		for (size_t i = 0; i < sizeof(text); i++)
			text[i] = little[i ^ swap];
		CHECK_OK(token_file_parse(BYTES(text, sizeof(text)), &file));
		CHECK(token_file_find(file, BYTES_STR("t"), &a, &u));
		CHECK_STR(u.name, "\xc3\xa9\xf0\x9f\x98\x80");
		token_file_free(file);
	}
}

TEST(token_file, what_is_ignored_or_guessed_is_reported_with_its_line)
{
	static const char *const want[] = { "line 1: is taken for a header", "line 4: all columns",
					    "line 5: has no token or no user", "line 4: is ignored",
					    "line 7: the token in the first column is short" };
	struct token_file *file;

	CHECK_OK(token_file_parse(
		BYTES_STR("token,user,uid\n\n# "
			  "x\nlong-enough-1,a,1,g,h\nu,,2\nlong-enough-1,b,3\nv,c,4"),
		&file));
	CHECK_INT(value_count(token_file_warnings(file)), ARRAY_SIZE(want));
	for (size_t i = 0; i < ARRAY_SIZE(want); i++)
		CHECK(strstr(value_chars(value_at(token_file_warnings(file), i)), want[i]) != NULL);
	token_file_free(file);
	CHECK_ERR_TEXT(token_file_parse(BYTES_STR("t,\"a\nb\",1\nt;b;2"), &file), ERR_INVALID,
		       "line 3: at least 3 columns (token, user name, user uid) separated by "
		       "commas, found 1");
}

TEST(token_file, invalid_csv_is_refused)
{
	struct token_file *file;

	CHECK_OK(token_file_parse(BYTES_STR("uid,user,token\n1,ann,t1\n"), &file));
	CHECK_ERR(token_file_check(file), ERR_INVALID);
	token_file_free(file);
	CHECK_ERR(token_file_parse(BYTES_STR("t1,ann\n"), &file), ERR_INVALID);
	CHECK_ERR(token_file_parse(BYTES_STR("t1,\"ann,1\n"), &file), ERR_INVALID);
}
