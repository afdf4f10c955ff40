# agent/node/hollow: nodes without a runtime.
noinst_LIBRARIES += agent/node/hollow/libhollow.a
agent_node_hollow_libhollow_a_SOURCES = \
	agent/node/hollow/hollow.c \
	agent/node/hollow/hollow.h \
	agent/node/hollow/hollow_status.c
$(agent_node_hollow_libhollow_a_OBJECTS): proto/out/k8s.stamp
