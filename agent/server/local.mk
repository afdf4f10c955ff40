# agent/server: the kubelet API on the agent's port.
noinst_LIBRARIES += agent/server/libserver.a
agent_server_libserver_a_SOURCES = \
	agent/server/auth.c \
	agent/server/recheck.c \
	agent/server/recheck.h \
	agent/server/backup_queue.c \
	agent/server/backup_queue.h \
	agent/server/backup_store.c \
	agent/server/channels.c \
	agent/server/channels.h \
	agent/server/diagnosis.c \
	agent/server/exec.c \
	agent/server/kubelet_config.c \
	agent/server/kubelet_config.h \
	agent/server/kubelet_metrics.c \
	agent/server/local_volume.c \
	agent/server/log.c \
	agent/server/log_lines.c \
	agent/server/log_lines.h \
	agent/server/masters.c \
	agent/server/masters.h \
	agent/server/metrics.c \
	agent/server/node_log.c \
	agent/server/node_log_query.c \
	agent/server/node_log_query.h \
	agent/server/node_log_services.c \
	agent/server/port.c \
	agent/server/port.h \
	agent/server/port_step.c \
	agent/server/port_step.h \
	agent/server/port_forward.c \
	agent/server/port_forward_channels.c \
	agent/server/probe_pod.c \
	agent/server/probe_pod.h \
	agent/server/relay.c \
	agent/server/relay.h \
	agent/server/relay_frames.c \
	agent/server/remote.h \
	agent/server/remote_spdy.c \
	agent/server/remote_status.c \
	agent/server/remote_websocket.c \
	agent/server/server.c \
	agent/server/server.h \
	agent/server/server_impl.h \
	agent/server/spdy.c \
	agent/server/spdy.h \
	agent/server/spdy_headers.c \
	agent/server/summary.c \
	agent/server/summary.h \
	agent/server/summary_measure.c \
	agent/server/summary_system.c \
	agent/server/summary_text.c \
	agent/server/tunnel.c \
	agent/server/usage_text.c \
	agent/server/volume_task.c
$(agent_server_libserver_a_OBJECTS): proto/out/k8s.stamp

check_PROGRAMS += tests/unit/agent_server/check-agent-server
tests_unit_agent_server_check_agent_server_SOURCES = edge/port/target.c tests/unit/agent_server/backup_queue.c tests/unit/agent_server/channels.c tests/unit/agent_server/log_lines.c tests/unit/agent_server/node_log_query.c tests/unit/agent_server/spdy.c tests/unit/agent_server/summary.c
tests_unit_agent_server_check_agent_server_LDADD = tests/lib/libtest.a agent/server/libserver.a agent/runtime/libruntime.a agent/storage/disk/libdisk.a api/client/libclient.a \
	api/machinery/libmachinery.a proto/libk8s.a net/libnet.a proto/libproto.a base/libbase.a $(NET_LIBS) $(MACHINERY_LIBS) $(ZLIB_LIBS)
$(tests_unit_agent_server_check_agent_server_OBJECTS): proto/out/k8s.stamp
