# agent/node/session: the agent's connection to the masters.

check_PROGRAMS += tests/unit/agent_session/check-agent-session
tests_unit_agent_session_check_agent_session_SOURCES = $(c_files.tests.unit.agent_session) tests/lib/sample.c
tests_unit_agent_session_check_agent_session_LDADD = tests/lib/libtest.a $(DAEMON_LIBS)
