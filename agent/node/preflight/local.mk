# agent/node/preflight: tests whether pods can start on this machine.
noinst_LIBRARIES += agent/node/preflight/libpreflight.a
agent_node_preflight_libpreflight_a_SOURCES = \
	agent/node/preflight/addresses.c \
	agent/node/preflight/operations.c \
	agent/node/preflight/operations.h \
	agent/node/preflight/preflight.c \
	agent/node/preflight/preflight.h
$(agent_node_preflight_libpreflight_a_OBJECTS): proto/out/k8s.stamp
