/* SPDX-License-Identifier: Apache-2.0 */
/* api/machinery/tripod/loss.h */
#include "api/machinery/codec/yaml.h"
#include "api/machinery/tripod/loss.h"
#include "tests/lib/test.h"

TEST(loss, the_last_copy_goes_only_for_a_cause_that_fits_its_content)
{
	/* Columns: inferred, expired, for room, implied, requested. */
	static const bool goes[][LOSS_REQUESTED + 1] = {
		[LOSS_OF_DATA] = { false, false, false, false, true },
		[LOSS_OF_DELETED_DATA] = { false, true, true, true, true },
		[LOSS_OF_OBJECTS] = { false, false, false, true, true },
		[LOSS_OF_NOTHING] = { true, true, true, true, true },
	};

	CHECK_INT(loss_judge(&(struct loss){ 0 }), LOSS_UNWANTED);
	for (enum loss_content content = 0; content <= LOSS_OF_NOTHING; content++) {
		for (enum loss_cause cause = 0; cause <= LOSS_REQUESTED; cause++) {
			struct loss l = { content, cause };

			CHECK_INT(loss_judge(&l),
				  goes[content][cause] ? LOSS_ALLOWED : LOSS_UNWANTED);
			l.other_copies = 1;
			CHECK_INT(loss_judge(&l), LOSS_ALLOWED);
			l.is_disputed = true;
			CHECK_INT(loss_judge(&l),
				  goes[content][cause] ? LOSS_ALLOWED : LOSS_DISPUTED);
			l.is_held = true;
			CHECK_INT(loss_judge(&l),
				  cause == LOSS_REQUESTED ? LOSS_ALLOWED : LOSS_HELD);
			l.is_in_use = true;
			CHECK_INT(loss_judge(&l), LOSS_IN_USE);
		}
	}
}

TEST(loss, an_object_holds_data_in_doubt)
{
	static const struct {
		const char *api_version, *kind, *spec;
		enum loss_content content;
	} rows[] = {
		{ "v1", "ConfigMap", "", LOSS_OF_OBJECTS },
		{ "apps/v1", "Deployment", "", LOSS_OF_OBJECTS },
		{ "apps/v1", "StatefulSet", "volumeClaimTemplates: [{}]", LOSS_OF_OBJECTS },
		{ "apps/v1", "StatefulSet",
		  "persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}", LOSS_OF_DATA },
		{ "v1", "PersistentVolumeClaim", "", LOSS_OF_DATA },
		{ "v1", "PersistentVolume", "", LOSS_OF_DATA },
		{ "v1", "Secret", "", LOSS_OF_DATA },
		{ "v1", "Namespace", "", LOSS_OF_DATA },
		{ "apiextensions.k8s.io/v1", "CustomResourceDefinition", "", LOSS_OF_DATA },
		{ "helm.cattle.io/v1", "HelmChart", "", LOSS_OF_DATA },
		{ "snapshot.storage.k8s.io/v1", "VolumeSnapshot", "", LOSS_OF_DATA },
		{ "tripod.io/v1", "ReplicatedVolume", "", LOSS_OF_DATA },
		{ "example.com/v1", "ConfigMap", "", LOSS_OF_DATA },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_arena a = { 0 };
		const char *text = arena_printf(&a, "{apiVersion: %s, kind: %s, spec: {%s}}",
						rows[i].api_version, rows[i].kind, rows[i].spec);
		struct value documents;

		CHECK_OK(yaml_parse_all(&a, BYTES_STR(text), &documents));
		if (loss_content_of_object(value_at(&documents, 0)) != rows[i].content)
			test_fail(__FILE__, __LINE__, "%s", text);
	}
}
