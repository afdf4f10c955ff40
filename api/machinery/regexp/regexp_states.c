/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: a regular expression matcher that simulates an NFA (Thompson, "Regular expression search
 * algorithm", 1968; https://swtch.com/~rsc/regexp/regexp1.html).
 *
 *   text --parse--> nodes --emit--> instructions; each character advances all states together
 *
 * A state is an instruction that waits for a character. There are at most as many states as
 * instructions, so the time is linear in the length of the text.
 */
#include "api/machinery/regexp/regexp_states.h"

#include "base/array.h"

#define INSTRUCTIONS_MAX 20000
#define ENDLESS          (-1)
/* See regexp_new_within. */
#define CLASS_STEPS  1000
#define NODE_STEPS   8
#define LOOKUP_STEPS 25 /* For asking PCRE2 whether a class has a character. */

enum node_type { NODE_EMPTY, NODE_ONE, NODE_ROW, NODE_CHOICE, NODE_REPEAT };
enum op {
	OP_CHARACTER, /* x: code point */
	OP_SET,       /* x: index of the set */
	OP_ANY,
	OP_NOT_NEWLINE,
	OP_AT,          /* x: required position */
	OP_SPLIT,       /* Continues at x and y, and prefers x ... */
	OP_SPLIT_LATER, /* ... or y. */
	OP_JUMP,
	OP_MATCH,
};
enum at { AT_START, AT_END, AT_LINE_START, AT_LINE_END, AT_WORD_EDGE, AT_NO_WORD_EDGE };

struct node {
	uint8_t type;
	uint8_t op; /* For NODE_ONE. */
	uint32_t x;
	int min, max;
	bool lazy; /* Prefer fewer repetitions. */
	struct node *first, *last, *next;
};

struct instruction {
	uint8_t op;
	uint32_t x, y;
};

struct set {
	uint64_t ascii[2];
	bool others; /* Includes all non-ASCII characters, if there is no class. */
	struct regexp_class *characters;
};

struct regexp_states {
	struct instruction *code;
	size_t count, cap;
	struct set *sets;
	size_t set_count;
	int64_t steps; /* Left for compiling. */
};

struct parser {
	struct arena arena;
	struct bytes text;
	size_t at;
	bool any_case, lines, dot_all, lazy; /* Flags i, m, s, U. */
	bool unknown;                        /* The pattern has an unsupported part. */
	struct regexp_states *states;
};

/* ---- characters ---- */

/* Reads the character at `at` and advances it. */
static uint32_t next_character(struct bytes text, size_t *at)
{
	uint8_t c = text.data[(*at)++];
	int more = c >= 0xf0 ? 3 : c >= 0xe0 ? 2 : c >= 0xc0 ? 1 : 0;
	uint32_t point = more == 0 ? c : c & (0x3fU >> more);

	for (; more > 0 && *at < text.len && (text.data[*at] & 0xc0) == 0x80; more--)
		point = point << 6 | (text.data[(*at)++] & 0x3f);
	return point;
}

static bool is_digit(uint32_t c)
{
	return c >= '0' && c <= '9';
}

static bool is_letter(uint32_t c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

static bool is_word(uint32_t c)
{
	return is_digit(c) || is_letter(c) || c == '_';
}

static void add_range(struct set *s, uint32_t from, uint32_t to)
{
	for (uint32_t c = from; c <= to && c < 128; c++)
		s->ascii[c / 64] |= UINT64_C(1) << (c % 64);
}

/* ---- parser ---- */

static uint8_t peek_byte(const struct parser *p, size_t ahead)
{
	return p->at + ahead < p->text.len ? p->text.data[p->at + ahead] : 0;
}

static struct node *new_node(struct parser *p, enum node_type type)
{
	struct node *n = ARENA_NEW(&p->arena, struct node);

	n->type = (uint8_t)type;
	return n;
}

static void append_node(struct node *to, struct node *n)
{
	if (to->last == NULL)
		to->first = n;
	else
		to->last->next = n;
	to->last = n;
}

static struct node *make_matcher(struct parser *p, enum op op, uint32_t x)
{
	struct node *n = new_node(p, NODE_ONE);

	n->op = (uint8_t)op;
	n->x = x;
	return n;
}

static struct node *of_set(struct parser *p, const struct set *s)
{
	struct regexp_states *states = p->states;

	ARRAY_RESIZE(states->sets, states->set_count + 1);
	states->sets[states->set_count] = *s;
	return make_matcher(p, OP_SET, (uint32_t)states->set_count++);
}

/* A node for the source text from `from` to here, as a character class of PCRE2. */
static struct node *make_class(struct parser *p, size_t from)
{
	struct set s = { 0 };

	p->states->steps -= CLASS_STEPS;
	if (p->states->steps >= 0)
		s.characters =
			regexp_class_new(BYTES(p->text.data + from, p->at - from), p->any_case);
	if (s.characters == NULL)
		p->unknown = true;
	else
		regexp_class_list_ascii(s.characters, s.ascii);
	return of_set(p, &s);
}

static struct node *make_literal(struct parser *p, uint32_t c, size_t from)
{
	const uint32_t lower = c | 0x20, upper = c & ~0x20U;
	struct set s = { 0 };

	if (!p->any_case || (c < 128 && !is_letter(c)))
		return make_matcher(p, OP_CHARACTER, c);
	/* The Kelvin sign and the long s are cases of these two. */
	if (c >= 128 || lower == 'k' || lower == 's')
		return make_class(p, from);
	add_range(&s, lower, lower);
	add_range(&s, upper, upper);
	return of_set(p, &s);
}

/* Adds \d and others to the set. */
static bool put_short(struct set *s, uint8_t letter)
{
	struct set found = { .others = letter < 'a' };

	switch (letter | 0x20) {
	case 'd':
		add_range(&found, '0', '9');
		break;
	case 's':
		add_range(&found, '\t', '\n');
		add_range(&found, '\f', '\r');
		add_range(&found, ' ', ' ');
		break;
	case 'w':
		add_range(&found, '0', '9');
		add_range(&found, 'A', 'Z');
		add_range(&found, 'a', 'z');
		add_range(&found, '_', '_');
		break;
	default:
		return false;
	}
	for (size_t i = 0; i < 2; i++)
		s->ascii[i] |= letter < 'a' ? ~found.ascii[i] : found.ascii[i];
	s->others = s->others || found.others;
	return true;
}

static uint32_t hex_number(struct parser *p)
{
	bool braces = peek_byte(p, 0) == '{';
	uint32_t n = 0;

	p->at += braces;
	for (int i = 0; braces ? peek_byte(p, 0) != '}' && p->at < p->text.len : i < 2; i++) {
		uint8_t c = peek_byte(p, 0);

		n = n << 4 | (uint32_t)(is_digit(c) ? c - '0' : (c | 0x20) - 'a' + 10);
		p->at++;
	}
	p->at += braces;
	return n;
}

/* The character of an escape sequence. Its syntax has been checked. */
static uint32_t read_escaped(struct parser *p)
{
	static const char names[] = "afnrtv", codes[] = "\a\f\n\r\t\v";
	uint8_t c = peek_byte(p, 0);
	const char *at = c == 0 ? NULL : strchr(names, c);
	uint32_t n = 0;

	if (at != NULL || c == 'x') {
		p->at++;
		return c == 'x' ? hex_number(p) : (uint8_t)codes[at - names];
	}
	if (!is_digit(c))
		return next_character(p->text, &p->at);
	for (int i = 0; i < 3 && peek_byte(p, 0) >= '0' && peek_byte(p, 0) <= '7'; i++)
		n = n << 3 | (uint32_t)(p->text.data[p->at++] - '0');
	return n;
}

/* "L" or "{Greek}". Its syntax has been checked. */
static void skip_property(struct parser *p)
{
	size_t from = p->at;

	while (peek_byte(p, 0) != '}' && p->text.data[from] == '{')
		p->at++;
	p->at++;
}

/* After the backslash at `from`. */
static struct node *parse_escape(struct parser *p, size_t from)
{
	static const struct {
		char letter;
		enum at at;
	} places[] = {
		{ 'A', AT_START }, { 'z', AT_END }, { 'b', AT_WORD_EDGE }, { 'B', AT_NO_WORD_EDGE }
	};
	uint8_t c = peek_byte(p, 0);
	struct set s = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(places); i++) {
		if (c == places[i].letter) {
			p->at++;
			return make_matcher(p, OP_AT, places[i].at);
		}
	}
	if (put_short(&s, c)) {
		p->at++;
		return of_set(p, &s);
	}
	if (c == 'p' || c == 'P') {
		p->at++;
		skip_property(p);
		return make_class(p, from);
	}
	p->unknown = p->unknown || c == 'Q' || c == 'C';
	return make_literal(p, read_escaped(p), from);
}

/* Reads one end of a range. Returns false if it is a class, which is then added to the set. */
static bool class_character(struct parser *p, struct set *s, bool *simple, uint32_t *ret)
{
	if (peek_byte(p, 0) == '[' && peek_byte(p, 1) == ':') {
		const uint8_t *end = memmem(p->text.data + p->at, p->text.len - p->at, ":]", 2);

		if (end != NULL) {
			*simple = false;
			p->at = (size_t)(end - p->text.data) + 2;
			return false;
		}
	}
	if (peek_byte(p, 0) != '\\') {
		*ret = next_character(p->text, &p->at);
		return true;
	}
	p->at++;
	if (put_short(s, peek_byte(p, 0))) {
		p->at++;
		return false;
	}
	if ((peek_byte(p, 0) | 0x20) == 'p') {
		*simple = false;
		p->at++;
		skip_property(p);
		return false;
	}
	*ret = read_escaped(p);
	return true;
}

/* After the bracket at `from`. */
static struct node *parse_class(struct parser *p, size_t from)
{
	bool negated = peek_byte(p, 0) == '^', simple = !p->any_case;
	struct set s = { 0 };

	p->at += negated;
	for (bool first = true; p->at < p->text.len && (first || peek_byte(p, 0) != ']');
	     first = false) {
		uint32_t low, high;

		if (!class_character(p, &s, &simple, &low))
			continue;
		high = low;
		if (peek_byte(p, 0) == '-' && peek_byte(p, 1) != ']' && p->at + 1 < p->text.len) {
			p->at++;
			if (!class_character(p, &s, &simple, &high))
				simple = false;
		}
		simple = simple && high < 128;
		add_range(&s, low, high);
	}
	p->at++;
	if (!simple)
		return make_class(p, from);
	for (size_t i = 0; i < 2 && negated; i++)
		s.ascii[i] = ~s.ascii[i];
	s.others = s.others != negated;
	return of_set(p, &s);
}

static struct node *parse_choice(struct parser *p);

/* After "(?": flags for the rest of the group, or for a group of their own. */
static struct node *parse_flags(struct parser *p, bool *ret_group)
{
	bool on = true;
	uint8_t c;

	if (peek_byte(p, 0) == 'P' || peek_byte(p, 0) == '<') { /* A group name. */
		while (p->at < p->text.len && p->text.data[p->at] != '>')
			p->at++;
		p->at++;
		*ret_group = true;
		return NULL;
	}
	for (c = peek_byte(p, 0); c != ':' && c != ')' && c != 0; c = peek_byte(p, 0)) {
		on = on && c != '-';
		p->any_case = c == 'i' ? on : p->any_case;
		p->lines = c == 'm' ? on : p->lines;
		p->dot_all = c == 's' ? on : p->dot_all;
		p->lazy = c == 'U' ? on : p->lazy;
		p->at++;
	}
	p->at++;
	*ret_group = c == ':';
	return new_node(p, NODE_EMPTY);
}

static struct node *parse_group(struct parser *p)
{
	const struct parser before = *p;
	struct node *n = NULL;
	bool is_group = true;

	if (peek_byte(p, 0) == '?') {
		p->at++;
		n = parse_flags(p, &is_group);
	}
	if (!is_group)
		return n;
	n = parse_choice(p);
	p->at++;
	p->any_case = before.any_case;
	p->lines = before.lines;
	p->dot_all = before.dot_all;
	p->lazy = before.lazy;
	return n;
}

static struct node *parse_atom(struct parser *p)
{
	size_t from = p->at;
	uint32_t c = next_character(p->text, &p->at);

	switch (c) {
	case '(':
		return parse_group(p);
	case '[':
		return parse_class(p, from);
	case '\\':
		return parse_escape(p, from);
	case '.':
		return make_matcher(p, p->dot_all ? OP_ANY : OP_NOT_NEWLINE, 0);
	case '^':
		return make_matcher(p, OP_AT, p->lines ? AT_LINE_START : AT_START);
	case '$':
		return make_matcher(p, OP_AT, p->lines ? AT_LINE_END : AT_END);
	default:
		return make_literal(p, c, from);
	}
}

static bool read_number(struct parser *p, size_t *at, int *ret)
{
	size_t from = *at;

	for (*ret = 0; *at < p->text.len && is_digit(p->text.data[*at]); (*at)++)
		*ret = min(*ret * 10 + p->text.data[*at] - '0', INSTRUCTIONS_MAX);
	return *at > from;
}

/* Reads "*", "{2,5}" and others. Returns false if there is no repetition. */
static bool read_repetition(struct parser *p, int *ret_min, int *ret_max)
{
	size_t at = p->at + 1;
	uint8_t c = peek_byte(p, 0);

	*ret_min = c == '+';
	*ret_max = c == '?' ? 1 : ENDLESS;
	if (c != '*' && c != '+' && c != '?') {
		if (c != '{' || !read_number(p, &at, ret_min))
			return false;
		*ret_max = *ret_min;
		if (at < p->text.len && p->text.data[at] == ',') {
			at++;
			if (!read_number(p, &at, ret_max))
				*ret_max = ENDLESS;
		}
		if (at >= p->text.len || p->text.data[at] != '}')
			return false;
		at++;
	}
	p->at = at;
	return true;
}

static struct node *parse_sequence(struct parser *p)
{
	struct node *all = new_node(p, NODE_ROW);

	while (p->at < p->text.len && peek_byte(p, 0) != '|' && peek_byte(p, 0) != ')') {
		struct node *n = parse_atom(p), *r;
		int min, max;

		if (read_repetition(p, &min, &max)) {
			r = new_node(p, NODE_REPEAT);
			r->first = n;
			r->min = min;
			r->max = max;
			r->lazy = p->lazy != (peek_byte(p, 0) == '?');
			p->at += peek_byte(p, 0) == '?';
			n = r;
		}
		append_node(all, n);
	}
	return all;
}

static struct node *parse_choice(struct parser *p)
{
	struct node *all = new_node(p, NODE_CHOICE);

	append_node(all, parse_sequence(p));
	while (peek_byte(p, 0) == '|') {
		p->at++;
		append_node(all, parse_sequence(p));
	}
	return all;
}

/* ---- code generator ---- */

static uint32_t add_instruction(struct regexp_states *s, enum op op, uint32_t x, uint32_t y)
{
	ARRAY_GROW(s->code, s->count, s->cap);
	s->code[s->count] = (struct instruction){ (uint8_t)op, x, y };
	return (uint32_t)s->count++;
}

static void emit_node(struct regexp_states *s, const struct node *n);

static void emit_choice(struct regexp_states *s, const struct node *n)
{
	uint32_t ends = UINT32_MAX; /* Jumps to the end, linked from the last to the first. */

	for (const struct node *c = n->first; c != NULL; c = c->next) {
		uint32_t split = c->next == NULL
					 ? 0
					 : add_instruction(s, OP_SPLIT, (uint32_t)s->count + 1, 0);

		emit_node(s, c);
		if (c->next == NULL)
			break;
		ends = add_instruction(s, OP_JUMP, ends, 0);
		s->code[split].y = (uint32_t)s->count;
	}
	while (ends != UINT32_MAX) {
		uint32_t before = s->code[ends].x;

		s->code[ends].x = (uint32_t)s->count;
		ends = before;
	}
}

static void emit_repeat(struct regexp_states *s, const struct node *n)
{
	const enum op split = n->lazy ? OP_SPLIT_LATER : OP_SPLIT;
	uint32_t start, ends = UINT32_MAX;

	for (int i = 0; i < n->min && s->count <= INSTRUCTIONS_MAX; i++) {
		size_t before = s->count;

		emit_node(s, n->first);
		if (s->count == before) /* The repeated part is empty. */
			break;
	}
	if (n->max == ENDLESS) {
		start = add_instruction(s, split, (uint32_t)s->count + 1, 0);
		emit_node(s, n->first);
		add_instruction(s, OP_JUMP, start, 0);
		s->code[start].y = (uint32_t)s->count;
		return;
	}
	for (int i = n->min; i < n->max && s->count <= INSTRUCTIONS_MAX; i++) {
		ends = add_instruction(s, split, (uint32_t)s->count + 1, ends);
		emit_node(s, n->first);
	}
	while (ends != UINT32_MAX) {
		uint32_t before = s->code[ends].y;

		s->code[ends].y = (uint32_t)s->count;
		ends = before;
	}
}

static void emit_node(struct regexp_states *s, const struct node *n)
{
	s->steps -= NODE_STEPS;
	if (s->count > INSTRUCTIONS_MAX || s->steps < 0)
		return;
	switch (n->type) {
	case NODE_ONE:
		add_instruction(s, (enum op)n->op, n->x, 0);
		break;
	case NODE_ROW:
		for (const struct node *c = n->first; c != NULL; c = c->next)
			emit_node(s, c);
		break;
	case NODE_CHOICE:
		emit_choice(s, n);
		break;
	case NODE_REPEAT:
		emit_repeat(s, n);
		break;
	default:
		break;
	}
}

struct regexp_states *regexp_states_new(struct bytes pattern, int64_t *steps)
{
	struct regexp_states *s = NEW(struct regexp_states);
	struct parser p = { .text = pattern, .states = s };
	const struct node *all;

	s->steps = *steps;
	arena_init(&p.arena, 0);
	all = parse_choice(&p);
	if (!p.unknown)
		emit_node(s, all);
	arena_deinit(&p.arena);
	add_instruction(s, OP_MATCH, 0, 0);
	*steps = s->steps;
	if (!p.unknown && s->count <= INSTRUCTIONS_MAX && s->steps >= 0)
		return s;
	regexp_states_free(s);
	return NULL;
}

void regexp_states_free(struct regexp_states *s)
{
	if (s == NULL)
		return;
	for (size_t i = 0; i < s->set_count; i++)
		regexp_class_free(s->sets[i].characters);
	free(s->sets);
	free(s->code);
	free(s);
}

/* ---- search ---- */

/*
 * States at a position of the text, by priority: earlier start of the match first, then the
 * preference of the pattern. `where` maps an instruction to its index in `all`, if it is in there.
 */
struct state_list {
	uint32_t *all, *where;
	size_t *starts; /* Start of the match for each state. */
	uint32_t count;
};

struct run {
	const struct regexp_states *states;
	struct state_list now, next;
	uint32_t *waiting; /* Stack of instructions to follow. */
	/* Characters before and after the position; NONE at the ends of the text. */
	uint32_t before, here;
	int64_t *steps;
	struct {
		const struct set *set;
		uint32_t character;
		bool has;
	} lookup; /* The last one, which the states of a repeated class share. */
};
#define NONE UINT32_MAX

static bool put_state(struct state_list *l, uint32_t at, size_t start)
{
	if (l->where[at] < l->count && l->all[l->where[at]] == at)
		return false;
	l->where[at] = l->count;
	l->starts[l->count] = start;
	l->all[l->count++] = at;
	return true;
}

static bool is_at(const struct run *r, uint32_t place)
{
	bool edge =
		(r->before != NONE && is_word(r->before)) != (r->here != NONE && is_word(r->here));

	switch (place) {
	case AT_START:
		return r->before == NONE;
	case AT_END:
		return r->here == NONE;
	case AT_LINE_START:
		return r->before == NONE || r->before == '\n';
	case AT_LINE_END:
		return r->here == NONE || r->here == '\n';
	default:
		return edge == (place == AT_WORD_EDGE);
	}
}

/*
 * Adds the instruction to `to`, with all that can be reached from it without reading a character.
 */
static void add_states(struct run *r, struct state_list *to, uint32_t first, size_t start)
{
	size_t waiting = 1;

	r->waiting[0] = first;
	while (waiting > 0) {
		uint32_t at = r->waiting[--waiting];
		const struct instruction *i = &r->states->code[at];
		bool later = i->op == OP_SPLIT_LATER;

		if (!put_state(to, at, start))
			continue;
		if (i->op == OP_SPLIT || later) {
			r->waiting[waiting++] = later ? i->x : i->y;
			r->waiting[waiting++] = later ? i->y : i->x;
		} else if (i->op == OP_JUMP) {
			r->waiting[waiting++] = i->x;
		} else if (i->op == OP_AT && is_at(r, i->x)) {
			r->waiting[waiting++] = at + 1;
		}
	}
}

static bool set_has(struct run *r, const struct set *s, uint32_t c, struct bytes character)
{
	if (c < 128)
		return (s->ascii[c / 64] >> (c % 64) & 1) != 0;
	if (s->characters == NULL)
		return s->others;
	if (r->lookup.set != s || r->lookup.character != c) {
		*r->steps -= LOOKUP_STEPS;
		r->lookup.set = s;
		r->lookup.character = c;
		r->lookup.has = regexp_class_has(s->characters, character);
	}
	return r->lookup.has;
}

static bool accepts_character(struct run *r, const struct instruction *i, uint32_t c,
			      struct bytes character)
{
	switch (i->op) {
	case OP_CHARACTER:
		return i->x == c;
	case OP_SET:
		return set_has(r, &r->states->sets[i->x], c, character);
	case OP_ANY:
		return true;
	case OP_NOT_NEWLINE:
		return c != '\n';
	default:
		return false;
	}
}

static uint32_t character_before(struct bytes text, size_t at)
{
	if (at == 0)
		return NONE;
	for (at--; at > 0 && (text.data[at] & 0xc0) == 0x80;)
		at--;
	return next_character(text, &at);
}

/* any: the first match found suffices, whatever its end. */
static bool search_text(struct run *r, struct bytes text, size_t at, bool any,
			struct regexp_range *ret)
{
	const struct regexp_states *s = r->states;
	size_t behind = at;
	bool found = false;

	r->before = character_before(text, at);
	r->here = at == text.len ? NONE : next_character(text, &behind);
	add_states(r, &r->now, 0, at);
	while (r->now.count > 0) {
		struct bytes character = BYTES(text.data + at, behind - at);
		uint32_t c = r->here;
		struct state_list done = r->now;
		size_t here = at;

		*r->steps -= done.count;
		if (*r->steps < 0)
			return false;

		at = behind;
		r->before = c;
		r->here = at == text.len ? NONE : next_character(text, &behind);
		r->next.count = 0;
		for (uint32_t i = 0; i < done.count; i++) {
			if (s->code[done.all[i]].op == OP_MATCH) {
				*ret = (struct regexp_range){ done.starts[i], here };
				found = true;
				break; /* The remaining states have lower priority. */
			}
			if (c != NONE && accepts_character(r, &s->code[done.all[i]], c, character))
				add_states(r, &r->next, done.all[i] + 1, done.starts[i]);
		}
		if (found && any)
			return true;
		if (!found && c != NONE)
			add_states(r, &r->next, 0, at);
		r->now = r->next;
		r->next = done;
	}
	return found;
}

bool regexp_states_find(const struct regexp_states *s, struct bytes text, size_t from, bool any,
			int64_t *steps, struct regexp_range *ret)
{
	size_t n = s->count;
	size_t *starts = mem_alloc(2 * n * sizeof(*starts));
	uint32_t *memory = mem_zalloc((6 * n + 2) * sizeof(*memory));
	struct run r = { .states = s,
			 .now = { memory, memory + n, starts, 0 },
			 .next = { memory + 2 * n, memory + 3 * n, starts + n, 0 },
			 .waiting = memory + 4 * n,
			 .steps = steps };
	bool matches = search_text(&r, text, from, any, ret);

	*steps -= (int64_t)(n / 16); /* For clearing the lists. */
	free(memory);
	free(starts);
	return matches;
}
