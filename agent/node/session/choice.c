/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: selects the master that an agent connects to.
 *
 * Agents begin with a random master, which distributes them. After the loss of a master its agents
 * connect to a random other one after a short random delay, so that they do not all arrive at once.
 * Each master is tried once without back-off, since one available master is enough; the delay
 * doubles only after all have failed.
 *
 * A machine that is gone does not accept the TCP connection, which the kernel of a present one does
 * at once. So the time for that is short, and the time for the TLS handshake and the Welcome long:
 * when thousands of agents connect together, each waits for its turn. If it gave up, the master's
 * work for it would be lost, and the next attempt would have to wait as well.
 */
#include "agent/node/session/choice.h"

#include "base/backoff.h"

#define FIRST_JITTER_MS 200
#define WAIT_FIRST_MS   250
#define WAIT_MAX_MS     4000
#define CONNECT_MS      1000
#define CONNECT_MAX_MS  8000
#define WELCOME_MS      10000
#define WELCOME_MAX_MS  20000

void choice_init(struct choice *c, const struct address *masters, size_t n, uint64_t random)
{
	ASSERT(n > 0 && n <= SESSION_MASTERS_MAX);
	*c = (struct choice){ .count = n, .at = (size_t)(random % n) };
	for (size_t i = 0; i < n; i++)
		c->masters[i].address = masters[i];
}

void choice_learn(struct choice *c, const char *name, const char *api_url)
{
	const char *address = address_of_url(api_url);

	if (address == NULL || strlen(address) >= sizeof(c->masters[0].address.text) ||
	    strlen(name) >= sizeof(c->masters[0].name))
		return;
	for (size_t i = 0; i < c->count; i++) {
		if (strcmp(c->masters[i].address.text, address) == 0) {
			strcpy(c->masters[i].name, name);
			return;
		}
	}
	if (c->count == SESSION_MASTERS_MAX)
		return;
	strcpy(c->masters[c->count].name, name);
	strcpy(c->masters[c->count].address.text, address);
	c->count++;
}

static bool is_listed(const struct choice_master *m, const char *const *api_urls, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		const char *address = address_of_url(api_urls[i]);

		if (address != NULL && strcmp(address, m->address.text) == 0)
			return true;
	}
	return false;
}

void choice_keep(struct choice *c, const char *const *api_urls, size_t n)
{
	size_t kept = 0, at = c->at;

	for (size_t i = 0; i < c->count; i++) {
		const struct choice_master *m = &c->masters[i];

		if (i != at && m->name[0] != '\0' && !is_listed(m, api_urls, n))
			continue;
		if (i == at)
			c->at = kept;
		c->masters[kept++] = *m;
	}
	c->count = kept;
}

void choice_succeeded(struct choice *c)
{
	c->failed = 0;
}

/* Changing the order, instead of jumping, still tries each master once in a round. */
static void make_next(struct choice *c, size_t index)
{
	struct choice_master *next = &c->masters[(c->at + 1) % c->count];
	const struct choice_master replaced = *next;

	*next = c->masters[index];
	c->masters[index] = replaced;
}

bool choice_prefer(struct choice *c, const char *name)
{
	for (size_t i = 0; i < c->count; i++) {
		if (i != c->at && strcmp(c->masters[i].name, name) == 0) {
			make_next(c, i);
			c->next_is_preferred = true;
			return true;
		}
	}
	return false;
}

void choice_failed(struct choice *c, uint64_t random, uint64_t *ret_wait_ms)
{
	unsigned rounds = c->failed / (unsigned)c->count;

	if (c->failed == 0 && c->count > 2 && !c->next_is_preferred)
		make_next(c, (c->at + 1 + (size_t)(random >> 32) % (c->count - 1)) % c->count);
	c->next_is_preferred = false;
	c->at = (c->at + 1) % c->count;
	c->failed++;
	if (rounds == 0) {
		*ret_wait_ms = c->failed == 1 ? random % FIRST_JITTER_MS : 0;
		return;
	}
	*ret_wait_ms = backoff_jitter(backoff_after(rounds, WAIT_FIRST_MS, WAIT_MAX_MS), random);
}

/* Doubles with each round in which all masters failed. */
static uint64_t limit_ms(const struct choice *c, uint64_t first, uint64_t max)
{
	uint64_t ms = first;

	for (unsigned rounds = c->failed / (unsigned)c->count; rounds > 0 && ms < max; rounds--)
		ms *= 2;
	return ms;
}

uint64_t choice_connect_ms(const struct choice *c)
{
	return limit_ms(c, CONNECT_MS, CONNECT_MAX_MS);
}

uint64_t choice_welcome_ms(const struct choice *c)
{
	return limit_ms(c, WELCOME_MS, WELCOME_MAX_MS);
}
