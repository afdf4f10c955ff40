# agent/node/fencing: stops pods when their node cannot renew its Lease.
noinst_LIBRARIES += agent/node/fencing/libfencing.a
agent_node_fencing_libfencing_a_SOURCES = \
	agent/node/fencing/fencing.c \
	agent/node/fencing/fencing.h \
	agent/node/fencing/guard_kill.c \
	agent/node/fencing/guard_link.c \
	agent/node/fencing/guard_link.h \
	agent/node/fencing/guard_step.c \
	agent/node/fencing/guard_step.h \
	agent/node/fencing/guard_table.h \
	agent/node/fencing/lease_call.c \
	agent/node/fencing/lease_call.h \
	agent/node/fencing/lease_step.c \
	agent/node/fencing/lease_step.h
$(agent_node_fencing_libfencing_a_OBJECTS): proto/out/k8s.stamp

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
tests_unit_agent_check_fencing_SOURCES = \
	tests/unit/agent/fencing_simulation.c \
	tests/unit/agent/fencing_steps.c
tests_unit_agent_check_fencing_LDADD = tests/lib/libtest.a agent/node/fencing/libfencing.a ctrl/libctrl.a api/client/libclient.a \
	api/machinery/libmachinery.a proto/libproto.a base/libbase.a $(MACHINERY_LIBS)
$(tests_unit_agent_check_fencing_OBJECTS): proto/out/k8s.stamp
