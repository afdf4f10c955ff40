/* SPDX-License-Identifier: Apache-2.0 */
/* edge/logins/password: hashes of htpasswd. Those of Apache's MD5 and crypt(3) were made by `openssl passwd`. */
#include "base/htpasswd.h"
#include "edge/logins/password.h"
#include "tests/lib/test.h"

TEST(password, formats_of_htpasswd)
{
	static const struct {
		const char *hash, *password;
		bool matches;
	} cases[] = {
		{ "$apr1$abcdefgh$h9FWgUz3n9YxylKLlR5SQ/", "secret", true },
		{ "$apr1$abcdefgh$h9FWgUz3n9YxylKLlR5SQ/", "Secret", false },
		{ "$apr1$xy$IAoav9jLpxZmHK9X26CJR1", "a much longer password than sixteen", true },
		{ "$apr1$abcdefgh", "", false },
		{ "$2y$05$KBCwKxOzLha2MUDgW0PjXeGy8zDyKFegpVV4y0qPBUgij10WNyKY6", "secret", true },
		{ "$2y$05$KBCwKxOzLha2MUDgW0PjXeGy8zDyKFegpVV4y0qPBUgij10WNyKY6", "", false },
		{ "$6$ab$2lDVylRMp48hlYZZFOCx/xnhJEsGPynJ17rt2um9Gb8wX6ygI4uDxg3Bg43pp/"
		  "Hv397hwWfT8mciHws9eE4sR/",
		  "secret", true },
		{ "{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=", "secret", true },
		{ "{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=", "secret2", false },
		{ "{SHA}", "", false },
		{ "abNANd1rDfiNc", "secret", true },
		{ "abNANd1rDfiNc", "secreT", false },
		{ "$y$j75$abcdabcdabcdabcd$vFWAd/oWJw8/08z7c4FKEldqLiTLXPkfA2MpdX6Q1u0", "secret",
		  true },
		{ "{PLAIN}secret", "secret", true },
		{ "{PLAIN}secret", "secre", false },
		{ "secret", "secret", false },
		{ "", "", false },
		{ "*", "*", false },
		/* These would take minutes. */
		{ "$2y$31$KBCwKxOzLha2MUDgW0PjXeGy8zDyKFegpVV4y0qPBUgij10WNyKY6", "secret", false },
		{ "$y$jJT$abcdabcdabcdabcd$x", "secret", false },
		{ "$6$rounds=999999999$ab$x", "secret", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		if (password_matches(cases[i].hash, cases[i].password) != cases[i].matches)
			test_fail(__FILE__, __LINE__, "%s: %s", cases[i].hash, cases[i].password);
}

TEST(password, users_of_a_file)
{
	static const char file[] = "\xef\xbb\xbf"
				   "ann:1\r\n# users\nanna:2:note\n\nbob:3";
	static const struct {
		const char *user, *hash;
	} cases[] = { { "ann", "1" }, { "anna", "2" }, { "bob", "3" },
		      { "an", "" },   { "", "" },      { "# users", "" } };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		if (!bytes_eq_str(htpasswd_find(BYTES_STR(file), BYTES_STR(cases[i].user)),
				  cases[i].hash))
			test_fail(__FILE__, __LINE__, "%s", cases[i].user);
}

TEST(password, a_file_names_its_first_problem)
{
	static const struct {
		const char *file, *why;
		bool usable;
	} cases[] = {
		{ "ann:{PLAIN}a\n", "", true },
		{ "# a\nbob:$2y$13$x\nann:{PLAIN}a", "line 2: the cost of bcrypt may be at most 12",
		  true },
		{ "ann:secret", "line 1: the password is no hash of a known format", false },
		{ "ann\n", "it has no line user:hash", false },
		{ "", "it has no line user:hash", false },
	};
	scoped_arena a = { 0 };
	bool usable;

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const char *why = htpasswd_check_file(&a, BYTES_STR(cases[i].file), &usable);

		CHECK_STR(why == NULL ? "" : why, cases[i].why);
		CHECK_INT(usable, cases[i].usable);
	}
	CHECK(strstr(htpasswd_check_file(&a, BYTES("\xff\xfex\0:\0", 6), &usable), "UTF-16") !=
	      NULL);
}
