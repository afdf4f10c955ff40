/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of the controller for HelmCharts; docs/internals/ctrl/helm.md describes the behaviour. Pure. */
#ifndef CTRL_HELM_HELM_H
#define CTRL_HELM_HELM_H

#include "api/machinery/metadata.h"
#include "api/machinery/tripod/helm_chart.h"
#include "ctrl/controllers.h"

#define HELM_ACCOUNT   "system:tripod-helm" /* It binds cluster-admin, so it is in system:masters. */
#define HELM_JOB_LABEL "helmcharts.helm.cattle.io/chart"
/* Label of a Job, its pod and its Secret. Together with HELM_JOB_LABEL it names the chart. */
#define HELM_NAMESPACE_LABEL "tripod.io/helm-namespace"
#define HELM_CONTENT_LABEL   "tripod.io/helm-content"
#define HELM_INPUT_LABEL     "tripod.io/helm-input"

/* ---- definitions.c ---- */

/* The definition of HELM_CHARTS or HELM_CONFIGS, if it is served and Tripod's; otherwise NULL. */
const struct cache_row *helm_definition_find(const struct cache_kind *definitions,
					     const char *resource);

/* ---- input.c ---- */

struct helm_input {
	/* For the Job's Secret. A key is "DIRECTORY.FILE" or "env.VARIABLE". */
	struct value data;
	struct value args;
	const char
		*missing_file; /* The path of a static chart that no master has stored, or NULL. */
	const char *content_hash; /* Of all that calls for an upgrade when it changes. */
	const char *
		input_hash; /* Also of credentials and the like, which matter until the Job succeeds. */
};
/* config may be NULL. The error is for the chart's status, and quotes no Secret. */
struct err *helm_input_gather(struct reconcile *rc, const struct value *chart,
			      const struct value *config, struct helm_input *ret) MUST_CHECK;

/* ---- job.c ---- */

const char *helm_job_name(struct reconcile *rc, bool uninstalls);
/* Plans the Job with its Secret, service account and binding. After an error, nothing is planned. */
struct err *helm_job_create(struct reconcile *rc, const struct value *chart,
			    const struct helm_input *input) MUST_CHECK;
/* Plans the deletion of these, except for the Job. False: they are gone. */
bool helm_job_revoke(struct reconcile *rc);
const struct cache_row *helm_job_secret(struct reconcile *rc); /* NULL once it is revoked. */

/* ---- record.c ---- */

/* Of a Secret or ConfigMap with labels. False: it is malformed or too large, and is unchanged. */
bool helm_record_mark_failed(struct arena *a, struct value *record);

#endif
