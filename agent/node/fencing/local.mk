# agent/node/fencing: stops pods when their node cannot renew its Lease.

# The guard: small and static, because all of it is locked in memory.
libexec_PROGRAMS += tripod-fence
tripod_fence_SOURCES = \
	agent/node/fencing/guard.c \
	agent/node/fencing/guard.h \
	agent/node/fencing/guard_kill.c \
	agent/node/fencing/guard_step.c \
	agent/node/fencing/guard_unmount.c \
	agent/node/fencing/guard_watchdog.c \
	base/os/mountinfo.c \
	base/os/system_clock.c
tripod_fence_CFLAGS = $(TRIPOD_CFLAGS) $(TRIPOD_WARN)
tripod_fence_LDFLAGS = -static -pthread

check_PROGRAMS += tests/unit/agent/check-fencing
tests_unit_agent_check_fencing_SOURCES = $(c_files.tests.unit.agent.fencing)
tests_unit_agent_check_fencing_LDADD = tests/lib/libtest.a ctrl/libctrl.a $(DAEMON_LIBS)
