# api/server: the REST API.

# ---- the pipeline and the verbs ----
noinst_LIBRARIES += api/server/librest.a
api_server_librest_a_CPPFLAGS = $(AM_CPPFLAGS) $(LLHTTP_CFLAGS) $(PROTOBUF_C_CFLAGS) $(YYJSON_CFLAGS) $(OPENSSL_CFLAGS)
api_server_librest_a_SOURCES = \
	api/server/policy/inputs.c \
	api/server/policy/policy_evaluate.c \
	api/server/policy/policy_match.c \
	api/server/policy/mutating.c \
	api/server/policy/param_access.c \
	api/server/policy/params.c \
	api/server/policy/policy_set.c \
	api/server/policy/validating.c \
	api/server/policy/view.c \
	api/server/verbs/pod_index.c \
	api/server/verbs/pod_index.h \
	api/server/verbs/pods_by_node.c \
	api/server/verbs/pods_by_node.h \
	api/server/verbs/prefix_state.c \
	api/server/verbs/prefix_state.h \
	api/server/admission.c \
	api/server/admission.h \
	api/server/admission_settings.h \
	api/server/admission/configuration.c \
	api/server/admission/static_manifests.c \
	api/server/admission/defaults.c \
	api/server/admission/event_rate.c \
	api/server/admission/gateway_definitions.c \
	api/server/admission/gateway_definitions.h \
	api/server/admission/gateway_table.c \
	api/server/admission/gateway_table.h \
	api/server/admission/helm_charts.c \
	api/server/admission/helm_charts.h \
	api/server/admission/host_ownership.c \
	api/server/admission/host_ownership.h \
	api/server/admission/image_policy.c \
	api/server/admission/namespace_provision.c \
	api/server/admission/node_selector.c \
	api/server/admission/optional.h \
	api/server/admission/owner_references.c \
	api/server/admission/pull_images.c \
	api/server/admission/refusals.c \
	api/server/admission/tolerations.c \
	api/server/admission/webhook_credentials.c \
	api/server/admission/namespace_lifecycle.c \
	api/server/admission/device_access.c \
	api/server/admission/device_access.h \
	api/server/admission/claim_deletion.c \
	api/server/admission/claim_deletion.h \
	api/server/admission/claim_resize.c \
	api/server/admission/priority.c \
	api/server/admission/runtime_class.c \
	api/server/admission/service_account.c \
	api/server/admission/topology_labels.c \
	api/server/admission/pod_resize.c \
	api/server/admission/secret_references.c \
	api/server/verbs/commit.c \
	api/server/backups.c \
	api/server/component_status.c \
	api/server/audit/backups.c \
	api/server/audit/event.c \
	api/server/audit/event.h \
	api/server/audit/file.c \
	api/server/audit/file.h \
	api/server/audit/log.c \
	api/server/audit/log.h \
	api/server/audit/policy.c \
	api/server/audit/policy.h \
	api/server/audit/queue.c \
	api/server/audit/queue.h \
	api/server/audit/record.c \
	api/server/audit/replace.h \
	api/server/audit/record.h \
	api/server/audit/webhook.c \
	api/server/audit/webhook.h \
	api/server/aggregate/aggregate.h \
	api/server/aggregate/backend.c \
	api/server/aggregate/check.c \
	api/server/aggregate/check.h \
	api/server/aggregate/metrics.c \
	api/server/aggregate/documents.c \
	api/server/aggregate/documents.h \
	api/server/aggregate/monitor.c \
	api/server/aggregate/forward.c \
	api/server/aggregate/forward_headers.c \
	api/server/resource_metrics.c \
	api/server/verbs/continue_token.c \
	api/server/verbs/continue_token.h \
	api/server/verbs/create.c \
	api/server/custom_kinds.c \
	api/server/custom_kinds.h \
	api/server/decode.c \
	api/server/value_limit.c \
	api/server/value_limit.h \
	api/server/verbs/delete.c \
	api/server/verbs/delete_collection.c \
	api/server/documents.c \
	api/server/documents.h \
	api/server/proxy/endpoint.c \
	api/server/proxy/endpoint.h \
	api/server/proxy/image_offers.c \
	api/server/proxy/image_offers.h \
	api/server/proxy/image_relay.c \
	api/server/proxy/image_relay.h \
	api/server/verbs/event_cache.c \
	api/server/verbs/event_cache.h \
	api/server/verbs/event_expiry.c \
	api/server/verbs/event_expiry.h \
	api/server/verbs/eviction.c \
	api/server/fairness/admit.c \
	api/server/fairness/config.c \
	api/server/fairness/dump.c \
	api/server/fairness/fairness.h \
	api/server/fairness/fairness_impl.h \
	api/server/fairness/keeper.c \
	api/server/fairness/keeper.h \
	api/server/fitness/fitness.c \
	api/server/fitness/fitness.h \
	api/server/fitness/fitness_table.c \
	api/server/fitness/fitness_table.h \
	api/server/flow.c \
	api/server/flow.h \
	api/server/dashboard/dashboard.c \
	api/server/dashboard/dashboard.h \
	api/server/dashboard/dashboard_history.c \
	api/server/dashboard/dashboard_origin.c \
	api/server/login/gate.c \
	api/server/settings/admission.c \
	api/server/settings/alerts.c \
	api/server/settings/alerts.h \
	api/server/settings/audit.c \
	api/server/settings/encryption.c \
	api/server/settings/encryption.h \
	api/server/settings/encryption_plan.c \
	api/server/settings/endpoint.c \
	api/server/settings/features.c \
	api/server/settings/history.c \
	api/server/settings/history.h \
	api/server/settings/load.c \
	api/server/settings/rows.h \
	api/server/settings/secret.c \
	api/server/settings/secret.h \
	api/server/settings/secret_document.c \
	api/server/settings/stored.c \
	api/server/settings/stored.h \
	api/server/settings/table.c \
	api/server/settings/table.h \
	api/server/dashboard/dashboard_state.c \
	api/server/dashboard/dashboard_traffic.c \
	api/server/health.c \
	api/server/verbs/get.c \
	api/server/gzip.c \
	api/server/gzip.h \
	api/server/verbs/list.c \
	api/server/kubeadm_objects.c \
	api/server/kubernetes_service.c \
	api/server/kubernetes_service.h \
	api/server/verbs/list_format.c \
	api/server/verbs/list_format.h \
	api/server/verbs/list_impl.h \
	api/server/verbs/list_item.c \
	api/server/verbs/list_pieces.c \
	api/server/verbs/list_pieces.h \
	api/server/verbs/list_slice.h \
	api/server/verbs/list_stream.c \
	api/server/local.c \
	api/server/local.h \
	api/server/long_request.c \
	api/server/long_request.h \
	api/server/negotiate.c \
	api/server/negotiate.h \
	api/server/join/join_audit.c \
	api/server/join/join_audit.h \
	api/server/join/join_members.c \
	api/server/join/join_members.h \
	api/server/join/join_names.c \
	api/server/join/join_names.h \
	api/server/join/join_readmission.c \
	api/server/join/join_readmission.h \
	api/server/join/join_service.c \
	api/server/join/join_service.h \
	api/server/orders/orders.c \
	api/server/orders/orders.h \
	api/server/orders/service.c \
	api/server/orders/service.h \
	api/server/state/backup_report.c \
	api/server/state/backup_report.h \
	api/server/state/health_report.c \
	api/server/state/health_report.h \
	api/server/state/member_status.c \
	api/server/state/member_status.h \
	api/server/session/node_lease.c \
	api/server/session/node_lease.h \
	api/server/proxy/node_location.c \
	api/server/proxy/node_proxy.c \
	api/server/proxy/node_proxy.h \
	api/server/verbs/object.c \
	api/server/options.c \
	api/server/options.h \
	api/server/verbs/patch.c \
	api/server/verbs/ownership.c \
	api/server/verbs/ownership.h \
	api/server/paths.c \
	api/server/paths_index.c \
	api/server/pipeline.c \
	api/server/proxy/proxy_headers.c \
	api/server/proxy/proxy_headers.h \
	api/server/proxy/proxy_html.c \
	api/server/proxy/proxy_html.h \
	api/server/proxy/proxy_target.c \
	api/server/query.c \
	api/server/query.h \
	api/server/registry.c \
	api/server/request.h \
	api/server/request_info.c \
	api/server/request_metrics.c \
	api/server/request_metrics.h \
	api/server/respond.c \
	api/server/respond.h \
	api/server/verbs/scale.c \
	api/server/server.c \
	api/server/server.h \
	api/server/server_impl.h \
	api/server/session/barrier.c \
	api/server/session/barrier.h \
	api/server/session/session.c \
	api/server/session/session.h \
	api/server/session/session_balance.c \
	api/server/session/session_balance.h \
	api/server/session/master_presence.c \
	api/server/session/master_presence.h \
	api/server/session/probe_reports.c \
	api/server/session/probe_reports.h \
	api/server/session/session_request.c \
	api/server/session/session_table.c \
	api/server/session/session_table.h \
	api/server/session/tunnel_service.c \
	api/server/session/tunnel_service.h \
	api/server/session/tunnels.c \
	api/server/session/tunnels.h \
	api/server/usage/usage.c \
	api/server/usage/usage.h \
	api/server/usage/usage_trend.c \
	api/server/usage/usage_table.c \
	api/server/state/state_call.c \
	api/server/state/state_call.h \
	api/server/state/state_history.c \
	api/server/state/state_list.c \
	api/server/state/state_resource.c \
	api/server/state/state_service.c \
	api/server/state/state_watch.c \
	api/server/state/state_write.c \
	api/server/state/state_status.c \
	api/server/state/state_discovery.c \
	api/server/state/rest_call.c \
	api/server/state/rest_call.h \
	api/server/state/machine_report.c \
	api/server/state/machine_report.h \
	api/server/state/stored_objects.c \
	api/server/state/stored_objects.h \
	api/server/state/volume_report.c \
	api/server/state/volume_report.h \
	api/server/history/changes.c \
	api/server/history/content.c \
	api/server/history/content.h \
	api/server/history/forget.c \
	api/server/history/object_key.c \
	api/server/history/object_key.h \
	api/server/history/objects.c \
	api/server/history/origin.c \
	api/server/history/origin.h \
	api/server/history/past.h \
	api/server/history/restore.c \
	api/server/history/revert.c \
	api/server/history/search.c \
	api/server/history/search.h \
	api/server/history/undo.c \
	api/server/history/undo.h \
	api/server/history/undo_action.c \
	api/server/history/undo_owners.c \
	api/server/history/undo_plan.c \
	api/server/history/undo_target.c \
	api/server/verbs/subresource.c \
	api/server/verbs/subresource.h \
	api/server/verbs/update.c \
	api/server/verbs/verbs.h \
	api/server/verbs/watch.c \
	api/server/verbs/watch_frame.c \
	api/server/verbs/watch_impl.h \
	api/server/verbs/watch_output.c \
	api/server/verbs/watch_scope.c \
	api/server/webhook/review_response.c \
	api/server/webhook/admission_calls.c \
	api/server/webhook/failover_writes.c \
	api/server/webhook/call.c \
	api/server/webhook/call_metrics.c \
	api/server/webhook/call_metrics.h \
	api/server/webhook/conversion_review.c \
	api/server/webhook/conversion.h \
	api/server/webhook/conversion_calls.c \
	api/server/webhook/review_request.c \
	api/server/webhook/webhook_set.c \
	api/server/webhook/conversion_retry.c \
	api/server/webhook/webhook.h \
	api/server/verbs/write.c
