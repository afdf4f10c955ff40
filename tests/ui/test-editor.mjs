#!/usr/bin/env node
// SPDX-License-Identifier: Apache-2.0
// The pure parts of the dashboard's editor: reading YAML, the patch and the difference.
import { deepStrictEqual, equal, ok, throws } from "node:assert";
import { difference } from "../../ui/difference.js";
import { planPatch } from "../../ui/patch.js";
import { parseYaml, toJson } from "../../ui/yaml.js";

function check(name, run) {
	try {
		run();
		console.log(`PASS ${name}`);
	} catch (e) {
		console.log(`FAIL ${name}: ${e.message}`);
		process.exitCode = 1;
	}
}

let seed = 1;
const random = (n) => (seed = seed * 16807 % 2147483647) % n;
const randomList = (parts, max) => Array.from({ length: random(max) }, () => parts[random(parts.length)]);

// ---- YAML ----

for (const [name, text, json] of [
	["nesting", "a:\n- b: 1\n  c:\n    - - x\n      - z\n-\nd:\ne: {}",
		'{"a":[{"b":1,"c":[["x","z"]]},null],"d":null,"e":{}}'],
	["words", "[yes, Off, ~, null, 'no', yEs]", '[true,false,null,null,"no","yEs"]'],
	["integers", "[9223372036854775807, -0x1F, 0644, 0b11, 1_000, +1]", "[9223372036854775807,-31,420,3,1000,1]"],
	["other_numbers", "[1.5, 1e3, 09, 1.2.3, 500m, _1, 12:30]", '[1.5,1000,9,"1.2.3","500m","_1","12:30"]'],
	["plain", "a: b:c#d  e # f\ng: -h\n  i\n\n  j\n# k", '{"a":"b:c#d  e","g":"-h i\\nj"}'],
	["no_break_space_is_text", "a: \xa0b\xa0", '{"a":"\xa0b\xa0"}'],
	["single_quotes", "'it''s \\n #\n  x'", '"it\'s \\\\n # x"'],
	["double_quotes", '"\\x41\\u00e9\\ud83d\\ude00\\t\\"\\\\ \\\n  b\n\n c"', '"Aé😀\\t\\"\\\\ b\\nc"'],
	["literal", "a: |\n  b: # c\n\n   d\n\n# e\nf: |-\n  g\nh: |+\n  i\n\n",
		'{"a":"b: # c\\n\\n d\\n","f":"g","h":"i\\n\\n"}'],
	["literal_in_a_list", "- |2\n    a\n- |\n- b: |\n    c", '["  a\\n","",{"b":"c\\n"}]'],
	["literal_in_an_open_last_line", "a: |\n  b", '{"a":"b\\n"}'],
	["stripped_literal_in_an_open_last_line", "a: |-\n  b", '{"a":"b"}'],
	["text_that_masters_do_not_quote", "1_0.5: 1_0.5", '{"1_0.5":"1_0.5"}'],
	["characters_that_masters_do_not_escape", '"\x7f\x9b"', '"\x7f\x9b"'],
	["empty_first_document", "---\n# a\n---\nb: c", '{"b":"c"}'],
	["merged_list", "<<: [{a: 1}, {a: 2, b: 2}]", '{"a":1,"b":2}'],
	["folded", "a: >\n  b\n  c\n\n  d\n   e\n  f\n", '{"a":"b c\\nd\\n e\\nf\\n"}'],
	["keys", '__proto__: a\n"b: c": d\n2: e\n1: f\n? long\n: g',
		'{"__proto__":"a","b: c":"d","2":"e","1":"f","long":"g"}'],
	["flow", "{a: [b c, {d}, ], # e\n f: , g: h:i}", '{"a":["b c",{"d":null}],"f":null,"g":"h:i"}'],
	["json", '{\n\t"a":1,\n\t"b":[true,"c"]\n}', '{"a":1,"b":[true,"c"]}'],
	["aliases", "a: &x\n  b: 1\n  c: 2\nd:\n  <<: *x\n  c: 3", '{"a":{"b":1,"c":2},"d":{"b":1,"c":3}}'],
	["text_tag", "a: !!str 010", '{"a":"010"}'],
	["markers", "\ufeff# a\r\n---\r\nb: c\r\n...\r\n---\r\n", '{"b":"c"}'],
]) check(`yaml.${name}`, () => equal(toJson(parseYaml(text)), json));

const laughs = Array.from({ length: 30 }, (_, i) => `k${i + 1}: &a${i + 1} [*a${i}, *a${i}]`).join("\n");

