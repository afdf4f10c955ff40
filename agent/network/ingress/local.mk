# agent/network/ingress: requests from outside to Services, by HAProxy.
ingress_lua = $(lua_files.agent.network.ingress)
ingress_lua_c = $(ingress_lua:.lua=_lua.c)
EXTRA_DIST += $(ingress_lua)
CLEANFILES += $(ingress_lua_c)

$(ingress_lua_c): agent/network/ingress/%_lua.c: agent/network/ingress/%.lua
	@$(MKDIR_P) $(@D)
	$(AM_V_GEN){ printf '#include "agent/network/ingress/scripts.h"\nstatic const uint8_t text[] = {\n'; \
		od -An -v -tx1 $< | sed 's/ \(..\)/0x\1,/g'; \
		printf '};\nconst struct bytes ingress_$(*F)_lua = { text, sizeof(text) };\n'; } >$@.t && mv $@.t $@

check_PROGRAMS += tests/unit/agent/check-ingress
tests_unit_agent_check_ingress_SOURCES = $(c_files.tests.unit.agent.ingress) tests/unit/agent/proxy_world.c
tests_unit_agent_check_ingress_LDADD = tests/lib/libtest.a $(DAEMON_LIBS)

EXTRA_DIST += tests/bench/bench-ingress
bench-ingress: all
	BUILD=$(abs_top_builddir) $(top_srcdir)/tests/bench/bench-ingress
.PHONY: bench-ingress
