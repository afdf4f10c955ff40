# agent/node: the Node object and its status.

check_PROGRAMS += tests/unit/agent/check-node
tests_unit_agent_check_node_SOURCES = $(c_files.tests.unit.agent.node) $(fake_cluster)
tests_unit_agent_check_node_LDADD = tests/lib/libtest.a $(DAEMON_LIBS)
