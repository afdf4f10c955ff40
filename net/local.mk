# net: event loop, TCP, TLS, HTTP, gRPC. Includes base only.
noinst_LIBRARIES += net/libnet.a
net_libnet_a_CPPFLAGS = $(AM_CPPFLAGS) $(UV_CFLAGS) $(OPENSSL_CFLAGS) $(URCU_CFLAGS) $(NGHTTP2_CFLAGS) \
	$(LLHTTP_CFLAGS) $(PROTOBUF_C_CFLAGS)
# Libraries to link after net/libnet.a.
NET_LIBS = $(UV_LIBS) $(OPENSSL_LIBS) $(URCU_LIBS) $(NGHTTP2_LIBS) $(LLHTTP_LIBS) $(WSLAY_LIBS) $(PROTOBUF_C_LIBS)
net_libnet_a_SOURCES = \
	net/arp.c \
	net/arp.h \
	net/ndp.c \
	net/ndp.h \
	net/conn.c \
	net/conn.h \
	net/conn_address.c \
	net/conn_error.h \
	net/conn_flush.c \
	net/conn_handshake.c \
	net/conn_impl.h \
	net/conn_listen.c \
	net/conn_output.c \
	net/loop.c \
	net/loop.h \
	net/loop_impl.h \
	net/loop_world.h \
	net/loop_turn.c \
	net/loop_process.c \
	net/loop_pipe.c \
	net/loop_pipe.h \
	net/loop_process.h \
	net/loop_uv.h \
	net/loop_virtual.c \
	net/loop_worker.c \
	net/name_lookup.c \
	net/name_lookup.h \
	net/pki.c \
	net/pki.h \
	net/splice.c \
	net/splice.h \
	net/tls.c \
	net/tls.h \
	net/tls_clients.c \
	net/tls_clients.h \
	net/tls_identity.c \
	net/tls_openssl.h \
	net/tls_peer.c \
	net/tls_session.c \
	net/tls_session.h \
	net/tls_ticket.c

check_PROGRAMS += tests/unit/net/check-net
tests_unit_net_check_net_SOURCES = \
	tests/unit/net/conn.c \
	tests/unit/net/conn_output.c \
	tests/unit/net/conn_tls.c \
	tests/unit/net/fixture.c \
	tests/unit/net/fixture.h \
	tests/unit/net/loop.c \
	tests/unit/net/loop_process.c \
	tests/unit/net/loop_virtual.c \
	tests/unit/net/ndp.c \
	tests/unit/net/pki.c \
	tests/unit/net/tls_ticket.c
tests_unit_net_check_net_LDADD = tests/lib/libtest.a net/libnet.a base/libbase.a $(NET_LIBS)

EXTRA_PROGRAMS += tests/bench/net-echo
tests_bench_net_echo_SOURCES = tests/bench/net_echo.c
tests_bench_net_echo_LDADD = net/libnet.a base/libbase.a $(NET_LIBS)

# ---- HTTP and gRPC ----
net_libnet_a_SOURCES += \
	net/grpc.h \
	net/grpc_call.c \
	net/grpc_client.c \
	net/grpc_client.h \
	net/grpc_client_call.c \
	net/grpc_descriptor.c \
	net/grpc_frame.c \
	net/grpc_frame.h \
	net/grpc_health.c \
	net/grpc_metrics.c \
	net/grpc_metrics.h \
	net/grpc_reflection.c \
	net/grpc_server.c \
	net/grpc_server.h \
	net/h1.c \
	net/h1.h \
	net/h1_parse.c \
	net/h1_request.c \
	net/h1_write.c \
	net/h2.c \
	net/h2.h \
	net/h2_input.c \
	net/h2_memory.c \
	net/h2_memory.h \
	net/h2_write.c \
	net/http.h \
	net/http_client.c \
	net/http_client.h \
	net/http_pool.c \
	net/http_pool.h \
	net/http_exchange.c \
	net/http_exchange.h \
	net/http_guard.c \
	net/http_guard.h \
	net/http_local.c \
	net/http_local.h \
	net/http_metrics.c \
	net/http_metrics.h \
	net/http_queue.c \
	net/http_queue.h \
	net/http_server.c \
	net/websocket.c \
	net/websocket.h
# Health and reflection messages: a program with gRPC's server links proto/libproto.a after net/libnet.a.
$(net_libnet_a_OBJECTS): | $(pb_c_h) proto/out/grpc/grpc.desc.h

check_PROGRAMS += tests/unit/net/check-http
tests_unit_net_check_http_SOURCES = \
	tests/unit/net/fixture.c \
	tests/unit/net/fixture.h \
	tests/unit/net/grpc.c \
	tests/unit/net/grpc_frame.c \
	tests/unit/net/grpc_service.c \
	tests/unit/net/grpc_service.h \
	tests/unit/net/h1.c \
	tests/unit/net/h2.c \
	tests/unit/net/h2_client.c \
	tests/unit/net/h2_client.h \
	tests/unit/net/h2_memory.c \
	tests/unit/net/http_client.c \
	tests/unit/net/http_guard.c \
	tests/unit/net/http_pool.c \
	tests/unit/net/http_fixture.c \
	tests/unit/net/http_fixture.h \
	tests/unit/net/http_local.c
tests_unit_net_check_http_CPPFLAGS = $(net_libnet_a_CPPFLAGS)
tests_unit_net_check_http_LDADD = tests/lib/libtest.a net/libnet.a proto/libproto.a base/libbase.a $(NET_LIBS)
$(tests_unit_net_check_http_OBJECTS): | $(pb_c_h) proto/out/grpc/grpc.desc.h proto/out/etcd/rpc.desc.h