for (const [name, text, message] of [
	["repeated_key", "a: 1\nb: 2\na: 3", /line 3: the key a is repeated/],
	["merge_after_its_key", "a: &x {b: 1}\nc:\n  b: 2\n  <<: *x", /line 4: << repeats the key b/],
	["second_merge_of_a_key", "<<: {a: 1}\n<<: {a: 2}", /line 2: << repeats the key a/],
	["null_key", "a: 1\n~: 2", /line 2: this key needs quotes/],
	["fraction_as_key", "1.10: a", /this key needs quotes/],
	["question_mark_in_brackets", "[?a]", /needs quotes/],
	["control_character", "a: 1\nb: c\x1b[0m", /line 2: .*\\u001b/],
	["unicode_line_break", 'a: "b\x85c"', /\\u0085/],
	["more_indentation", "a:\n  b: 1\n    c: 2", /line 3/],
	["less_indentation", "a:\n    b: 1\n  c: 2", /line 3: the indentation/],
	["less_than_the_first_line", "  a: 1\nb: 2", /line 2/],
	["tab", "a:\n\tb: 1", /line 2: indent with spaces/],
	["colon_in_a_value", "a: b: c", /line 1.*quotes/],
	["colon_without_a_blank", "a: 1\nb:2", /line 2: a key/],
	["list_after_a_key", "a: - b", /line 1: a list/],
	["open_quote", 'a: 1\nb: "c\nd: 2', /line 2: a quote/],
	["open_bracket", "a: [b,\n", /line 1: \] is missing/],
	["escape", '"\\q"', /unknown escape/],
	["tag", "a: !!binary aGk=", /cannot begin with !/],
	["infinity", "a: .inf", /no number/],
	["unknown_anchor", "a: *b", /unknown anchor/],
	["second_document", "a: 1\n---\nb: 2", /line 3: a second document/],
	["second_json_object", "{}\n{}", /line 2/],
	["depth", "[".repeat(5000), /levels/],
	["growing_aliases", `k0: &a0 x\n${laughs}`, /too much/],
]) check(`yaml.refuses_${name}`, () => throws(() => parseYaml(text), message));

check("yaml.random_text_is_read_or_refused", () => {
	const parts = [..."{}[],:#'\"\\|>?-a1 \t\n\n", ": ", "- ", "\n  ", "&a ", "*a", "<<: ", "---", "!!str "];

	for (let i = 0; i < 20000; i++) {
		const text = randomList(parts, 12).join("");
		let json;

		try {
			json = toJson(parseYaml(text));
		} catch (e) {
			ok(e.message.startsWith("YAML, line"), `${JSON.stringify(text)}: ${e.message}`);
			continue;
		}
		equal(toJson(parseYaml(json)), json);
	}
});

// ---- the patch ----

const object = (fields, metadata = "name: a, uid: u") => parseYaml(`{kind: K, metadata: {${metadata}}, ${fields}}`);
const words = (operation) => [...operation].map(([key, value]) => (key === "value" ? toJson(value) : value)).join(" ");

// The last two columns: the operations besides tests, and the paths of conflicts.
for (const [name, base, mine, theirs, changes, conflicts = []] of [
	["no_change", "a: 1", "a: 1", "a: 2", []],
	["other_field", "a: 1, b: 1", "a: 2, b: 1", "a: 1, b: 2, c: 3", ["add /a 2"]],
	["same_change", "a: 1", "a: 2", "a: 2", []],
	["same_field", "s: {a: 1}", "s: {a: 2}", "s: {a: 3}", ["add /s/a 2"], ["s.a"]],
	["removal", "a: 1, b: 1", "b: 1", "a: 1, b: 2", ["remove /a"]],
	["removal_of_a_changed_field", "s: {a: 1}", "", "s: {a: 1, b: 1}", ["remove /s"], ["s"]],
	["change_of_a_removed_field", "s: {a: 1}", "s: {a: 2}", "", ['add /s {"a":2}'], ["s"]],
	["both_begin_a_mapping", "", "s: {a: 1}", "s: {b: 1}", ["add /s/a 1"]],
	["null_is_a_value", "a: 1", "a: null", "a: 1", ["add /a null"]],
	["type", "a: 1", "a: '1'", "a: 1", ['add /a "1"']],
	["big_integer", "a: 9007199254740992", "a: 9007199254740993", "a: 9007199254740992",
		["add /a 9007199254740993"]],
	["awkward_key", "", "a/~1: 1", "", ["add /a~1~01 1"]],
	["status", "status: 1", "", "status: 2", []],
	["plain_list", "l: [1, 2]", "l: [1]", "l: [1, 2, 3]", ["add /l [1]"], ["l"]],
	["other_item", "l: [{name: a}, {name: b}]", "l: [{name: a, v: 1}, {name: b}]",
		"l: [{name: a}, {name: b, v: 2}]", ['add /l [{"name":"a","v":1},{"name":"b","v":2}]']],
	["item_added_by_them", "l: [{port: 1}]", "l: [{port: 1, v: 1}]", "l: [{port: 2}, {port: 1}]",
		['add /l [{"port":2},{"port":1,"v":1}]']],
	["item_removed", "l: [{name: a}, {name: b}]", "l: [{name: b}]", "l: [{name: a}, {name: b, v: 2}]",
		['add /l [{"name":"b","v":2}]']],
	["items_moved", "l: [{name: a}, {name: b}]", "l: [{name: b}, {name: a}]", "l: [{name: a, v: 1}, {name: b}]",
		['add /l [{"name":"b"},{"name":"a","v":1}]']],
	["same_item", "l: [{name: a}]", "l: [{name: a, v: 1}]", "l: [{name: a, v: 2}]",
		['add /l [{"name":"a","v":1}]'], ["l[a].v"]],
	["item_removed_by_them", "l: [{name: a}]", "l: [{name: a, v: 1}]", "l: []",
		['add /l [{"name":"a","v":1}]'], ["l[a]"]],
	["both_add_items", "l: []", "l: [{name: a}]", "l: [{name: b}]", ['add /l [{"name":"a"}]'], ["l"]],
	["repeated_names", "l: [{name: a}]", "l: [{name: a}, {name: a}]", "l: [{name: a, v: 1}]",
		['add /l [{"name":"a"},{"name":"a"}]'], ["l"]],
]) check(`patch.${name}`, () => {
	const plan = planPatch(object(base), object(mine), object(theirs), true);

	deepStrictEqual((parseYaml(plan.patch) ?? []).map(words).filter((line) => !line.startsWith("test")), changes);
	deepStrictEqual(plan.conflicts.map((conflict) => conflict.path), conflicts);
});

