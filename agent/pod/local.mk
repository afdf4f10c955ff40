# agent/pod: the lifecycle of pods on a node.

# A driver for tests/lib/podcheck.py: real containers, a cluster in memory.
EXTRA_PROGRAMS += tests/e2e/podcheck
tests_e2e_podcheck_SOURCES = tests/e2e/check/podcheck.c $(fake_cluster)
tests_e2e_podcheck_LDADD = $(DAEMON_LIBS)

check_PROGRAMS += tests/unit/agent/check-pod
tests_unit_agent_check_pod_SOURCES = $(c_files.tests.unit.agent.pod) $(fake_cluster)
tests_unit_agent_check_pod_LDADD = tests/lib/libtest.a $(DAEMON_LIBS)
