# Fuzz drivers. See docs/internals/tests/fuzzing.md.
fuzz_programs = \
	tests/fuzz/fuzz-acme \
	tests/fuzz/fuzz-backup \
	tests/fuzz/fuzz-cel \
	tests/fuzz/fuzz-config \
	tests/fuzz/fuzz-dns \
	tests/fuzz/fuzz-edge \
	tests/fuzz/fuzz-firewall \
	tests/fuzz/fuzz-gateway \
	tests/fuzz/fuzz-wireguard \
	tests/fuzz/fuzz-encryption \
	tests/fuzz/fuzz-health \
	tests/fuzz/fuzz-history \
	tests/fuzz/fuzz-html \
	tests/fuzz/fuzz-image \
	tests/fuzz/fuzz-import \
	tests/fuzz/fuzz-ingress-path \
	tests/fuzz/fuzz-json \
	tests/fuzz/fuzz-jwt \
	tests/fuzz/fuzz-layer \
	tests/fuzz/fuzz-login \
	tests/fuzz/fuzz-manifest \
	tests/fuzz/fuzz-metrics \
	tests/fuzz/fuzz-node-files \
	tests/fuzz/fuzz-patch \
	tests/fuzz/fuzz-pod-pki \
	tests/fuzz/fuzz-probe \
	tests/fuzz/fuzz-protobuf \
	tests/fuzz/fuzz-request \
	tests/fuzz/fuzz-scalar \
	tests/fuzz/fuzz-schedule \
	tests/fuzz/fuzz-selector \
	tests/fuzz/fuzz-space \
	tests/fuzz/fuzz-stream \
	tests/fuzz/fuzz-api \
	tests/fuzz/fuzz-clients \
	tests/fuzz/fuzz-agent \
	tests/fuzz/fuzz-broker \
	tests/fuzz/fuzz-curl \
	tests/fuzz/fuzz-entries \
	tests/fuzz/fuzz-kms \
	tests/fuzz/fuzz-member \
	tests/fuzz/fuzz-peer \
	tests/fuzz/fuzz-session \
	tests/fuzz/fuzz-messages \
	tests/fuzz/fuzz-middleware \
	tests/fuzz/fuzz-wal \
	tests/fuzz/fuzz-wire \
	tests/fuzz/fuzz-yaml
EXTRA_PROGRAMS += $(fuzz_programs)
EXTRA_DIST += tests/fuzz/corpus
.PHONY: fuzz-programs print-fuzz-programs
fuzz-programs: $(filter all check-programs,$(MAKECMDGOALS))
	-$(MAKE) $(AM_MAKEFLAGS) $(BUILT_SOURCES)
	$(MAKE) $(AM_MAKEFLAGS) $(fuzz_programs)
print-fuzz-programs:
	@echo $(fuzz_programs)
fuzz_sources = tests/fuzz/fuzz.h tests/fuzz/fuzz_parts.h tests/fuzz/fuzz_types.h tests/fuzz/replay.c
tests_fuzz_fuzz_acme_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_acme.c workers/acme/lego_adapter.c
tests_fuzz_fuzz_acme_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_acme_LDADD = api/machinery/libmachinery.a proto/libk8s.a $(MACHINERY_LIBS)
tests_fuzz_fuzz_backup_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
tests_fuzz_fuzz_backup_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_backup.c master/backup/catalog.c \
	store/database/timeline_chunk.c workers/volume_task/restic_adapter.c workers/diagnosis/allowed_log.c \
	master/backup/cipher.c master/backup/key.c master/backup/records.c master/backup/s3_text.c
tests_fuzz_fuzz_backup_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_backup_LDADD = api/machinery/libmachinery.a proto/libk8s.a proto/libproto.a $(MACHINERY_LIBS) \
	$(PROTOBUF_C_LIBS) $(OPENSSL_LIBS) $(ZLIB_LIBS)
