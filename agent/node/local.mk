# agent/node: the Node object and its status.
noinst_LIBRARIES += agent/node/libnode.a
agent_node_libnode_a_SOURCES = \
	agent/node/facts.c \
	agent/node/node.c \
	agent/node/node.h \
	agent/node/object.c
$(agent_node_libnode_a_OBJECTS): proto/out/k8s.stamp

check_PROGRAMS += tests/unit/agent/check-node
tests_unit_agent_check_node_SOURCES = \
	tests/lib/fake_client.c \
	tests/lib/fake_client.h \
	tests/lib/fake_clock.c \
	tests/lib/fake_clock.h \
	tests/unit/agent_hollow/hollow.c \
	tests/unit/agent/node_object.c \
	tests/unit/agent/node_register.c
tests_unit_agent_check_node_LDADD = tests/lib/libtest.a agent/node/hollow/libhollow.a agent/node/libnode.a api/client/libclient.a api/machinery/libmachinery.a \
	proto/libk8s.a base/libbase.a $(MACHINERY_LIBS)
$(tests_unit_agent_check_node_OBJECTS): proto/out/k8s.stamp
