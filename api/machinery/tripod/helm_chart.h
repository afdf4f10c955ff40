/* SPDX-License-Identifier: Apache-2.0 */
/* What admission, controller, nodes and the import agree on about k3s' HelmChart (docs/internals/ctrl/helm.md). Pure. */
#ifndef API_MACHINERY_TRIPOD_HELM_CHART_H
#define API_MACHINERY_TRIPOD_HELM_CHART_H

#include "api/machinery/value.h"

#define HELM_GROUP   "helm.cattle.io"
#define HELM_CHARTS  "helmcharts"
#define HELM_CONFIGS "helmchartconfigs"

/* Annotation of a definition whose objects Tripod manages: the revision of its schema. */
#define HELM_DEFINITION "tripod.io/helm-definition"
/* Annotation of a chart or config: the ClusterRole that its authors hold, and that helm gets. */
#define HELM_ROLE "tripod.io/helm-role"
/* Annotation of a chart: a service account of its namespace that helm impersonates. */
#define HELM_SERVICE_ACCOUNT "tripod.io/helm-service-account"
/* The annotations by which the controllers of k3s divide charts among themselves. */
#define HELM_MANAGED_BY "helmcharts.cattle.io/managed-by"
#define HELM_UNMANAGED  "helmcharts.helm.cattle.io/unmanaged"
#define HELM_MANAGER    "tripod"
/* status.adoptedHash of a chart that the controller has not seen since its import. */
#define HELM_IMPORTED "imported"
/* The description of a revision that has failed because its helm was killed. */
#define HELM_INTERRUPTED "helm was interrupted"
/* The termination message of a Job that has replaced a deployed release. */
#define HELM_REINSTALLED                                                                           \
	"the release was uninstalled and installed again to change an immutable field"

/* Whoever may write pods or Secrets there can become an administrator anyway. */
#define HELM_JOB_NAMESPACE "kube-system"
#define HELM_IMAGE         "tripod.invalid/helm:builtin"
#define HELM_JOB_COMMAND   "__helm-job"

#define HELM_SECRET_BYTES_MAX (1024 * 1024) /* Of Kubernetes. */

/*
 * k3s serves charts from a directory of each server. Here, such an archive is in the manifests directory
 * and becomes a Secret in HELM_JOB_NAMESPACE, so every master has it.
 */
#define HELM_STATIC_DIRECTORY "static/"
#define HELM_STATIC_TYPE      "tripod.io/helm-archive"
#define HELM_STATIC_PREFIX    "tripod-chart-" /* Of the Secret's name. */
#define HELM_STATIC_KEY       "chart.tgz"
/* Paths are relative to the manifests directory: "static/charts/a.tgz". */
bool helm_static_is_archive(struct bytes path);
const char *helm_static_secret(struct arena *a, const char *path);
/* The path that a chart's spec refers to; NULL: it has another source. */
const char *helm_static_path(struct arena *a, const struct value *spec);

const char *helm_hash(struct arena *a, struct bytes data); /* 32 hexadecimal digits. */

/* Each includes those before it. */
enum helm_role { HELM_NO_ROLE, HELM_EDIT, HELM_ADMIN, HELM_CLUSTER_ADMIN };
const char *helm_role_name(enum helm_role role);
enum helm_role helm_role_of(const struct value *object);

/* A stored chart or config as a tree without raw parts; NULL if it is malformed. */
struct value *helm_object_read(struct arena *a, struct bytes json);
/* Do its annotations leave the chart to another controller, or to none? */
bool helm_chart_is_foreign(const struct value *chart);
/* The namespace of the release. */
const char *helm_chart_target(struct arena *a, const struct value *chart);
/* spec.repo and spec.chart. As in k3s, "stable/NAME" needs no repository. */
struct helm_source {
	const char *repo, *chart;
};
struct helm_source helm_spec_source(struct arena *a, const struct value *spec);
/* The resource in which helm records the release: "secrets" or "configmaps". */
const char *helm_chart_records(const struct value *chart);
/* Does a chart or config read this one of the "secrets" or "configmaps" of its namespace? */
bool helm_object_reads(const struct value *object, const char *resource, const char *name);
/* Why the chart cannot be installed with its role; NULL: no reason is known. */
const char *helm_chart_problem(struct arena *a, const struct value *chart);
/* spec.timeout, rounded up; 0 if it is invalid. */
int64_t helm_chart_timeout_s(const struct value *chart);

#endif
