# agent/network/bgp: announces the addresses of load balancers to routers, by BIRD.

check_PROGRAMS += tests/unit/agent/check-bgp
tests_unit_agent_check_bgp_SOURCES = $(c_files.tests.unit.agent.bgp) tests/unit/agent/proxy_world.c
tests_unit_agent_check_bgp_LDADD = tests/lib/libtest.a $(DAEMON_LIBS)
