# agent/network/bgp: announces the addresses of load balancers to routers, by BIRD.
noinst_LIBRARIES += agent/network/bgp/libbgp.a
agent_network_bgp_libbgp_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
agent_network_bgp_libbgp_a_SOURCES = \
	agent/network/bgp/bgp.c \
	agent/network/bgp/bgp.h \
	agent/network/bgp/bird.c \
	agent/network/bgp/bird.h \
	agent/network/bgp/bird_adapter.c \
	agent/network/bgp/bird_adapter.h \
	agent/network/bgp/bird_config.c \
	agent/network/bgp/bird_config.h \
	agent/network/bgp/peers.c \
	agent/network/bgp/peers.h
$(agent_network_bgp_libbgp_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

check_PROGRAMS += tests/unit/agent/check-bgp
tests_unit_agent_check_bgp_CPPFLAGS = $(agent_network_bgp_libbgp_a_CPPFLAGS)
tests_unit_agent_check_bgp_SOURCES = tests/unit/agent/bgp.c tests/unit/agent/proxy_world.c tests/unit/agent/proxy_world.h
tests_unit_agent_check_bgp_LDADD = tests/lib/libtest.a agent/network/bgp/libbgp.a agent/network/libnetwork.a api/machinery/libmachinery.a \
	net/libnet.a proto/libproto.a $(MACHINERY_LIBS) $(NET_LIBS) $(NETWORK_LIBS)
$(tests_unit_agent_check_bgp_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
