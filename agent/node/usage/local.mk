# agent/node/usage: the resource metrics that agents send to the masters.
noinst_LIBRARIES += agent/node/usage/libusage.a
agent_node_usage_libusage_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
agent_node_usage_libusage_a_SOURCES = \
	agent/node/usage/node_usage.c \
	agent/node/usage/node_usage.h \
	agent/node/usage/node_usage_step.c
$(agent_node_usage_libusage_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

check_PROGRAMS += tests/unit/agent/check-usage
tests_unit_agent_check_usage_CPPFLAGS = $(agent_node_usage_libusage_a_CPPFLAGS)
tests_unit_agent_check_usage_SOURCES = tests/unit/agent/node_usage_step.c
tests_unit_agent_check_usage_LDADD = tests/lib/libtest.a agent/node/usage/libusage.a proto/libproto.a base/libbase.a $(PROTOBUF_C_LIBS)
$(tests_unit_agent_check_usage_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
