# agent/node/eviction: node-pressure eviction.

check_PROGRAMS += tests/unit/agent/check-eviction
tests_unit_agent_check_eviction_SOURCES = $(c_files.tests.unit.agent.eviction)
tests_unit_agent_check_eviction_LDADD = tests/lib/libtest.a $(DAEMON_LIBS)
