# agent/pod/devices, with agent/pod/cdi and agent/pod/cpus: the devices and CPUs that pods hold.

check_PROGRAMS += tests/unit/agent/check-devices
tests_unit_agent_check_devices_SOURCES = $(c_files.tests.unit.agent.devices)
tests_unit_agent_check_devices_LDADD = tests/lib/libtest.a $(DAEMON_LIBS)
