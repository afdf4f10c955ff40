# edge: the confined processes of a node. They share messages and tables with the agent's network, so
# they are in that library.
agent_network_libnetwork_a_SOURCES += \
	edge/announce/announcer.c \
	edge/announce/announcer.h \
	edge/announce/claims.c \
	edge/announce/claims.h \
	edge/announce/election.c \
	edge/announce/election.h \
	edge/announce/link_check.c \
	edge/announce/link_check.h \
	edge/announce/mtu_check.c \
	edge/announce/mtu_check.h \
	edge/dns/dns.h \
	edge/dns/dns_cache.c \
	edge/dns/dns_cache.h \
	edge/dns/dns_forward.c \
	edge/dns/dns_forward.h \
	edge/dns/dns_nodes.c \
	edge/dns/dns_nodes.h \
	edge/dns/dns_queue.c \
	edge/dns/dns_queue.h \
	edge/dns/dns_records.c \
	edge/dns/dns_server.c \
	edge/dns/dns_server.h \
	edge/dns/dns_tables.c \
	edge/dns/dns_tables.h \
	edge/dns/dns_wire.c \
	edge/health/health_server.c \
	edge/health/health_server.h \
	edge/link/channel.c \
	edge/link/channel.h \
	edge/link/link.c \
	edge/link/link.h \
	edge/link/messages.c \
	edge/link/messages.h \
	edge/link/metrics.c \
	edge/link/metrics.h \
	edge/logins/login_server.c \
	edge/logins/login_server.h \
	edge/logins/password.c \
	edge/logins/password.h \
	edge/main.c \
	edge/main.h \
	edge/port/connection.c \
	edge/port/connection.h \
	edge/port/gate.c \
	edge/port/gate.h \
	edge/port/listener.c \
	edge/port/listener.h \
	edge/port/target.c \
	edge/port/target.h \
	edge/probes/probe_call.c \
	edge/probes/probe_call.h \
	edge/probes/probe_headers.c \
	edge/probes/probe_headers.h \
	edge/probes/probe_runner.c \
	edge/probes/probe_runner.h \
	edge/probes/probe_text.c \
	edge/probes/probe_text.h \
	edge/probes/probe_url.c \
	edge/probes/probe_url.h \
	edge/services/dns_text.c \
	edge/services/dns_text.h \
	edge/services/services.c \
	edge/services/services.h \
	edge/traffic/log_reader.c \
	edge/traffic/log_reader.h \
	edge/traffic/tally.c \
	edge/traffic/tally.h
EXTRA_DIST += edge/README.md

check_PROGRAMS += tests/unit/edge/check-edge
tests_unit_edge_check_edge_CPPFLAGS = $(agent_network_libnetwork_a_CPPFLAGS) $(OPENSSL_CFLAGS)
tests_unit_edge_check_edge_SOURCES = \
	agent/server/port.c \
	agent/server/port_step.c \
	tests/unit/edge/hostile.c \
	tests/unit/edge/jail.c \
	tests/unit/edge/keeper.c \
	tests/unit/edge/link.c \
	tests/unit/edge/probes.c \
	tests/unit/edge/tables.c \
	tests/unit/edge/traffic.c
tests_unit_edge_check_edge_LDADD = $(tests_unit_agent_check_network_LDADD)
$(tests_unit_edge_check_edge_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

tests_fuzz_fuzz_edge_SOURCES = tests/fuzz/fuzz.h tests/fuzz/fuzz_edge.c tests/fuzz/replay.c
tests_fuzz_fuzz_edge_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_edge_LDADD = $(tests_fuzz_fuzz_dns_LDADD)
$(tests_fuzz_fuzz_edge_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
EXTRA_DIST += tests/bench/bench-edge
