# agent/runtime: the OCI runtime, namespaces and control groups of containers.

# The process that holds a shared process namespace: small, because every such pod has one.
libexec_PROGRAMS += tripod-pause
tripod_pause_SOURCES = agent/runtime/pause.c
tripod_pause_CFLAGS = $(TRIPOD_CFLAGS) $(TRIPOD_WARN)
tripod_pause_LDFLAGS = -static

check_PROGRAMS += tests/unit/agent/check-runtime
tests_unit_agent_check_runtime_SOURCES = $(c_files.tests.unit.agent.runtime)
tests_unit_agent_check_runtime_LDADD = tests/lib/libtest.a $(DAEMON_LIBS)
