# agent/storage/backups: the backups that a node stores for other machines.

check_PROGRAMS += tests/unit/agent_server/check-backups
tests_unit_agent_server_check_backups_SOURCES = $(c_files.tests.unit.agent_backups)
tests_unit_agent_server_check_backups_LDADD = tests/lib/libtest.a $(DAEMON_LIBS)