$(api_server_librest_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h) proto/out/tripod/state.desc.h proto/out/tripod/agent.desc.h

# Libraries to link, in this order.
APISERVER_LIBS = api/server/librest.a api/server/libauth.a api/server/libstrategy.a

# ---- validation of objects ----
noinst_LIBRARIES += api/server/libstrategy.a
api_server_libstrategy_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(YYJSON_CFLAGS)
api_server_libstrategy_a_SOURCES = \
	api/server/policy/compile.c \
	api/server/policy/policy.h \
	api/server/policy/type_check.c \
	api/server/policy/types.c \
	api/server/admission/limit_ranger.c \
	api/server/admission/pod_security.c \
	api/server/admission/colleagues.c \
	api/server/admission/colleagues.h \
	api/server/admission/pod_security_checks.c \
	api/server/admission/settings.c \
	api/server/admission/pod_security_checks.h \
	api/server/admission/setup.c \
	api/server/admission/setup.h \
	api/server/admission/quota_limited.c \
	api/server/admission/quota_usage.c \
	api/server/admission/quota_usage.h \
	api/server/admission/resource_quota.c \
	api/server/request_time.c \
	api/server/request_wait.c \
	api/server/request_wait.h \
	api/server/request_work.c \
	api/server/request_work.h \
	api/server/strategy/admissionregistration/admission_rules.c \
	api/server/strategy/admissionregistration/admission_rules.h \
	api/server/strategy/apiregistration/api_service.c \
	api/server/strategy/autoscaling/autoscaler.c \
	api/server/strategy/certificates/signer_rules.h \
	api/server/strategy/certificates/signer_rules.c \
	api/server/strategy/certificates/cluster_trust_bundle.c \
	api/server/strategy/certificates/pod_certificate_request.c \
	api/server/strategy/certificates/certificate_signing_request.c \
	api/server/strategy/core/claim_rules.h \
	api/server/strategy/core/config_map.c \
	api/server/strategy/core/container.c \
	api/server/strategy/apps/controller_revision.c \
	api/server/strategy/batch/cron_job.c \
	api/server/strategy/storage/csi.c \
	api/server/strategy/apiextensions/custom_resource.c \
	api/server/strategy/apiextensions/custom_resource.h \
	api/server/strategy/apiextensions/custom_resource_definition.c \
	api/server/strategy/apiextensions/custom_expressions.c \
	api/server/strategy/apiextensions/custom_expressions.h \
	api/server/strategy/apiextensions/custom_schema.c \
	api/server/strategy/apiextensions/custom_schema.h \
	api/server/strategy/apiextensions/custom_structure.c \
	api/server/strategy/apiextensions/custom_structure.h \
	api/server/strategy/apps/daemon_set.c \
	api/server/strategy/apps/deployment.c \
	api/server/strategy/resource/device_capacity.c \
	api/server/strategy/resource/device_capacity.h \
	api/server/strategy/resource/device_rules.h \
	api/server/strategy/policy/disruption_budget.c \
	api/server/strategy/discovery/endpoint_slice.c \
	api/server/strategy/core/endpoints.c \
	api/server/strategy/core/env.c \
	api/server/strategy/core/event.c \
	api/server/strategy/flowcontrol/flow_control.c \
	api/server/strategy/networking/ingress.c \
	api/server/strategy/batch/job.c \
	api/server/strategy/batch/job_policy.c \
	api/server/strategy/batch/job_rules.h \
	api/server/strategy/batch/job_spec.c \
	api/server/strategy/batch/job_status.c \
	api/server/strategy/label_selector.c \
	api/server/strategy/coordination/lease.c \
	api/server/strategy/core/limit_range.c \
	api/server/strategy/admissionregistration/mutating_admission_policy.c \
	api/server/strategy/core/namespace.c \
	api/server/strategy/networking/network_policy.c \
	api/server/strategy/core/node.c \
	api/server/strategy/object_meta.c \
	api/server/strategy/object_meta.h \
	api/server/strategy/core/persistent_volume.c \
	api/server/strategy/core/persistent_volume_claim.c \
	api/server/strategy/core/pod.c \
	api/server/strategy/core/pod_annotations.c \
	api/server/strategy/core/pod_os.c \
	api/server/strategy/core/pod_prepare.c \
	api/server/strategy/core/pod_resize.c \
	api/server/strategy/core/pod_resources.c \
	api/server/strategy/core/pod_resources.h \
	api/server/strategy/core/pod_rules.h \
	api/server/strategy/core/pod_spec.c \
	api/server/strategy/core/pod_status.c \
	api/server/strategy/core/pod_template.c \
	api/server/strategy/core/pod_update.c \
	api/server/strategy/scheduling/priority_class.c \
	api/server/strategy/core/probe.c \
	api/server/strategy/apps/replica_set.c \
	api/server/strategy/resource/resource_claim.c \
	api/server/strategy/resource/resource_claim_status.c \
	api/server/strategy/resource_name.c \
	api/server/strategy/core/resource_quota.c \
	api/server/strategy/resource_rules.h \
	api/server/strategy/resource/device_taint_rule.c \
	api/server/strategy/resource/resource_slice.c \
	api/server/strategy/core/resources.c \
	api/server/strategy/rbac/role.c \
	api/server/strategy/rules.c \
	api/server/strategy/rules.h \
	api/server/strategy/core/scheduling.c \
	api/server/strategy/node/runtime_class.c \
	api/server/strategy/tripod/bgp_peer.c \
	api/server/strategy/tripod/load_balancer_pool.c \
	api/server/strategy/tripod/kept_volume.c \
	api/server/strategy/tripod/replicated_volume.c \
	api/server/strategy/apiextensions/schema_rules.c \
	api/server/strategy/core/secret.c \
	api/server/strategy/core/security_context.c \
	api/server/strategy/semantic.c \
	api/server/strategy/semantic.h \
	api/server/strategy/core/service.c \
	api/server/strategy/core/service.h \
	api/server/strategy/core/service_account.c \
	api/server/strategy/core/service_alloc.c \
	api/server/strategy/core/service_families.c \
	api/server/strategy/core/service_prepare.c \
	api/server/strategy/core/service_rules.c \
	api/server/strategy/core/service_update.c \
	api/server/strategy/spec_diff.c \
	api/server/strategy/spec_diff.h \
	api/server/strategy/apps/stateful_set.c \
	api/server/strategy/storage/storage_version_migration.c \
	api/server/strategy/storage/storage_class.c \
	api/server/strategy/list_limits.c \
	api/server/strategy/list_limits.h \
	api/server/strategy/strategies.h \
	api/server/strategy/table.c \
	api/server/strategy/core/topology_spread.c \
	api/server/strategy/admissionregistration/validating_admission_policy.c \
	api/server/strategy/core/volume.c \
	api/server/strategy/core/volume_mount.c \
	api/server/strategy/core/volume_projected.c \
	api/server/strategy/core/volume_source.c \
	api/server/strategy/core/volume_source.h \
	api/server/strategy/warnings.c \
	api/server/strategy/warnings.h \
	api/server/strategy/warnings_format.c \
	api/server/strategy/warnings_ip.c \
	api/server/strategy/core/warnings_pod.c \
	api/server/strategy/core/warnings_volume.c \
	api/server/strategy/admissionregistration/webhook_configuration.c \
	api/server/strategy/admissionregistration/webhook_rules.h \
	api/server/strategy/apps/workload.c \
	api/server/strategy/apps/workload.h \
	api/server/verbs/validate.c
