// SPDX-License-Identifier: Apache-2.0
// Reads one document of YAML or JSON as kubectl does (YAML 1.1: yes and off are booleans, 0644 is octal).
// Mappings become Maps, so that any key is just a key, and integers BigInts, so that they keep all digits.
// What it does not understand, such as tags other than !!str, is an error with the number of the line.
// So is what kubectl would read differently from the standard, because either reading could surprise the author.

const DEPTH_MAX = 1000, ALIASED_CHARACTERS_MAX = 3 << 20;

const WORDS = [
	[/^(|~|null|Null|NULL)$/, null],
	[/^(y|Y|yes|Yes|YES|true|True|TRUE|on|On|ON)$/, true],
	[/^(n|N|no|No|NO|false|False|FALSE|off|Off|OFF)$/, false],
];
const ESCAPES = new Map(Object.entries({
	0: "\0", a: "\x07", b: "\b", t: "\t", "\t": "\t", n: "\n", v: "\v", f: "\f", r: "\r", e: "\x1b", " ": " ",
	'"': '"', "/": "/", "\\": "\\", N: "\x85", _: "\xa0", L: "\u2028", P: "\u2029",
}));

const SPACE = /(?:[ \t\n]+|#[^\n]*)*/y;
const MARKER = /(?<![^\n])(?:---|\.\.\.)(?![^ \t\n])/y;
const ITEM = /-(?![^ \t\n])/y, LONG_KEY = /\?(?![^ \t\n])/y, COLON = /[ \t]*:(?![^ \t\n])/y;
const DOUBLE_QUOTED = /"[^"\\]*(?:\\[^][^"\\]*)*"/y, SINGLE_QUOTED = /'[^']*(?:''[^']*)*'/y;
const PLAIN_START = /(?=[^-?:,[\]{}#&*!|>'"%@` \t\n]|[-?:][^ \t\n])/y;
// kubectl refuses these characters, or takes them for line breaks. The masters write them as escapes.
const UNPRINTABLE = /(?![\t\n\x7f-\x9f])\p{Cc}|[\x85\u2028\u2029]/u;
// Where text without quotes ends in its line.
const BLOCK_END = /\n|$|:(?![^ \t\n])|[ \t]#/g, FLOW_END = /[\n,[\]{}]|$|:(?![^ \t\n])|[ \t]#/g;

// A single line break is a blank; of several, the first is dropped.
const fold = (space) => space.replace(/[^\n]/g, "").slice(1) || " ";

function trimBlanks(text) {
	let end = text.length;

	while (text[end - 1] === " " || text[end - 1] === "\t") end--;
	return text.slice(0, end);
}

function resolvePlain(text) {
	const word = WORDS.find(([pattern]) => pattern.test(text));
	const integer = /^([-+]?)(0x[\da-f]+|0b[01]+|0o?[0-7]+|0|[1-9]\d*)$/i.exec(text.replace(/(?!^)_/g, ""));

	if (word) return word[1];
	if (integer) return BigInt(`${integer[1]}1`) * BigInt(integer[2].replace(/^0(?=\d)/, "0o"));
	// Unlike in kubectl, 1_0.5 stays a text, because the masters write that text without quotes.
	if (/^[-+]?(\.\d+|\d+(\.\d*)?)(e[-+]?\d+)?$/i.test(text) && Number.isFinite(Number(text))) return Number(text);
	return text;
}

// The lines of a scalar that begins with ">". Indented lines keep their breaks.
function foldLines(text) {
	return text.replace(/(?<![^\n])([^ \t\n][^\n]*)(\n+)(?=[^ \t\n])/g, (_, line, breaks) => line + fold(breaks));
}

class Reader {
	at = 0;
	depth = 0;
	aliased = 0; // The characters that aliases have stood for.
	anchors = new Map();

	constructor(text) {
		this.text = text;
	}

	fail(problem, at = this.at) {
		throw new Error(`YAML, line ${this.text.slice(0, at).split("\n").length}: ${problem}.`);
	}

	peek(pattern) {
		pattern.lastIndex = this.at;
		return pattern.exec(this.text);
	}

	take(pattern) {
		const found = this.peek(pattern);

		if (found) this.at += found[0].length;
		return found;
	}

	get column() {
		return this.at === 0 ? 0 : this.at - this.text.lastIndexOf("\n", this.at - 1) - 1;
	}

	get beginsLine() {
		return /^[ \t]*$/.test(this.text.slice(this.at - this.column, this.at));
	}

	// Moves to the next content. False at the end of the document.
	next() {
		this.take(SPACE);
		if (this.at === this.text.length || this.peek(MARKER)) return false;
		if (/^ *\t/.test(this.text.slice(this.at - this.column, this.at))) {
			this.fail("indent with spaces, not tabs");
		}
		return true;
	}

	// Whether the collection at this column has another entry.
	continuesAt(column) {
		if (!this.next()) return false;
		if (!this.beginsLine) this.fail("unexpected text after the value; a value with \": \" needs quotes");
		if (this.column > column) this.fail("the indentation does not fit the lines above");
		return this.column === column;
	}

	// ---- scalars ----

	unescape(escape) {
		if (escape[1] === "\n") return escape.replace(/[^\n]/g, "").slice(1);
		if (ESCAPES.has(escape[1])) return ESCAPES.get(escape[1]);
		const code = parseInt(escape.slice(2), 16);

		return code <= 0x10ffff ? String.fromCodePoint(code) : this.fail(`unknown escape ${escape}`);
	}

	// Undefined if no quote is next.
	quoted() {
		const quote = this.text[this.at];

		if (quote !== '"' && quote !== "'") return undefined;
		const found = this.take(quote === '"' ? DOUBLE_QUOTED : SINGLE_QUOTED) ||
			this.fail("a quote is not closed");
		const inner = found[0].slice(1, -1), space = (part) => (part.includes("\n") ? fold(part) : part);

		if (quote === "'") return inner.replace(/[ \t\n]+/g, space).replaceAll("''", "'");
		return inner.replace(/\\(?:x[\da-fA-F]{2}|u[\da-fA-F]{4}|U[\da-fA-F]{8}|\n[ \t\n]*|[^])|[ \t\n]+/g,
			(part) => (part[0] === "\\" ? this.unescape(part) : space(part)));
	}

	plainLine(end) {
		const text = trimBlanks(this.text.slice(this.at, this.peek(end).index));

		this.at += text.length;
		return text;
	}

	// Continues in lines that are indented by more than `parent`.
	plain(parent, end) {
		if (!this.peek(PLAIN_START)) this.fail(`a value cannot begin with ${this.text[this.at] ?? "the end"}`);
		for (let text = this.plainLine(end); ;) {
			const before = this.at, space = this.take(/[ \t]*\n[ \t\n]*/y);
			const continues = space && this.column > parent &&
				!this.peek(MARKER) && this.text[this.at] !== "#";
			const line = continues && this.plainLine(end);

			if (!line) {
				this.at = before;
				return text;
			}
			text += fold(space[0]) + line;
		}
	}

	blockScalar(parent) {
		const header = this.take(/([|>])([1-9][-+]?|[-+]?[1-9]?)(?:[ \t]+#[^\n]*|[ \t]*)(?:\n|$)/y);

		if (!header) this.fail("the text must begin in the line after | or >");
		const [, style, options] = header, given = Number(options.replace(/\D/, ""));
		const first = this.peek(/(?: *\n)*( *)/y)[1].length;
		const indent = given ? Math.max(parent, 0) + given : Math.max(first, parent + 1, 1);
		const line = new RegExp(` {${indent}}([^\\n]*\\n?)| *(\\n)`, "y");
		let text = "", found;

		while ((found = this.take(line))) text += found[1] ?? found[2];
		if (style === ">") text = foldLines(text);
		if (options.includes("+")) return text;
		const body = text.replace(/(?<!\n)\n+$/, "");

		return options.includes("-") || body === "" || body === text ? body : `${body}\n`;
	}

	// A value that is no block collection. `asText`: it has the tag !!str.
	leaf(parent, end, asText) {
		if (this.take(/\[/y)) return this.flowList();
		if (this.take(/\{/y)) return this.flowMapping();
		const quoted = this.quoted();

		if (quoted !== undefined) return quoted;
		const text = this.plain(parent, end);

		if (asText) return text;
		if (/^([-+]?\.(inf|Inf|INF)|\.(nan|NaN|NAN))$/.test(text)) this.fail(`JSON has no number ${text}`);
		return resolvePlain(text);
	}

	// Handles an alias, an anchor and a tag. read(asText) reads the value itself.
	node(read) {
		const alias = this.take(/[ \t]*\*([\w-]+)/y);

		if (alias) {
			const anchor = this.anchors.get(alias[1]) || this.fail(`unknown anchor ${alias[1]}`);

			this.aliased += anchor.size;
			if (this.aliased > ALIASED_CHARACTERS_MAX) this.fail("the aliases stand for too much text");
			return anchor.value;
		}
		const name = this.take(/[ \t]*&([\w-]+)/y), start = this.at + this.aliased;

		if (++this.depth > DEPTH_MAX) this.fail(`there are more than ${DEPTH_MAX} levels`);
		const value = read(Boolean(this.take(/[ \t]*!!str(?![^ \t\n])/y)));

		this.depth--;
		if (name) this.anchors.set(name[1], { value, size: this.at + this.aliased - start });
		return value;
	}

	// ---- collections ----

	// entries: [{ key, value, at }]. The key << without quotes adds what the mapping lacks from others.
	toMap(entries) {
		const map = new Map(), defaults = [];

		for (const { key, value, at } of entries) {
			if (key instanceof Map || Array.isArray(key)) this.fail("a key must be a text", at);
			if (key === null || typeof key === "number") this.fail("this key needs quotes", at);
			if (map.has(String(key))) this.fail(`the key ${key} is repeated`, at);
			if (key === "<<" && this.text[at] === "<") {
				defaults.push(...this.merged(value, [map, ...defaults], at));
			} else {
				map.set(String(key), value);
			}
		}
		return new Map([...defaults.reverse().flatMap((other) => [...other]), ...map]);
	}

	// The mappings that << names. In kubectl they override the keys of `earlier`, and by the standard they do not.
	merged(value, earlier, at) {
		const mappings = [value].flat();

		if (!mappings.every((other) => other instanceof Map)) this.fail("<< needs mappings", at);
		for (const key of mappings.flatMap((other) => [...other.keys()])) {
			if (earlier.some((map) => map.has(key))) this.fail(`<< repeats the key ${key}; put << first`, at);
		}
		return mappings;
	}

	flowValue() {
		this.take(SPACE);
		return this.node((asText) => {
			this.take(SPACE);
			if (this.peek(/\?/y)) this.fail("a value that begins with ? needs quotes");
			return this.peek(/[,}]/y) ? null : this.leaf(-1, FLOW_END, asText);
		});
	}

	flowEntries(closer, readEntry) {
		const entries = [], start = this.at;

		for (this.take(SPACE); this.text[this.at] !== closer; this.take(SPACE)) {
			if (this.at === this.text.length) this.fail(`${closer} is missing`, start);
			if (this.peek(/[,}]/y)) this.fail("a value is missing");
			entries.push(readEntry());
			this.take(SPACE);
			if (!this.take(/,/y) && this.text[this.at] !== closer) {
				this.fail(`a comma or ${closer} is missing`);
			}
		}
		this.at++;
		return entries;
	}

	flowList() {
		return this.flowEntries("]", () => this.flowValue());
	}

	flowMapping() {
		return this.toMap(this.flowEntries("}", () => {
			const at = this.at, key = this.flowValue();

			this.take(SPACE);
			return { at, key, value: this.take(/:/y) && this.flowValue() };
		}));
	}

	// Takes a key with its colon. Undefined if none is next.
	key() {
		const start = this.at;
		let key = this.quoted();

		if (key === undefined && this.peek(PLAIN_START)) key = resolvePlain(this.plainLine(BLOCK_END));
		if (key !== undefined && this.take(COLON)) return key;
		this.at = start;
		return undefined;
	}

	longKey(column) {
		const key = this.block(column, false);

		return this.continuesAt(column) && this.take(COLON) ? key : undefined;
	}

	blockMapping(column) {
		const entries = [];

		do {
			const at = this.at, key = this.take(LONG_KEY) ? this.longKey(column) : this.key();

			if (key === undefined) this.fail("a key with a colon and a blank is expected");
			entries.push({ at, key, value: this.block(column, true) });
		} while (this.continuesAt(column));
		return this.toMap(entries);
	}

	blockList(column) {
		const items = [];

		while (this.take(ITEM)) {
			items.push(this.block(column, false));
			if (!this.continuesAt(column)) break;
		}
		return items;
	}

	// The value after a key or a dash at the column `parent`. A list below a key needs no indentation.
	block(parent, afterKey) {
		return this.node((asText) => {
			if (!this.next()) return null;
			const { at, column, beginsLine } = this, isList = this.peek(ITEM);

			if (beginsLine && column <= parent && !(afterKey && isList && column === parent)) return null;
			if (this.peek(/[|>]/y)) return this.blockScalar(parent);
			if (afterKey && !beginsLine) {
				if (isList) this.fail("a list must begin in the line after its key");
				return this.leaf(parent, BLOCK_END, asText);
			}
			if (isList) return this.blockList(column);
			const isMapping = this.peek(LONG_KEY) || this.key() !== undefined;

			this.at = at;
			return isMapping ? this.blockMapping(column) : this.leaf(parent, BLOCK_END, asText);
		});
	}
}

// kubectl ends the last line too, which decides whether a text after | or > ends with a line break.
export const withFinalBreak = (text) => (text.endsWith("\n") ? text : `${text}\n`);

export function parseYaml(text) {
	const reader = new Reader(withFinalBreak(text.replace(/^\uFEFF/, "").replace(/\r\n?/g, "\n")));
	const unprintable = UNPRINTABLE.exec(reader.text);

	if (unprintable) {
		const code = unprintable[0].charCodeAt(0).toString(16).padStart(4, "0");

		reader.fail(`remove an invisible character, or write it as \\u${code} in double quotes`, unprintable.index);
	}
	reader.take(SPACE);
	while (reader.take(MARKER)) reader.take(SPACE);
	const value = reader.block(-1, false);

	if (reader.next()) reader.fail("unexpected text; check the indentation");
	while (reader.take(MARKER)) reader.take(SPACE);
	if (reader.at < reader.text.length) reader.fail("a second document begins; enter one object at a time");
	return value;
}

// Of what parseYaml returns.
export function toJson(value) {
	const member = ([key, inner]) => `${JSON.stringify(key)}:${toJson(inner)}`;

	if (value instanceof Map) return `{${[...value].map(member).join(",")}}`;
	if (Array.isArray(value)) return `[${value.map(toJson).join(",")}]`;
	return typeof value === "bigint" ? String(value) : JSON.stringify(value);
}
