/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: calls libnftables, and controls what it reads from and writes to the kernel.
 *
 * Before each transaction the library decodes the sets of all tables, with every element of a block
 * list of networks. It also attaches user data to our sets at which an older nft crashes
 * (nft_userdata.h). It has no option against either. So this program defines three functions of
 * libnftnl, which the dynamic linker gives to libnftables in place of the originals.
 */
#include "agent/network/nft_library.h"

#include <dlfcn.h>
#include <nftables/libnftables.h>

#include "agent/network/nft_userdata.h"

#define OWN_PREFIX "tripod"
/* local.mk has the linker export these. */
#define INTERPOSED  __attribute__((visibility("default")))
#define ORIGINAL(f) ((__typeof__(&(f)))find_original(#f))

/* From the ABI of libnftnl.so.11. */
enum { NFTNL_TABLE_NAME = 0, NFTNL_SET_USERDATA = 13 };
struct nftnl_set;
struct nftnl_table;
struct nftnl_table_list;
struct nlmsghdr;
const void *nftnl_set_get_data(const struct nftnl_set *set, uint16_t attribute, uint32_t *len);
int nftnl_set_set_data(struct nftnl_set *set, uint16_t attribute, const void *data, uint32_t len);
const char *nftnl_table_get_str(const struct nftnl_table *table, uint16_t attribute);
void nftnl_table_free(const struct nftnl_table *table);
INTERPOSED void nftnl_set_nlmsg_build_payload(struct nlmsghdr *message, struct nftnl_set *set);
INTERPOSED int nftnl_set_nlmsg_parse(const struct nlmsghdr *message, struct nftnl_set *set);
INTERPOSED void nftnl_table_list_add_tail(struct nftnl_table *table, struct nftnl_table_list *list);

static struct nft_ctx *context;
static enum nft_scope current_scope;

static void *find_original(const char *name)
{
	void *function = dlsym(RTLD_NEXT, name);

	ASSERT(function != NULL);
	return function;
}

static void filter_userdata(struct nftnl_set *set, enum nft_reader reader)
{
	uint32_t len = 0;
	const void *data = ORIGINAL(nftnl_set_get_data)(set, NFTNL_SET_USERDATA, &len);
	scoped_buf kept = { 0 };

	nft_userdata_filter(BYTES(data, len), reader, &kept);
	if (kept.len == len)
		return;
	if (ORIGINAL(nftnl_set_set_data)(set, NFTNL_SET_USERDATA, kept.data, (uint32_t)kept.len) <
	    0)
		abort(); /* Out of memory. */
}

void nftnl_set_nlmsg_build_payload(struct nlmsghdr *message, struct nftnl_set *set)
{
	filter_userdata(set, NFT_READER_HOST);
	ORIGINAL(nftnl_set_nlmsg_build_payload)(message, set);
}

int nftnl_set_nlmsg_parse(const struct nlmsghdr *message, struct nftnl_set *set)
{
	int result = ORIGINAL(nftnl_set_nlmsg_parse)(message, set);

	if (result >= 0)
		filter_userdata(set, NFT_READER_OWN);
	return result;
}

/* libnftables decodes only the content of the tables in this list. */
void nftnl_table_list_add_tail(struct nftnl_table *table, struct nftnl_table_list *list)
{
	const char *name = ORIGINAL(nftnl_table_get_str)(table, NFTNL_TABLE_NAME);

	if (current_scope == NFT_SCOPE_ALL || strncmp(name, OWN_PREFIX, strlen(OWN_PREFIX)) == 0)
		ORIGINAL(nftnl_table_list_add_tail)(table, list);
	else
		ORIGINAL(nftnl_table_free)(table);
}

bool nft_library_run(const char *commands, enum nft_scope scope, struct buf *out)
{
	const char *output, *errors;
	bool succeeded;

	if (context == NULL) {
		context = nft_ctx_new(NFT_CTX_DEFAULT);
		ASSERT(context != NULL); /* The library exits instead. */
		nft_ctx_buffer_error(context);
		nft_ctx_buffer_output(context);
		nft_ctx_output_set_flags(context, NFT_CTX_OUTPUT_TERSE);
	}
	current_scope = scope;
	succeeded = nft_run_cmd_from_buffer(context, commands) == 0;
	/* Getting a buffer also rewinds it. */
	output = nft_ctx_get_output_buffer(context);
	errors = nft_ctx_get_error_buffer(context);
	buf_add_str(out, succeeded ? output : errors);
	return succeeded;
}
