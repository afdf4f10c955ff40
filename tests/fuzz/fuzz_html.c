/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: the links of proxied pages. Rewriting inserts the prefix and changes nothing else,
 * does not depend on the pieces in which the page arrives, and has no effect a second time.
 */
#include "api/server/proxy/proxy_html.h"
#include "tests/fuzz/fuzz.h"

#define PREFIX "/api/v1/namespaces/n/pods/p/proxy"

static void rewrite_page(struct bytes page, size_t piece, struct buf *out)
{
	const struct proxy_context context = { PREFIX, "/", "", BYTES_STR("master:6443") };
	struct proxy_html h = { .context = &context };

	for (size_t at = 0; at < page.len; at += piece)
		proxy_html_feed(&h, BYTES(page.data + at, min(piece, page.len - at)), out);
	proxy_html_end(&h, out);
}

/* Also the prefixes that appear when others are removed. */
static void remove_prefixes(struct bytes page, struct buf *out)
{
	const size_t len = strlen(PREFIX);

	for (size_t i = 0; i < page.len; i++) {
		buf_add_byte(out, page.data[i]);
		if (out->len >= len && memcmp(out->data + out->len - len, PREFIX, len) == 0)
			out->len -= len;
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	scoped_buf whole = { 0 }, pieces = { 0 }, twice = { 0 }, before = { 0 }, after = { 0 };
	const struct bytes page = BYTES(data, size);

	rewrite_page(page, size, &whole);
	rewrite_page(page, 1 + size % 7, &pieces);
	ASSERT(bytes_eq(buf_bytes(&whole), buf_bytes(&pieces)));
	rewrite_page(buf_bytes(&whole), whole.len, &twice);
	ASSERT(bytes_eq(buf_bytes(&whole), buf_bytes(&twice)));
	remove_prefixes(page, &before);
	remove_prefixes(buf_bytes(&whole), &after);
	ASSERT(bytes_eq(buf_bytes(&before), buf_bytes(&after)));
	return 0;
}
