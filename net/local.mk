# net: event loop, TCP, TLS, HTTP, gRPC. Includes base only.
noinst_LIBRARIES += net/libnet.a
net_libnet_a_SOURCES = $(c_files.net)
NET_LIBS = net/libnet.a proto/libproto.a base/libbase.a $(UV_LIBS) $(OPENSSL_LIBS) $(URCU_LIBS) $(NGHTTP2_LIBS) $(LLHTTP_LIBS) \
	$(PROTOBUF_C_LIBS)

check_PROGRAMS += tests/unit/net/check-net
tests_unit_net_check_net_SOURCES = $(c_files.tests.unit.net.base) tests/unit/net/fixture.c
tests_unit_net_check_net_LDADD = tests/lib/libtest.a $(NET_LIBS)

EXTRA_PROGRAMS += tests/bench/net-echo
tests_bench_net_echo_SOURCES = tests/bench/net_echo.c
tests_bench_net_echo_LDADD = $(NET_LIBS)

check_PROGRAMS += tests/unit/net/check-http
tests_unit_net_check_http_SOURCES = $(c_files.tests.unit.net.http) tests/unit/net/fixture.c tests/unit/net/grpc_service.c \
	tests/unit/net/http_fixture.c
tests_unit_net_check_http_LDADD = tests/lib/libtest.a $(NET_LIBS)
