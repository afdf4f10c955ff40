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
tests/fuzz/fuzz-%: private AM_LDFLAGS += $(FUZZ_LDFLAGS)
fuzz_sources = tests/fuzz/fuzz.h tests/fuzz/fuzz_parts.h tests/fuzz/fuzz_types.h tests/fuzz/replay.c
tests_fuzz_fuzz_acme_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_acme.c
tests_fuzz_fuzz_acme_LDADD = $(CLI_LIBS)
tests_fuzz_fuzz_backup_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_backup.c
tests_fuzz_fuzz_backup_LDADD = $(CLI_LIBS)
tests_fuzz_fuzz_cel_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_cel.c
tests_fuzz_fuzz_cel_LDADD = $(MACHINERY_LIBS)
tests_fuzz_fuzz_import_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_import.c
tests_fuzz_fuzz_import_LDADD = $(CLI_LIBS)
tests_fuzz_fuzz_gateway_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_gateway.c
tests_fuzz_fuzz_gateway_LDADD = $(DAEMON_LIBS)
tests_fuzz_fuzz_middleware_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_middleware.c
tests_fuzz_fuzz_middleware_LDADD = ctrl/libctrl.a $(DAEMON_LIBS)
tests_fuzz_fuzz_ingress_path_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_ingress_path.c
tests_fuzz_fuzz_ingress_path_LDADD = $(MACHINERY_LIBS)
tests_fuzz_fuzz_json_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_json.c
tests_fuzz_fuzz_json_LDADD = $(MACHINERY_LIBS)
tests_fuzz_fuzz_jwt_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_jwt.c
tests_fuzz_fuzz_jwt_LDADD = $(SERVER_LIBS)
tests_fuzz_fuzz_pod_pki_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_pod_pki.c
tests_fuzz_fuzz_pod_pki_LDADD = $(NET_LIBS)
tests_fuzz_fuzz_login_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_login.c
tests_fuzz_fuzz_login_LDADD = $(SERVER_LIBS)
tests_fuzz_fuzz_manifest_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_manifest.c
tests_fuzz_fuzz_manifest_LDADD = $(MASTER_LIBS)
tests_fuzz_fuzz_history_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_history.c
tests_fuzz_fuzz_history_LDADD = $(SERVER_LIBS)
tests_fuzz_fuzz_patch_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_patch.c
tests_fuzz_fuzz_patch_LDADD = $(MACHINERY_LIBS)
tests_fuzz_fuzz_probe_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_probe.c
tests_fuzz_fuzz_probe_LDADD = $(DAEMON_LIBS)
tests_fuzz_fuzz_protobuf_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_protobuf.c
tests_fuzz_fuzz_protobuf_LDADD = $(MACHINERY_LIBS)
tests_fuzz_fuzz_request_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_request.c
tests_fuzz_fuzz_request_LDADD = $(SERVER_LIBS)
tests_fuzz_fuzz_scalar_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_scalar.c
tests_fuzz_fuzz_scalar_LDADD = $(MACHINERY_LIBS)
tests_fuzz_fuzz_selector_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_selector.c
tests_fuzz_fuzz_selector_LDADD = $(MACHINERY_LIBS)
tests_fuzz_fuzz_yaml_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_yaml.c
tests_fuzz_fuzz_yaml_LDADD = $(MACHINERY_LIBS)
tests_fuzz_fuzz_config_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_config.c tests/fuzz/config_replies.c tests/fuzz/config_replies.h
tests_fuzz_fuzz_config_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=daemon_restart_request \
	-Wl,--wrap=wait_again,--wrap=request_open_tls,--wrap=identify_machine,--wrap=http_request_start
