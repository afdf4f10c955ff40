# agent/runtime/cri: containerd and CRI-O as the runtime of a node.

check_PROGRAMS += tests/unit/agent/check-cri
tests_unit_agent_check_cri_SOURCES = $(c_files.tests.unit.agent.cri)
tests_unit_agent_check_cri_LDADD = tests/lib/libtest.a $(DAEMON_LIBS)
