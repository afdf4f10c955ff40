# agent/storage/volume: volumes of pods.

check_PROGRAMS += tests/unit/agent/check-volume
tests_unit_agent_check_volume_SOURCES = $(c_files.tests.unit.agent.volume) tests/lib/sample.c $(fake_cluster)
tests_unit_agent_check_volume_LDADD = tests/lib/libtest.a $(DAEMON_LIBS)