$(tests_fuzz_fuzz_backup_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
tests_fuzz_fuzz_cel_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
tests_fuzz_fuzz_cel_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_cel.c
tests_fuzz_fuzz_cel_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_cel_LDADD = api/machinery/libmachinery.a $(MACHINERY_LIBS)
$(tests_fuzz_fuzz_cel_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
tests_fuzz_fuzz_import_CPPFLAGS = $(cli_libcli_a_CPPFLAGS)
tests_fuzz_fuzz_import_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_import.c cli/migrate/bolt_read.c cli/migrate/bolt_write.c \
	cli/migrate/findings.c cli/migrate/list_split.c cli/migrate/migrant.c cli/migrate/migrant_adapt.c \
	cli/migrate/migrant_rules.c cli/migrate/snapshot.c cli/migrate/spool.c api/machinery/kubelet/sysctls.c
tests_fuzz_fuzz_import_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_import_LDADD = $(fuzz_server_libs) $(OPENSSL_LIBS)
$(tests_fuzz_fuzz_import_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
tests_fuzz_fuzz_gateway_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
tests_fuzz_fuzz_gateway_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_gateway.c
tests_fuzz_fuzz_gateway_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_gateway_LDADD = $(DAEMON_LIBS)
$(tests_fuzz_fuzz_gateway_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_middleware_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
tests_fuzz_fuzz_middleware_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_middleware.c
tests_fuzz_fuzz_middleware_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_middleware_LDADD = ctrl/libctrl.a $(DAEMON_LIBS)
$(tests_fuzz_fuzz_middleware_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
tests_fuzz_fuzz_ingress_path_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(PCRE2_CFLAGS)
tests_fuzz_fuzz_ingress_path_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_ingress_path.c
tests_fuzz_fuzz_ingress_path_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_ingress_path_LDADD = api/machinery/libmachinery.a $(MACHINERY_LIBS)
$(tests_fuzz_fuzz_ingress_path_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
tests_fuzz_fuzz_json_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
tests_fuzz_fuzz_json_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_json.c
tests_fuzz_fuzz_json_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_json_LDADD = api/machinery/libmachinery.a $(MACHINERY_LIBS)
$(tests_fuzz_fuzz_json_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
tests_fuzz_fuzz_jwt_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
tests_fuzz_fuzz_jwt_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_jwt.c
tests_fuzz_fuzz_jwt_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_jwt_LDADD = api/server/libauth.a api/server/libstrategy.a api/machinery/libmachinery.a net/libnet.a proto/libproto.a $(MACHINERY_LIBS) $(NET_LIBS)
$(tests_fuzz_fuzz_jwt_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_pod_pki_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
tests_fuzz_fuzz_pod_pki_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_pod_pki.c
tests_fuzz_fuzz_pod_pki_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_pod_pki_LDADD = net/libnet.a base/libbase.a $(NET_LIBS)
$(tests_fuzz_fuzz_pod_pki_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_login_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
tests_fuzz_fuzz_login_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_login.c
tests_fuzz_fuzz_login_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_login_LDADD = api/server/libauth.a api/server/libstrategy.a api/machinery/libmachinery.a net/libnet.a proto/libproto.a $(MACHINERY_LIBS) $(NET_LIBS)
$(tests_fuzz_fuzz_login_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
tests_fuzz_fuzz_manifest_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
tests_fuzz_fuzz_manifest_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_manifest.c master/manifests/read.c
tests_fuzz_fuzz_manifest_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_manifest_LDADD = api/machinery/libmachinery.a $(MACHINERY_LIBS)
$(tests_fuzz_fuzz_manifest_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
tests_fuzz_fuzz_history_CPPFLAGS = $(AM_CPPFLAGS)
tests_fuzz_fuzz_history_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_history.c api/server/history/object_key.c
tests_fuzz_fuzz_history_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_history_LDADD = api/machinery/libmachinery.a $(MACHINERY_LIBS)
$(tests_fuzz_fuzz_history_OBJECTS): proto/out/k8s.stamp
tests_fuzz_fuzz_patch_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
tests_fuzz_fuzz_patch_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_patch.c
tests_fuzz_fuzz_patch_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_patch_LDADD = api/machinery/libmachinery.a $(MACHINERY_LIBS)
$(tests_fuzz_fuzz_patch_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
tests_fuzz_fuzz_probe_CPPFLAGS = $(AM_CPPFLAGS)
tests_fuzz_fuzz_probe_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_probe.c edge/probes/probe_url.c
tests_fuzz_fuzz_probe_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_probe_LDADD = api/machinery/libmachinery.a $(MACHINERY_LIBS)
tests_fuzz_fuzz_protobuf_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
tests_fuzz_fuzz_protobuf_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_protobuf.c
tests_fuzz_fuzz_protobuf_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_protobuf_LDADD = api/machinery/libmachinery.a $(MACHINERY_LIBS)
$(tests_fuzz_fuzz_protobuf_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
tests_fuzz_fuzz_request_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
tests_fuzz_fuzz_request_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_request.c api/server/verbs/continue_token.c api/server/query.c api/server/request_info.c
tests_fuzz_fuzz_request_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_request_LDADD = api/machinery/libmachinery.a proto/libproto.a $(MACHINERY_LIBS) $(PROTOBUF_C_LIBS)
$(tests_fuzz_fuzz_request_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
tests_fuzz_fuzz_scalar_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
tests_fuzz_fuzz_scalar_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_scalar.c
tests_fuzz_fuzz_scalar_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_scalar_LDADD = api/machinery/libmachinery.a $(MACHINERY_LIBS)
$(tests_fuzz_fuzz_scalar_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
tests_fuzz_fuzz_selector_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
tests_fuzz_fuzz_selector_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_selector.c
tests_fuzz_fuzz_selector_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_selector_LDADD = api/machinery/libmachinery.a $(MACHINERY_LIBS)
$(tests_fuzz_fuzz_selector_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
tests_fuzz_fuzz_yaml_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
tests_fuzz_fuzz_yaml_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_yaml.c
tests_fuzz_fuzz_yaml_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_yaml_LDADD = api/machinery/libmachinery.a $(MACHINERY_LIBS)
$(tests_fuzz_fuzz_yaml_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_config_CPPFLAGS = $(cli_libcli_a_CPPFLAGS) $(store_libstore_a_CPPFLAGS) $(YYJSON_CFLAGS)
tests_fuzz_fuzz_config_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_config.c cli/join/join_token.c \
	master/peer_addresses.c tests/fuzz/config_replies.c tests/fuzz/config_replies.h \
	daemon/client/request.c cli/join/announce.c cli/join/announce_nodes.c
tests_fuzz_fuzz_config_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS) -Wl,--wrap=daemon_restart_request \
	-Wl,--wrap=wait_again,--wrap=request_open_tls,--wrap=identify_machine,--wrap=http_request_start
tests_fuzz_fuzz_config_LDADD = $(DAEMON_LIBS)
$(tests_fuzz_fuzz_config_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_html_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
tests_fuzz_fuzz_html_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_html.c api/server/proxy/proxy_headers.c \
	api/server/proxy/proxy_html.c
tests_fuzz_fuzz_html_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_html_LDADD = net/libnet.a api/machinery/libmachinery.a $(MACHINERY_LIBS) $(NET_LIBS)
$(tests_fuzz_fuzz_html_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_metrics_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_metrics.c
tests_fuzz_fuzz_metrics_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_metrics_LDADD = base/libbase.a

tests_fuzz_fuzz_node_files_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
tests_fuzz_fuzz_node_files_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_node_files.c
tests_fuzz_fuzz_node_files_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_node_files_LDADD = $(DAEMON_LIBS)
$(tests_fuzz_fuzz_node_files_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_health_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_health.c
tests_fuzz_fuzz_health_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_health_LDADD = $(DAEMON_LIBS)

tests_fuzz_fuzz_schedule_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
tests_fuzz_fuzz_schedule_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_schedule.c ctrl/batch/cron_schedule.c
tests_fuzz_fuzz_schedule_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_schedule_LDADD = api/machinery/libmachinery.a $(MACHINERY_LIBS)
$(tests_fuzz_fuzz_schedule_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_space_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
tests_fuzz_fuzz_space_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_space.c
tests_fuzz_fuzz_space_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_space_LDADD = api/machinery/libmachinery.a $(MACHINERY_LIBS)
$(tests_fuzz_fuzz_space_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_stream_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
tests_fuzz_fuzz_stream_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_stream.c
tests_fuzz_fuzz_stream_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS) -Wl,--wrap=http_upgrade,--wrap=conn_set,--wrap=conn_data,--wrap=loop_later_cancel \
	-Wl,--wrap=conn_write,--wrap=conn_forward,--wrap=conn_close,--wrap=conn_abort
tests_fuzz_fuzz_stream_LDADD = $(DAEMON_LIBS)
$(tests_fuzz_fuzz_stream_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_wal_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
tests_fuzz_fuzz_wal_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_wal.c tests/sim/fs.c
tests_fuzz_fuzz_wal_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_wal_LDADD = store/libstore.a net/libnet.a proto/libproto.a base/libbase.a $(NET_LIBS)
$(tests_fuzz_fuzz_wal_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_wire_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
tests_fuzz_fuzz_wire_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_wire.c
tests_fuzz_fuzz_wire_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_wire_LDADD = store/libstore.a net/libnet.a proto/libproto.a base/libbase.a $(NET_LIBS)
$(tests_fuzz_fuzz_wire_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

fuzz_server_libs = $(APISERVER_LIBS) api/machinery/libmachinery.a store/libstore.a net/libnet.a \
	proto/libproto.a $(MACHINERY_LIBS) $(ZLIB_LIBS) $(NET_LIBS) $(RAFT_LIBS) $(SQLITE_LIBS)

tests_fuzz_fuzz_encryption_CPPFLAGS = $(api_server_librest_a_CPPFLAGS)
tests_fuzz_fuzz_encryption_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_encryption.c
tests_fuzz_fuzz_encryption_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_encryption_LDADD = $(fuzz_server_libs)
$(tests_fuzz_fuzz_encryption_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_api_CPPFLAGS = $(api_server_librest_a_CPPFLAGS)
tests_fuzz_fuzz_api_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_api.c \
	tests/sim/stream.c tests/unit/store/etcd_single.c
tests_fuzz_fuzz_api_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS) \
	-Wl,--wrap=conn_connect,--wrap=fetcher_submit,--wrap=tls_open
tests_fuzz_fuzz_api_LDADD = agent/storage/disk/libdisk.a $(fuzz_server_libs)
$(tests_fuzz_fuzz_api_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_clients_CPPFLAGS = $(api_server_librest_a_CPPFLAGS)
tests_fuzz_fuzz_clients_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_clients.c tests/sim/stream.c
tests_fuzz_fuzz_clients_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_clients_LDADD = net/libnet.a proto/libproto.a base/libbase.a $(NET_LIBS)
$(tests_fuzz_fuzz_clients_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_messages_CPPFLAGS = $(api_server_librest_a_CPPFLAGS)
tests_fuzz_fuzz_messages_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_messages.c \
	edge/announce/claims.c edge/announce/election.c edge/announce/link_check.c edge/announce/mtu_check.c \
	agent/server/remote_status.c api/client/rest_answer.c ctrl/cloud/machine_list.c \
	master/rollout/formats.c master/rollout/gate.c master/rollout/orders.c master/rollout/plan.c \
	master/rollout/reboot.c master/rollout/restart.c master/rollout/step.c master/rollout/upgrade.c \
	master/rollout/waits.c master/upgrade/target.c
tests_fuzz_fuzz_messages_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_messages_LDADD = $(fuzz_server_libs)
$(tests_fuzz_fuzz_messages_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_layer_CPPFLAGS = $(agent_runtime_image_libimage_a_CPPFLAGS)
tests_fuzz_fuzz_layer_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_layer.c
tests_fuzz_fuzz_layer_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS) \
	-Wl,--wrap=jail_enter,--wrap=channel_send,--wrap=channel_expect
tests_fuzz_fuzz_layer_LDADD = $(tests_fuzz_fuzz_image_LDADD)
$(tests_fuzz_fuzz_layer_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

fuzz_net_sources = tests/fuzz/fuzz_net.c tests/fuzz/fuzz_net.h tests/sim/stream.c

tests_fuzz_fuzz_agent_CPPFLAGS = $(api_server_librest_a_CPPFLAGS)
tests_fuzz_fuzz_agent_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_agent.c $(fuzz_net_sources) \
	tests/sim/stream_handover.c api/machinery/kubelet/cpus.c agent/runtime/log_entry.c edge/link/messages.c edge/port/gate.c \
	edge/port/target.c
tests_fuzz_fuzz_agent_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS) -Wl,--wrap=loop_pipe_open,--wrap=loop_watch_fd
tests_fuzz_fuzz_agent_LDADD = agent/server/libserver.a agent/storage/backups/libbackups.a agent/storage/disk/libdisk.a daemon/libdaemon.a api/client/libclient.a $(fuzz_server_libs)
$(tests_fuzz_fuzz_agent_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_broker_CPPFLAGS = $(api_server_librest_a_CPPFLAGS)
tests_fuzz_fuzz_broker_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_broker.c master/privileges/grants.c
tests_fuzz_fuzz_broker_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_broker_LDADD = $(fuzz_server_libs)
$(tests_fuzz_fuzz_broker_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_curl_CPPFLAGS = $(api_server_librest_a_CPPFLAGS) $(CURL_CFLAGS)
tests_fuzz_fuzz_curl_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_curl.c master/cloud/http.c master/cloud/linode.c \
	ctrl/cloud/linode_balancer.c ctrl/cloud/linode_routes.c ctrl/cloud/machine_list.c
tests_fuzz_fuzz_curl_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_curl_LDADD = agent/runtime/image/libimage.a $(fuzz_server_libs)
$(tests_fuzz_fuzz_curl_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_entries_CPPFLAGS = $(api_server_librest_a_CPPFLAGS)
tests_fuzz_fuzz_entries_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_entries.c master/renewals.c
tests_fuzz_fuzz_entries_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_entries_LDADD = $(fuzz_server_libs)
$(tests_fuzz_fuzz_entries_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_kms_CPPFLAGS = $(api_server_librest_a_CPPFLAGS)
tests_fuzz_fuzz_kms_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_kms.c
tests_fuzz_fuzz_kms_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_kms_LDADD = $(fuzz_server_libs)
$(tests_fuzz_fuzz_kms_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_member_CPPFLAGS = $(store_libstore_a_CPPFLAGS)
tests_fuzz_fuzz_member_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_member.c tests/unit/store/cluster.c
tests_fuzz_fuzz_member_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS) -Wl,--wrap=raft_snapshot_received
tests_fuzz_fuzz_member_LDADD = agent/storage/disk/libdisk.a $(fuzz_server_libs)
$(tests_fuzz_fuzz_member_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_peer_CPPFLAGS = $(api_server_librest_a_CPPFLAGS)
tests_fuzz_fuzz_peer_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_peer.c $(fuzz_net_sources)
tests_fuzz_fuzz_peer_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS) -Wl,--wrap=conn_peer,--wrap=tls_ref
tests_fuzz_fuzz_peer_LDADD = $(fuzz_server_libs)
$(tests_fuzz_fuzz_peer_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_session_CPPFLAGS = $(api_server_librest_a_CPPFLAGS)
tests_fuzz_fuzz_session_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_session.c $(fuzz_net_sources)
tests_fuzz_fuzz_session_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS) -Wl,--wrap=tcp_probes_send
tests_fuzz_fuzz_session_LDADD = agent/node/session/libsession.a api/client/libclient.a $(fuzz_server_libs)
$(tests_fuzz_fuzz_session_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