check("patch.tests_the_uid_and_what_it_replaces", () => {
	const { patch } = planPatch(object("a: 1, b: 1"), object("a: 2, b: 1, c: 1"), object("a: 3, b: 2"), true);

	deepStrictEqual(parseYaml(patch).map(words),
		['test /metadata/uid "u"', "test /a 3", "add /a 2", "test /c null", "add /c 1"]);
});
check("patch.changes_a_status_that_is_no_subresource", () =>
	ok(planPatch(object("status: 1"), object("status: 2"), object("status: 1"), false).patch));
check("patch.ignores_what_masters_set", () => {
	const { patch, conflicts } = planPatch(
		object("", "name: a, namespace: b, uid: u, resourceVersion: '1'"), object("", "name: a"),
		object("", "name: a, namespace: b, uid: u, resourceVersion: '2'"), true);

	deepStrictEqual([patch, conflicts], ["", []]);
});
check("update.has_both_changes_and_the_current_version", () => {
	const at = (version, more = "") => `name: a, uid: u, resourceVersion: '${version}'${more}`;
	const { update } = planPatch(object("a: 1, b: 1, c: 1, status: 1", at(1)),
		object("a: 2, b: 1, status: 9", at(1, ", labels: {x: z}")), object("a: 1, b: 2, c: 1, status: 2", at(2)), true);

	deepStrictEqual(parseYaml(update), object("a: 2, b: 2, status: 2", at(2, ", labels: {x: z}")));
});

for (const [name, mine, theirs, message] of [
	["a_successor", object("a: 1"), object("", "name: a, uid: v"), /was deleted/],
	["another_name", object("", "name: b"), object(""), /cannot be changed/],
	["another_namespace", object("", "name: a, namespace: b"), object(""), /cannot be changed/],
	["another_version", object("apiVersion: v2"), object(""), /cannot be changed/],
	["an_empty_text", null, object(""), /must be an object/],
]) check(`patch.refuses_${name}`, () => throws(() => planPatch(object(""), mine, theirs, true), message));

// ---- the difference ----

const lines = (letters) => [...letters].map((letter) => `${letter}\n`).join("");

for (const [name, before, after, wanted] of [
	["none", "abc", "abc", ""],
	["replacement", "abc", "axc", " a,-b,+x, c"],
	["at_both_ends", "ab", "xa", "+x, a,-b"],
	["distant_changes", "abcdefghijkl", "bcdefghijklx", "-a, b, c, d,@@, j, k, l,+x"],
]) check(`difference.${name}`, () => equal(difference(lines(before), lines(after)).replaceAll("\n", ","), wanted));

check("difference.has_both_texts", () => {
	for (let i = 0; i < 2000; i++) {
		// So short that all lines are near a change.
		const [a, b] = [0, 1].map(() => `x${randomList("abc", 4).join("")}`.slice(-3));
		const marked = difference(lines(a), lines(b)).split("\n");
		const without = (sign) => marked.filter((line) => line[0] !== sign).map((line) => line[1]).join("");

		if (a !== b) deepStrictEqual([without("+"), without("-")], [a, b]);
	}
});
check("difference.of_long_texts", () => {
	const numbers = (from) => Array.from({ length: 20000 }, (_, i) => from + i).join("\n");

	equal(difference(numbers(0), numbers(1)).split("\n").length, 9);
	equal(difference(numbers(0), numbers(20000)).split("\n").length, 40000);
});
