# agent/network: pod network, service proxy and DNS of a node.
# For the functions that nft_library.c defines in place of those of libnftnl.
AM_LDFLAGS += '-Wl,--export-dynamic-symbol=nftnl_*'

check_PROGRAMS += tests/unit/agent/check-network
tests_unit_agent_check_network_SOURCES = $(c_files.tests.unit.agent.network) tests/lib/sample.c tests/unit/agent/proxy_world.c
tests_unit_agent_check_network_LDADD = tests/lib/libtest.a $(DAEMON_LIBS)

# The proxy's rules in the kernel, timed (docs/internals/tests/measurements.md); as root, in a namespace of its own.
EXTRA_PROGRAMS += tests/bench/proxy-rules
tests_bench_proxy_rules_SOURCES = tests/bench/proxy_rules.c
tests_bench_proxy_rules_LDADD = $(DAEMON_LIBS)

# A node's network alone, over objects from files, for the scripts of tests/lib/netlab.sh.
EXTRA_PROGRAMS += tests/e2e/netnode
tests_e2e_netnode_SOURCES = tests/e2e/check/netnode.c
tests_e2e_netnode_LDADD = $(DAEMON_LIBS)

# ---- fuzzing: see tests/fuzz/fuzz_dns.c ----
tests_fuzz_fuzz_dns_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_dns.c
tests_fuzz_fuzz_dns_LDADD = $(DAEMON_LIBS)
tests_fuzz_fuzz_firewall_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_firewall.c
tests_fuzz_fuzz_firewall_LDADD = $(DAEMON_LIBS)
tests_fuzz_fuzz_wireguard_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_wireguard.c
tests_fuzz_fuzz_wireguard_LDADD = $(DAEMON_LIBS)
EXTRA_DIST += tests/e2e/check/dns_peer.py tests/e2e/check/tcp_peer.py tests/lib/netlab.sh tests/bench/bench-network
bench-network: tests/e2e/netnode tests/bench/proxy-rules
	BUILD=$(abs_top_builddir) $(top_srcdir)/tests/bench/bench-network
.PHONY: bench-network
EXTRA_DIST += tests/bench/bench-reach
bench-reach: tests/e2e/netnode
	BUILD=$(abs_top_builddir) $(top_srcdir)/tests/bench/bench-reach
.PHONY: bench-reach
EXTRA_DIST += tests/bench/bench-dns
bench-dns: all
	BUILD=$(abs_top_builddir) $(top_srcdir)/tests/bench/bench-dns
.PHONY: bench-dns
