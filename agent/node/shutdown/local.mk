# agent/node/shutdown: graceful node shutdown.
noinst_LIBRARIES += agent/node/shutdown/libshutdown.a
agent_node_shutdown_libshutdown_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(SYSTEMD_CFLAGS)
agent_node_shutdown_libshutdown_a_SOURCES = \
	agent/node/shutdown/bus_library.c \
	agent/node/shutdown/bus_library.h \
	agent/node/shutdown/logind.c \
	agent/node/shutdown/logind.h \
	agent/node/shutdown/shutdown.c \
	agent/node/shutdown/shutdown.h \
	agent/node/shutdown/shutdown_step.c \
	agent/node/shutdown/shutdown_step.h
$(agent_node_shutdown_libshutdown_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