$(api_server_libstrategy_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

check_PROGRAMS += tests/unit/api_server/check-api-strategy
tests_unit_api_server_check_api_strategy_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
tests_unit_api_server_check_api_strategy_SOURCES = \
	api/server/aggregate/check.c \
	api/server/aggregate/forward_headers.c \
	api/server/verbs/commit.c \
	api/server/proxy/node_location.c \
	api/server/policy/policy_match.c \
	api/server/proxy/proxy_headers.c \
	api/server/proxy/proxy_html.c \
	api/server/query.c \
	api/server/webhook/review_response.c \
	api/server/webhook/conversion_review.c \
	tests/unit/api_server/conversion.c \
	tests/unit/api_server/aggregate.c \
	tests/unit/api_server/proxy.c \
	tests/unit/api_server/strategy_admission.c \
	tests/unit/api_server/strategy_big.c \
	tests/unit/api_server/strategy_case.c \
	tests/unit/api_server/strategy_case.h \
	tests/unit/api_server/strategy_cluster.c \
	tests/unit/api_server/strategy_corners.c \
	tests/unit/api_server/strategy_definition.c \
	tests/unit/api_server/strategy_meta.c \
	tests/unit/api_server/strategy_policy.c \
	tests/unit/api_server/strategy_pod.c \
	tests/unit/api_server/strategy_service.c \
	tests/unit/api_server/strategy_workload.c \
	tests/unit/api_server/strategy_world.c \
	tests/unit/api_server/strategy_world.h \
	tests/unit/api_server/webhook.c
tests_unit_api_server_check_api_strategy_LDADD = tests/lib/libtest.a api/server/libstrategy.a api/machinery/libmachinery.a \
	net/libnet.a proto/libproto.a $(MACHINERY_LIBS) $(NET_LIBS) $(PROTOBUF_C_LIBS) $(OPENSSL_LIBS)
$(tests_unit_api_server_check_api_strategy_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

# ---- admission: what the plugins refuse, warn of and fill in ----
check_PROGRAMS += tests/unit/api_server/check-api-admission
tests_unit_api_server_check_api_admission_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
tests_unit_api_server_check_api_admission_SOURCES = \
	api/server/admission/claim_resize.c \
	api/server/admission/defaults.c \
	api/server/admission/pod_resize.c \
	api/server/admission/secret_references.c \
	api/server/admission/limit_ranger.c \
	api/server/admission/pod_security.c \
	api/server/admission/pod_security_checks.c \
	api/server/admission/settings.c \
	api/server/admission/quota_usage.c \
	api/server/admission/resource_quota.c \
	api/server/verbs/commit.c \
	tests/unit/api_server/admission_plugins.c
tests_unit_api_server_check_api_admission_LDADD = tests/lib/libtest.a api/server/libstrategy.a api/machinery/libmachinery.a net/libnet.a \
	proto/libproto.a $(MACHINERY_LIBS) $(NET_LIBS)
$(tests_unit_api_server_check_api_admission_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

check_PROGRAMS += tests/unit/api_server/check-api-list
tests_unit_api_server_check_api_list_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
tests_unit_api_server_check_api_list_SOURCES = \
	api/server/gzip.c \
	api/server/history/content.c \
	api/server/history/object_key.c \
	api/server/history/restore.c \
	api/server/history/revert.c \
	api/server/join/join_members.c \
	api/server/join/join_readmission.c \
	api/server/join/join_names.c \
	api/server/session/barrier.c \
	api/server/session/session_balance.c \
	api/server/session/tunnels.c \
	api/server/usage/usage.c \
	api/server/usage/usage_trend.c \
	api/server/usage/usage_table.c \
	api/server/verbs/event_cache.c \
	api/server/verbs/list_format.c \
	api/server/verbs/list_pieces.c \
	api/server/verbs/pods_by_node.c \
	api/server/negotiate.c \
	store/kv.c \
	store/store_role.c \
	tests/unit/api_server/barrier.c \
	tests/unit/api_server/event_cache.c \
	tests/unit/api_server/history.c \
	tests/unit/api_server/join_members.c \
	tests/unit/api_server/join_readmission.c \
	tests/unit/api_server/join_names.c \
	tests/unit/api_server/list_format.c \
	tests/unit/api_server/list_pieces.c \
	tests/unit/api_server/pods_by_node.c \
	tests/unit/api_server/session_balance.c \
	tests/unit/api_server/tunnels.c \
	tests/unit/api_server/usage.c
tests_unit_api_server_check_api_list_LDADD = tests/lib/libtest.a api/machinery/libmachinery.a net/libnet.a \
	proto/libproto.a $(MACHINERY_LIBS) $(NET_LIBS) $(ZLIB_LIBS)
$(tests_unit_api_server_check_api_list_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

# ---- authentication, authorization, reviews, bootstrap objects. Linked after librest.a. ----
noinst_LIBRARIES += api/server/libauth.a
api_server_libauth_a_CPPFLAGS = $(AM_CPPFLAGS) $(LLHTTP_CFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
api_server_libauth_a_SOURCES = \
	api/server/state/refusal_report.c \
	api/server/state/refusal_report.h \
	api/server/admission/certificates.c \
	api/server/auth/auth.c \
	api/server/auth/auth.h \
	api/server/auth/auth_object.c \
	api/server/hold.c \
	api/server/hold.h \
	api/server/prefix_watch.c \
	api/server/prefix_watch.h \
	api/server/auth/authz_node_wait.c \
	api/server/auth/authn_browser.c \
	api/server/auth/authn.c \
	api/server/auth/authn_file.c \
	api/server/auth/authn_file.h \
	api/server/auth/authn_impersonate.c \
	api/server/auth/authn_bootstrap.c \
	api/server/auth/authn_token.c \
	api/server/auth/authn_token.h \
	api/server/auth/authn_user.c \
	api/server/auth/authz.c \
	api/server/auth/authz_node.c \
	api/server/auth/authz_node.h \
	api/server/auth/authz_node_graph.c \
	api/server/auth/flow_client.c \
	api/server/auth/grants.c \
	api/server/auth/grants.h \
	api/server/auth/lasting_rights.c \
	api/server/auth/lasting_rights.h \
	api/server/auth/old_certificates.c \
	api/server/auth/old_certificates.h \
	api/server/auth/authz_node_ingress.c \
	api/server/auth/authz_node_ingress.h \
	api/server/auth/authz_node_outline.c \
	api/server/auth/authz_node_refs.c \
	api/server/auth/authz_node_restriction.c \
	api/server/auth/authz_text.c \
	api/server/auth/bootstrap.c \
	api/server/auth/bootstrap.h \
	api/server/auth/bootstrap_objects.c \
	api/server/auth/past_rights.c \
	api/server/auth/past_rights.h \
	api/server/auth/rbac.h \
	api/server/auth/rbac_escalation.c \
	api/server/auth/rbac_index.c \
	api/server/auth/rbac_object.h \
	api/server/auth/rbac_rule.c \
	api/server/auth/removed.c \
	api/server/auth/removed.h \
	api/server/auth/review.c \
	api/server/auth/review.h \
	api/server/auth/review_access.c \
	api/server/auth/review_rules.c \
	api/server/auth/review_token.c \
	api/server/auth/token.h \
	api/server/auth/token_cache.c \
	api/server/auth/token_use.c \
	api/server/auth/token_claims.c \
	api/server/auth/token_discovery.c \
	api/server/auth/token_jwt.c \
	api/server/auth/token_sign.c
api_server_libauth_a_SOURCES += \
	api/server/credentials/check.c \
	api/server/credentials/check.h \
	api/server/credentials/credential.c \
	api/server/credentials/credential.h \
	api/server/credentials/issuing.c \
	api/server/credentials/issuing.h \
	api/server/credentials/records.c \
	api/server/credentials/records.h \
	api/server/credentials/uses.c \
	api/server/credentials/uses.h \
	api/server/fairness/borrowing.c \
	api/server/fairness/borrowing.h \
	api/server/fairness/estimates.c \
	api/server/fairness/estimates.h \
	api/server/fairness/rules.c \
	api/server/fairness/rules.h \
	api/server/fairness/seats.c \
	api/server/fairness/seats.h \
	api/server/fairness/series.c \
	api/server/fairness/series.h \
	api/server/fairness/upkeep.c \
	api/server/fairness/upkeep.h \
	api/server/login/attempt.h \
	api/server/login/authentication_config.c \
	api/server/login/authorization_config.c \
	api/server/login/authorizers.c \
	api/server/login/document.c \
	api/server/login/document.h \
	api/server/login/expression.c \
	api/server/login/fetch.c \
	api/server/login/fetch.h \
	api/server/login/id_token.c \
	api/server/login/id_token.h \
	api/server/login/login.c \
	api/server/login/login.h \
	api/server/login/remote.c \
	api/server/login/remote.h \
	api/server/login/signature.c \
	api/server/login/tokens.c
nodist_api_server_libauth_a_SOURCES = api/server/out/bootstrap_data.c

# Bootstrap objects of a new cluster, one JSON object on each line, in the order of their creation.
bootstrap_files = \
	api/server/bootstrap/namespaces.jsonl \
	api/server/bootstrap/priorityclasses.jsonl \
	api/server/bootstrap/clusterroles.jsonl \
	api/server/bootstrap/clusterrolebindings.jsonl \
	api/server/bootstrap/roles.jsonl \
	api/server/bootstrap/rolebindings.jsonl \
	api/server/bootstrap/prioritylevelconfigurations.jsonl \
	api/server/bootstrap/flowschemas.jsonl \
	api/server/bootstrap/apiservices.jsonl \
	api/server/bootstrap/services.jsonl
EXTRA_DIST += $(bootstrap_files)
CLEANFILES += api/server/out/bootstrap_data.c api/server/out/bootstrap_data.h
api/server/out/bootstrap_data.h: $(bootstrap_files)
	@$(MKDIR_P) api/server/out
	$(AM_V_GEN)printf '#include <stdint.h>\nextern const uint8_t bootstrap_data[];\n#define BOOTSTRAP_DATA_LEN %d\n' \
		`(cd $(top_srcdir) && cat $(bootstrap_files)) | wc -c` > $@
api/server/out/bootstrap_data.c: api/server/out/bootstrap_data.h
	$(AM_V_GEN){ printf '#include "api/server/out/bootstrap_data.h"\nconst uint8_t bootstrap_data[] = {\n'; \
		(cd $(top_srcdir) && cat $(bootstrap_files)) | od -An -v -tu1 | sed 's/ *\([0-9][0-9]*\)/\1,/g'; printf '};\n'; } > $@
$(api_server_libauth_a_OBJECTS): proto/out/k8s.stamp api/server/out/bootstrap_data.h | $(pb_c_h)
api_server_librest_a_SOURCES += api/server/auth/review_run.c

check_PROGRAMS += tests/unit/api_server/check-api-auth
tests_unit_api_server_check_api_auth_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
tests_unit_api_server_check_api_auth_SOURCES = \
	api/server/audit/backups.c \
	api/server/audit/event.c \
	api/server/audit/file.c \
	api/server/audit/policy.c \
	api/server/audit/queue.c \
	tests/unit/api_server/audit.c \
	api/server/verbs/commit.c \
	api/server/flow.c \
	api/server/query.c \
	api/server/request_info.c \
	tests/unit/api_server/auth_bootstrap.c \
	tests/unit/api_server/auth_browser.c \
	tests/unit/api_server/auth_grants.c \
	tests/unit/api_server/auth_fixture.c \
	tests/unit/api_server/auth_fixture.h \
	tests/unit/api_server/auth_impersonate.c \
	tests/unit/api_server/auth_node.c \
	tests/unit/api_server/auth_node_objects.c \
	tests/unit/api_server/old_certificates.c \
	tests/unit/api_server/auth_rbac.c \
	tests/unit/api_server/auth_review.c \
	tests/unit/api_server/auth_review_rules.c \
	tests/unit/api_server/auth_texts.c \
	tests/unit/api_server/auth_token.c \
	tests/unit/api_server/auth_token_file.c \
	tests/unit/api_server/credentials.c \
	tests/unit/api_server/login.c \
	tests/unit/api_server/login_documents.c \
	tests/unit/api_server/login_fetch.c \
	tests/unit/api_server/login_signature.c \
	tests/unit/api_server/fairness.c \
	tests/unit/api_server/flow.c \
	tests/unit/api_server/grants.c \
	tests/unit/api_server/request_info.c
tests_unit_api_server_check_api_auth_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=conn_peer,--wrap=conn_peer_id,--wrap=fetcher_submit,--wrap=system_monotonic_ms
tests_unit_api_server_check_api_auth_LDADD = tests/lib/libtest.a api/server/libauth.a api/server/libstrategy.a \
	api/machinery/libmachinery.a net/libnet.a \
	proto/libproto.a $(MACHINERY_LIBS) $(NET_LIBS)
$(tests_unit_api_server_check_api_auth_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
