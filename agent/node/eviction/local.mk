# agent/node/eviction: node-pressure eviction.
noinst_LIBRARIES += agent/node/eviction/libeviction.a
agent_node_eviction_libeviction_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
agent_node_eviction_libeviction_a_SOURCES = \
	agent/node/eviction/eviction.c \
	agent/node/eviction/eviction.h \
	agent/node/eviction/eviction_step.c \
	agent/node/eviction/eviction_step.h \
	agent/node/eviction/eviction_survey.c \
	agent/node/eviction/eviction_survey.h \
	agent/node/eviction/finished_logs.c \
	agent/node/eviction/finished_logs.h \
	agent/node/eviction/node_space.c \
	agent/node/eviction/node_space.h \
	agent/node/eviction/stored_backups.c \
	agent/node/eviction/stored_backups.h
$(agent_node_eviction_libeviction_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

check_PROGRAMS += tests/unit/agent/check-eviction
tests_unit_agent_check_eviction_CPPFLAGS = $(agent_node_eviction_libeviction_a_CPPFLAGS)
tests_unit_agent_check_eviction_SOURCES = tests/unit/agent/eviction_step.c tests/unit/agent/space/account.c tests/unit/agent/space/layouts.c
tests_unit_agent_check_eviction_LDADD = tests/lib/libtest.a agent/node/eviction/libeviction.a $(POD_LIBS) api/machinery/libmachinery.a net/libnet.a \
	proto/libproto.a base/libbase.a $(MACHINERY_LIBS) $(NET_LIBS)
$(tests_unit_agent_check_eviction_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
