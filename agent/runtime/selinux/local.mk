# agent/runtime/selinux: labels of containers and volumes.
noinst_LIBRARIES += agent/runtime/selinux/libselinux.a
agent_runtime_selinux_libselinux_a_SOURCES = \
	agent/runtime/selinux/selinux_host.c \
	agent/runtime/selinux/selinux_host.h \
	agent/runtime/selinux/selinux_label.c \
	agent/runtime/selinux/selinux_label.h
