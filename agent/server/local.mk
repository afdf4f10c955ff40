# agent/server: the kubelet API on the agent's port.

check_PROGRAMS += tests/unit/agent_server/check-agent-server
tests_unit_agent_server_check_agent_server_SOURCES = $(c_files.tests.unit.agent_server)
tests_unit_agent_server_check_agent_server_LDADD = tests/lib/libtest.a $(DAEMON_LIBS)
