# net: event loop, TCP, TLS, HTTP, gRPC. Includes base only.
noinst_LIBRARIES += net/libnet.a
net_libnet_a_CPPFLAGS = $(AM_CPPFLAGS) $(UV_CFLAGS) $(OPENSSL_CFLAGS) $(URCU_CFLAGS) $(NGHTTP2_CFLAGS) \
	$(LLHTTP_CFLAGS) $(PROTOBUF_C_CFLAGS) $(CURL_CFLAGS)
# Libraries to link after net/libnet.a.
NET_LIBS = $(UV_LIBS) $(OPENSSL_LIBS) $(URCU_LIBS) $(NGHTTP2_LIBS) $(LLHTTP_LIBS) $(PROTOBUF_C_LIBS)
net_libnet_a_SOURCES = \
	net/arp.c \
	net/arp.h \
	net/conn/conn.c \
	net/conn/conn.h \
	net/conn/conn_peer_id.h \
	net/conn/conn_address.c \
	net/conn/conn_error.h \
	net/conn/conn_flush.c \
	net/conn/conn_forward.h \
	net/conn/conn_handshake.c \
	net/conn/conn_impl.h \
	net/conn/conn_listen.c \
	net/conn/conn_liveness.c \
	net/conn/conn_output.c \
	net/conn/tcp_probe.c \
	net/conn/tcp_probe.h \
	net/conn/handover.h \
	net/conn/name_lookup.c \
	net/conn/name_lookup.h \
	net/conn/splice.c \
	net/conn/splice.h \
	net/curl_library.c \
	net/curl_library.h \
	net/loop/backlog.c \
	net/loop/backlog.h \
	net/loop/loop.c \
	net/loop/loop.h \
	net/loop/loop_impl.h \
	net/loop/loop_pipe.c \
	net/loop/loop_pipe.h \
	net/loop/loop_process.c \
	net/loop/loop_process.h \
	net/loop/loop_turn.c \
	net/loop/loop_uv.h \
	net/loop/loop_virtual.c \
	net/loop/loop_worker.c \
	net/loop/loop_world.h \
	net/link/link_change.c \
	net/link/link_change.h \
	net/link/netlink.c \
	net/link/netlink.h \
	net/ndp.c \
	net/ndp.h \
	net/tls/account_key.c \
	net/tls/account_key.h \
	net/tls/file_signature.c \
	net/tls/file_signature.h \
	net/tls/pki_verify.c \
	net/tls/pki_verify.h \
	net/tls/pod_pki.c \
	net/tls/pki.c \
	net/tls/pod_pki.h \
	net/tls/pki.h \
	net/tls/tls.c \
	net/tls/tls.h \
	net/tls/tls_clients.c \
	net/tls/tls_clients.h \
	net/tls/tls_identity.c \
	net/tls/tls_identity.h \
	net/tls/tls_keeper.c \
	net/tls/tls_keeper.h \
	net/tls/tls_keyless.c \
	net/tls/tls_keyless.h \
	net/tls/tls_old_servers.h \
	net/tls/tls_openssl.h \
	net/tls/tls_probe.c \
	net/tls/tls_probe.h \
	net/tls/tls_peer.c \
	net/tls/tls_peer_id.c \
	net/tls/tls_peer_id.h \
	net/tls/tls_session.c \
	net/tls/tls_session.h \
	net/tls/tls_stand_in.c \
	net/tls/tls_stand_in.h \
	net/tls/tls_transcript.c \
	net/tls/tls_transcript.h \
	net/tls/tls_ticket.c

check_PROGRAMS += tests/unit/net/check-net
tests_unit_net_check_net_SOURCES = \
	tests/unit/net/conn.c \
	tests/unit/net/conn_forward.c \
	tests/unit/net/conn_output.c \
	tests/unit/net/conn_tls.c \
	tests/unit/net/file_signature.c \
	tests/unit/net/fixture.c \
	tests/unit/net/fixture.h \
	tests/unit/net/backlog.c \
	tests/unit/net/loop.c \
	tests/unit/net/loop_pipe.c \
	tests/unit/net/loop_process.c \
	tests/unit/net/loop_virtual.c \
	tests/unit/net/ndp.c \
	tests/unit/net/pki.c \
	tests/unit/net/tcp_probe.c \
	tests/unit/net/tls_ticket.c
tests_unit_net_check_net_LDADD = tests/lib/libtest.a net/libnet.a base/libbase.a $(NET_LIBS)

EXTRA_PROGRAMS += tests/bench/net-echo
tests_bench_net_echo_SOURCES = tests/bench/net_echo.c
tests_bench_net_echo_LDADD = net/libnet.a base/libbase.a $(NET_LIBS)

# ---- HTTP and gRPC ----
net_libnet_a_SOURCES += \
	net/grpc/grpc.h \
	net/grpc/grpc_call.c \
	net/grpc/grpc_client.c \
	net/grpc/grpc_client.h \
	net/grpc/grpc_client_call.c \
	net/grpc/grpc_descriptor.c \
	net/grpc/grpc_frame.c \
	net/grpc/grpc_frame.h \
	net/grpc/grpc_health.c \
	net/grpc/grpc_metrics.c \
	net/grpc/grpc_metrics.h \
	net/grpc/grpc_reflection.c \
	net/grpc/grpc_server.c \
	net/grpc/grpc_server.h \
	net/http/h1.c \
	net/http/h1.h \
	net/http/h1_parse.c \
	net/http/h1_request.c \
	net/http/h1_write.c \
	net/http/h2.c \
	net/http/h2.h \
	net/http/h2_input.c \
	net/http/h2_memory.c \
	net/http/h2_memory.h \
	net/http/h2_write.c \
	net/http/http.h \
	net/http/http_adopt.h \
	net/http/http_client.c \
	net/http/http_client.h \
	net/http/http_exchange.c \
	net/http/http_exchange.h \
	net/http/http_guard.c \
	net/http/http_guard.h \
	net/http/http_pace.c \
	net/http/http_pace.h \
	net/http/http_local.c \
	net/http/http_local.h \
	net/http/http_metrics.c \
	net/http/http_metrics.h \
	net/http/http_pool.c \
	net/http/http_pool.h \
	net/http/http_queue.c \
	net/http/http_queue.h \
	net/http/http_server.c \
	net/http/http_trials.c \
	net/http/http_trials.h \
	net/http/http_work.c \
	net/http/http_work.h \
	net/http/websocket.c \
	net/http/websocket.h \
	net/http/websocket_frames.c \
	net/http/websocket_frames.h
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
	tests/unit/net/http_fixture.c \
	tests/unit/net/http_fixture.h \
	tests/unit/net/http_guard.c \
	tests/unit/net/http_pace.c \
	tests/unit/net/http_local.c \
	tests/unit/net/http_pool.c \
	tests/unit/net/websocket_frames.c
tests_unit_net_check_http_CPPFLAGS = $(net_libnet_a_CPPFLAGS)
tests_unit_net_check_http_LDADD = tests/lib/libtest.a net/libnet.a proto/libproto.a base/libbase.a $(NET_LIBS)
$(tests_unit_net_check_http_OBJECTS): | $(pb_c_h) proto/out/grpc/grpc.desc.h proto/out/etcd/rpc.desc.h
