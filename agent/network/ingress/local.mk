# agent/network/ingress: requests from outside to Services, by HAProxy.
noinst_LIBRARIES += agent/network/ingress/libingress.a
NETWORK_LIBS += $(CRYPT_LIBS)
agent_network_ingress_libingress_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
agent_network_ingress_libingress_a_SOURCES = \
	agent/edge/standby_main.c \
	agent/edge/standby_main.h \
	agent/network/ingress/acme.c \
	agent/network/ingress/acme.h \
	agent/network/ingress/certificate_list.c \
	agent/network/ingress/certificate_list.h \
	agent/network/ingress/certificates.c \
	agent/network/ingress/certificates.h \
	agent/network/ingress/config.c \
	agent/network/ingress/config.h \
	agent/network/ingress/config_gateways.c \
	agent/network/ingress/config_gateways.h \
	agent/network/ingress/config_log.c \
	agent/network/ingress/config_log.h \
	agent/network/ingress/config_options.c \
	agent/network/ingress/config_options.h \
	agent/network/ingress/config_paths.c \
	agent/network/ingress/config_paths.h \
	agent/network/ingress/digests.c \
	agent/network/ingress/digests.h \
	agent/network/ingress/files.h \
	agent/network/ingress/gateway_certificates.c \
	agent/network/ingress/gateway_records.c \
	agent/network/ingress/gateway_routes.c \
	agent/network/ingress/gateway_routes.h \
	agent/network/ingress/gateway_routes_impl.h \
	agent/network/ingress/gateway_rows.c \
	agent/network/ingress/gateway_rows.h \
	agent/network/ingress/gateway_sharing.c \
	agent/network/ingress/gateways.c \
	agent/network/ingress/gateways.h \
	agent/network/ingress/guards/config.c \
	agent/network/ingress/guards/config.h \
	agent/network/ingress/guards/missing.c \
	agent/network/ingress/guards/missing.h \
	agent/network/ingress/guards/reach.c \
	agent/network/ingress/guards/reach.h \
	agent/network/ingress/guards/table.c \
	agent/network/ingress/guards/table.h \
	agent/network/ingress/guards/targets.c \
	agent/network/ingress/guards/targets.h \
	agent/network/ingress/haproxy.c \
	agent/network/ingress/haproxy.h \
	agent/network/ingress/haproxy_adapter.c \
	agent/network/ingress/haproxy_adapter.h \
	agent/network/ingress/headers.c \
	agent/network/ingress/headers.h \
	agent/network/ingress/hosts.c \
	agent/network/ingress/hosts.h \
	agent/network/ingress/ingress.c \
	agent/network/ingress/ingress.h \
	agent/network/ingress/live/commands.c \
	agent/network/ingress/live/commands.h \
	agent/network/ingress/live/draining.c \
	agent/network/ingress/live/draining.h \
	agent/network/ingress/live/draining_io.c \
	agent/network/ingress/live/lists.c \
	agent/network/ingress/live/lists.h \
	agent/network/ingress/live/loaded.c \
	agent/network/ingress/live/loaded.h \
	agent/network/ingress/live/maps.c \
	agent/network/ingress/live/maps.h \
	agent/network/ingress/live/process.c \
	agent/network/ingress/live/process.h \
	agent/network/ingress/live/slots.c \
	agent/network/ingress/live/slots.h \
	agent/network/ingress/live/stranded.c \
	agent/network/ingress/live/stranded.h \
	agent/network/ingress/live/stranded_io.c \
	agent/network/ingress/logins.c \
	agent/network/ingress/logins.h \
	agent/network/ingress/problems.c \
	agent/network/ingress/problems.h \
	agent/network/ingress/refusals.c \
	agent/network/ingress/refusals.h \
	agent/network/ingress/reports.c \
	agent/network/ingress/reports.h \
	agent/network/ingress/routes.c \
	agent/network/ingress/routes.h \
	agent/network/ingress/routes_certificates.c \
	agent/network/ingress/routes_certificates.h \
	agent/network/ingress/routes_files.c \
	agent/network/ingress/rows.c \
	agent/network/ingress/rows.h \
	agent/network/ingress/saved.c \
	agent/network/ingress/saved.h \
	agent/network/ingress/scripts.h
ingress_lua = \
	agent/network/ingress/auth.lua \
	agent/network/ingress/body.lua \
	agent/network/ingress/gateway.lua \
	agent/network/ingress/once.lua \
	agent/network/ingress/request.lua \
	agent/network/ingress/guards/buckets.lua \
	agent/network/ingress/guards/guards.lua \
	agent/network/ingress/guards/guards_auth.lua \
	agent/network/ingress/guards/guards_headers.lua \
	agent/network/ingress/guards/targets.lua
ingress_lua_c = \
	agent/network/ingress/auth_lua.c \
	agent/network/ingress/body_lua.c \
	agent/network/ingress/gateway_lua.c \
	agent/network/ingress/once_lua.c \
	agent/network/ingress/request_lua.c \
	agent/network/ingress/guards/buckets_lua.c \
	agent/network/ingress/guards/guards_lua.c \
	agent/network/ingress/guards/guards_auth_lua.c \
	agent/network/ingress/guards/guards_headers_lua.c \
	agent/network/ingress/guards/targets_lua.c
nodist_agent_network_ingress_libingress_a_SOURCES = $(ingress_lua_c)
$(agent_network_ingress_libingress_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
EXTRA_DIST += $(ingress_lua)
CLEANFILES += $(ingress_lua_c)

$(ingress_lua_c): agent/network/ingress/%_lua.c: agent/network/ingress/%.lua
	@$(MKDIR_P) $(@D)
	$(AM_V_GEN){ printf '#include "agent/network/ingress/scripts.h"\nstatic const uint8_t text[] = {\n'; \
		od -An -v -tx1 $< | sed 's/ \(..\)/0x\1,/g'; \
		printf '};\nconst struct bytes ingress_$(*F)_lua = { text, sizeof(text) };\n'; } >$@.t && mv $@.t $@

check_PROGRAMS += tests/unit/agent/check-ingress
tests_unit_agent_check_ingress_CPPFLAGS = $(agent_network_ingress_libingress_a_CPPFLAGS)
tests_unit_agent_check_ingress_SOURCES = \
	tests/unit/agent/ingress/backends.c \
	tests/unit/agent/ingress/digests.c \
	tests/unit/agent/ingress/digests.h \
	tests/unit/agent/ingress/gateway.c \
	tests/unit/agent/ingress/guards.c \
	tests/unit/agent/ingress/live.c \
	tests/unit/agent/ingress/output.c \
	tests/unit/agent/ingress/stranded.c \
	tests/unit/agent/ingress.c \
	tests/unit/agent/ingress_hosts.c \
	tests/unit/agent/password.c \
	tests/unit/agent/proxy_world.c \
	tests/unit/agent/proxy_world.h
tests_unit_agent_check_ingress_LDADD = tests/lib/libtest.a agent/network/ingress/libingress.a agent/storage/volume/libvolume.a \
	agent/network/libnetwork.a agent/storage/disk/libdisk.a api/machinery/libmachinery.a net/libnet.a proto/libproto.a \
	$(MACHINERY_LIBS) $(NET_LIBS) $(NETWORK_LIBS)
$(tests_unit_agent_check_ingress_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

EXTRA_DIST += tests/bench/bench-ingress
bench-ingress: all
	BUILD=$(abs_top_builddir) $(top_srcdir)/tests/bench/bench-ingress
.PHONY: bench-ingress
