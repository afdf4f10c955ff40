# agent/node/session: the agent's connection to the masters.
noinst_LIBRARIES += agent/node/session/libsession.a
agent_node_session_libsession_a_CPPFLAGS = $(AM_CPPFLAGS) $(LLHTTP_CFLAGS) $(PROTOBUF_C_CFLAGS)
agent_node_session_libsession_a_SOURCES = \
	agent/node/session/calls.c \
	agent/node/session/choice.c \
	agent/node/session/choice.h \
	agent/node/session/connect_limit.c \
	agent/node/session/connect_limit.h \
	agent/node/session/fallback.c \
	agent/node/session/fallback.h \
	agent/node/session/link.c \
	agent/node/session/link.h \
	agent/node/session/masters_file.c \
	agent/node/session/masters_file.h \
	agent/node/session/release_check.c \
	agent/node/session/release_check.h \
	agent/node/session/session.c \
	agent/node/session/observer.c \
	agent/node/session/session.h \
	agent/node/session/session_impl.h \
	agent/node/session/tunnel_client.c \
	agent/node/session/tunnel_client.h \
	agent/node/session/tunnel_dial.c \
	agent/node/session/tunnel_dial.h \
	agent/node/session/watch_shares.c \
	agent/node/session/watch_shares.h \
	agent/node/session/watches.c
$(agent_node_session_libsession_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

check_PROGRAMS += tests/unit/agent_session/check-agent-session
tests_unit_agent_session_check_agent_session_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
tests_unit_agent_session_check_agent_session_SOURCES = \
	tests/lib/sample.c \
	tests/lib/sample.h \
	tests/unit/agent_session/fake_master.c \
	tests/unit/agent_session/fake_master.h \
	tests/unit/agent_session/session.c \
	tests/unit/agent_session/watch_shares.c \
	tests/unit/agent_session/watches.c
tests_unit_agent_session_check_agent_session_LDADD = tests/lib/libtest.a agent/node/session/libsession.a api/client/libclient.a \
	api/machinery/libmachinery.a proto/libk8s.a net/libnet.a proto/libproto.a base/libbase.a $(NET_LIBS) $(MACHINERY_LIBS)
$(tests_unit_agent_session_check_agent_session_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
