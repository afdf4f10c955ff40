# agent/shutdown: graceful node shutdown.
noinst_LIBRARIES += agent/shutdown/libshutdown.a
agent_shutdown_libshutdown_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(SYSTEMD_CFLAGS)
agent_shutdown_libshutdown_a_SOURCES = \
	agent/shutdown/bus_library.c \
	agent/shutdown/bus_library.h \
	agent/shutdown/logind.c \
	agent/shutdown/logind.h \
	agent/shutdown/shutdown.c \
	agent/shutdown/shutdown.h \
	agent/shutdown/shutdown_step.c \
	agent/shutdown/shutdown_step.h
$(agent_shutdown_libshutdown_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
