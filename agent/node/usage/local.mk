# agent/node/usage: the resource metrics that agents send to the masters.

check_PROGRAMS += tests/unit/agent/check-usage
tests_unit_agent_check_usage_SOURCES = $(c_files.tests.unit.agent.usage)
tests_unit_agent_check_usage_LDADD = tests/lib/libtest.a $(DAEMON_LIBS)
