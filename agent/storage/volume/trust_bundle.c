/* SPDX-License-Identifier: Apache-2.0 */
/* step: joins ClusterTrustBundles. The certificates are sorted, so that the file changes only with them. */
#include "agent/storage/volume/trust_bundle.h"

#include "api/machinery/metadata.h"
#include "api/machinery/selector.h"
#include "net/tls/pod_pki.h"

static bool is_selected(const struct value *bundle, const struct value *projection,
			const struct selector *selector)
{
	if (value_get(projection, "name") != NULL)
		return value_same_text(value_get(bundle, "metadata"), projection, "name");
	return value_same_text(value_get(bundle, "spec"), projection, "signerName") &&
	       selector_match_labels(selector, metadata_labels(bundle));
}

static void add_anchors(struct arena *a, struct value *set, const struct value *bundle)
{
	struct pem_block *blocks;
	const size_t count =
		pem_read_blocks(a, value_bytes(value_path(bundle, "spec.trustBundle")), &blocks);

	for (size_t i = 0; i < count; i++)
		value_set_key(a, set, blocks[i].der, value_null());
}

struct err *trust_bundle_make(struct arena *a, const struct value *bundles,
			      const struct value *projection, struct bytes *ret)
{
	struct value anchors = value_object();
	struct selector *selector = NULL;
	scoped_arena scratch = { 0 };
	scoped_buf text = { 0 };

	TRY(selector_from_value(&scratch, value_get(projection, "labelSelector"), &selector));
	VALUE_FOR(bundle, bundles) {
		if (is_selected(bundle, projection, selector))
			add_anchors(&scratch, &anchors, bundle);
	}
	value_sort(&anchors);
	for (size_t i = 0; i < value_member_count(&anchors); i++)
		pem_write_certificate(&text, member_key(value_member_at(&anchors, i)));
	*ret = BYTES(arena_text(a, buf_bytes(&text)), text.len);
	if (anchors.len > 0 || value_true(value_get(projection, "optional")))
		return NULL;
	if (value_get(projection, "name") != NULL)
		return err_new(ERR_NOT_FOUND, "clustertrustbundle \"%s\" not found",
			       value_get_cstr(a, projection, "name"));
	return err_new(
		ERR_NOT_FOUND,
		"combination of signerName and labelSelector matched zero ClusterTrustBundles");
}