tests_fuzz_fuzz_config_LDADD = $(CLI_LIBS)
tests_fuzz_fuzz_html_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_html.c
tests_fuzz_fuzz_html_LDADD = $(SERVER_LIBS)
tests_fuzz_fuzz_metrics_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_metrics.c
tests_fuzz_fuzz_metrics_LDADD = base/libbase.a
tests_fuzz_fuzz_node_files_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_node_files.c
tests_fuzz_fuzz_node_files_LDADD = $(DAEMON_LIBS)
tests_fuzz_fuzz_health_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_health.c
tests_fuzz_fuzz_health_LDADD = $(DAEMON_LIBS)
tests_fuzz_fuzz_schedule_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_schedule.c
tests_fuzz_fuzz_schedule_LDADD = ctrl/libctrl.a api/client/libclient.a $(MACHINERY_LIBS)
tests_fuzz_fuzz_space_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_space.c
tests_fuzz_fuzz_space_LDADD = $(MACHINERY_LIBS)
tests_fuzz_fuzz_stream_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_stream.c
tests_fuzz_fuzz_stream_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=http_upgrade,--wrap=conn_set,--wrap=conn_data,--wrap=loop_later_cancel \
	-Wl,--wrap=conn_write,--wrap=conn_forward,--wrap=conn_close,--wrap=conn_abort
tests_fuzz_fuzz_stream_LDADD = $(DAEMON_LIBS)
tests_fuzz_fuzz_wal_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_wal.c tests/sim/fs.c
tests_fuzz_fuzz_wal_LDADD = $(STORE_LIBS)
tests_fuzz_fuzz_wire_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_wire.c
tests_fuzz_fuzz_wire_LDADD = $(STORE_LIBS)
tests_fuzz_fuzz_encryption_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_encryption.c
tests_fuzz_fuzz_encryption_LDADD = $(SERVER_LIBS)
tests_fuzz_fuzz_api_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_api.c tests/sim/stream.c tests/unit/store/etcd_single.c
tests_fuzz_fuzz_api_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=conn_connect,--wrap=fetcher_submit,--wrap=tls_open
tests_fuzz_fuzz_api_LDADD = $(DAEMON_LIBS)
tests_fuzz_fuzz_clients_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_clients.c tests/sim/stream.c
tests_fuzz_fuzz_clients_LDADD = $(NET_LIBS)
tests_fuzz_fuzz_messages_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_messages.c
tests_fuzz_fuzz_messages_LDADD = $(MASTER_LIBS)
tests_fuzz_fuzz_layer_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_layer.c
tests_fuzz_fuzz_layer_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=jail_enter,--wrap=channel_send,--wrap=channel_expect
tests_fuzz_fuzz_layer_LDADD = $(DAEMON_LIBS)
fuzz_net_sources = tests/fuzz/fuzz_net.c tests/fuzz/fuzz_net.h tests/sim/stream.c
tests_fuzz_fuzz_agent_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_agent.c $(fuzz_net_sources) tests/sim/stream_handover.c
tests_fuzz_fuzz_agent_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=loop_pipe_open,--wrap=loop_watch_fd
tests_fuzz_fuzz_agent_LDADD = $(DAEMON_LIBS)
tests_fuzz_fuzz_broker_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_broker.c
tests_fuzz_fuzz_broker_LDADD = $(MASTER_LIBS)
tests_fuzz_fuzz_curl_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_curl.c
tests_fuzz_fuzz_curl_LDADD = $(MASTER_LIBS)
tests_fuzz_fuzz_entries_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_entries.c
tests_fuzz_fuzz_entries_LDADD = $(MASTER_LIBS)
tests_fuzz_fuzz_kms_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_kms.c
tests_fuzz_fuzz_kms_LDADD = $(SERVER_LIBS)
tests_fuzz_fuzz_member_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_member.c tests/unit/store/cluster.c
tests_fuzz_fuzz_member_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=raft_snapshot_received
tests_fuzz_fuzz_member_LDADD = $(DAEMON_LIBS)
tests_fuzz_fuzz_peer_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_peer.c $(fuzz_net_sources)
tests_fuzz_fuzz_peer_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=conn_peer,--wrap=tls_ref
tests_fuzz_fuzz_peer_LDADD = $(SERVER_LIBS)
tests_fuzz_fuzz_session_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_session.c $(fuzz_net_sources)
tests_fuzz_fuzz_session_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=tcp_probes_send
tests_fuzz_fuzz_session_LDADD = $(DAEMON_LIBS)
