# agent/network: pod network, service proxy and DNS of a node.
noinst_LIBRARIES += agent/network/libnetwork.a
agent_network_libnetwork_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(NFTABLES_CFLAGS) $(CONNTRACK_CFLAGS) $(LDNS_CFLAGS)
# Libraries to link after agent/network/libnetwork.a.
NETWORK_LIBS = $(NFTABLES_LIBS) $(CONNTRACK_LIBS) $(LDNS_LIBS)
# For the functions that nft_library.c defines in place of those of libnftnl.
AM_LDFLAGS += '-Wl,--export-dynamic-symbol=nftnl_*'
agent_network_libnetwork_a_SOURCES = \
	agent/edge/inherited.c \
	agent/edge/inherited.h \
	agent/edge/journal.c \
	agent/edge/journal.h \
	agent/edge/parcel.c \
	agent/edge/parcel.h \
	agent/edge/prober.c \
	agent/edge/prober.h \
	agent/edge/process.c \
	agent/edge/process.h \
	agent/edge/standby.c \
	agent/edge/standby.h \
	agent/network/balancer/announce.c \
	agent/network/balancer/announce.h \
	agent/network/balancer/balancer_addresses.c \
	agent/network/balancer/balancer_addresses.h \
	agent/network/balancer/balancers.c \
	agent/network/balancer/balancers.h \
	agent/network/departure/departure_step.c \
	agent/network/departure/departure_step.h \
	agent/network/departure/departures.c \
	agent/network/departure/departures.h \
	agent/network/dns/dns_feed.c \
	agent/network/dns/dns_feed.h \
	agent/network/dns/dns_saved.c \
	agent/network/dns/dns_saved.h \
	agent/network/dns/dns_watch.c \
	agent/network/dns/dns_watch.h \
	agent/network/dns/resolv_conf.c \
	agent/network/dns/resolv_conf.h \
	agent/network/firewall.c \
	agent/network/firewall.h \
	agent/network/firewall_listing.c \
	agent/network/firewall_listing.h \
	agent/network/ingress/user.h \
	agent/network/keys.c \
	agent/network/keys.h \
	agent/network/master_addresses.c \
	agent/network/master_addresses.h \
	agent/network/network.c \
	agent/network/network.h \
	agent/network/nft.c \
	agent/network/nft.h \
	agent/network/nft_child.c \
	agent/network/nft_child.h \
	agent/network/nft_events.c \
	agent/network/nft_events.h \
	agent/network/nft_library.c \
	agent/network/nft_library.h \
	agent/network/nft_userdata.c \
	agent/network/nft_userdata.h \
	agent/network/node_lists.c \
	agent/network/node_lists.h \
	agent/network/node_rows.c \
	agent/network/node_rows.h \
	agent/network/pod/attach.c \
	agent/network/pod/attach.h \
	agent/network/pod/attach_record.c \
	agent/network/pod/attach_record.h \
	agent/network/pod/cni.h \
	agent/network/pod/cni_conf.c \
	agent/network/pod/cni_dir.c \
	agent/network/pod/cni_dir.h \
	agent/network/pod/cni_run.c \
	agent/network/pod/leases.c \
	agent/network/pod/leases.h \
	agent/network/pod/link_state.c \
	agent/network/pod/link_state.h \
	agent/network/pod/netns_name.c \
	agent/network/pod/netns_name.h \
	agent/network/pod/path.c \
	agent/network/pod/path.h \
	agent/network/pod/path_sockets.c \
	agent/network/pod/path_sockets.h \
	agent/network/pod/pod_bridge.c \
	agent/network/pod/pod_bridge.h \
	agent/network/pod/pod_sources.c \
	agent/network/pod/pod_sources.h \
	agent/network/pod/routes.c \
	agent/network/pod/routes.h \
	agent/network/pod/routing.c \
	agent/network/pod/routing.h \
	agent/network/pod/source_prefixes.c \
	agent/network/pod/source_prefixes.h \
	agent/network/pod/veth.c \
	agent/network/pod/veth.h \
	agent/network/policy/policy.c \
	agent/network/policy/policy.h \
	agent/network/policy/policy_access.c \
	agent/network/policy/policy_access.h \
	agent/network/policy/policy_access_impl.h \
	agent/network/policy/policy_access_map.c \
	agent/network/policy/policy_ports.c \
	agent/network/policy/policy_ports.h \
	agent/network/policy/policy_proxy.c \
	agent/network/policy/policy_proxy.h \
	agent/network/policy/policy_rows.c \
	agent/network/policy/policy_rows.h \
	agent/network/policy/policy_rules.c \
	agent/network/policy/policy_scope.c \
	agent/network/policy/policy_scope.h \
	agent/network/proxy/backends.h \
	agent/network/proxy/change_times.c \
	agent/network/proxy/change_times.h \
	agent/network/proxy/conntrack.c \
	agent/network/proxy/conntrack.h \
	agent/network/proxy/health_ports.c \
	agent/network/proxy/health_ports.h \
	agent/network/proxy/listeners.c \
	agent/network/proxy/listeners.h \
	agent/network/proxy/proxy.c \
	agent/network/proxy/proxy.h \
	agent/network/proxy/proxy_addresses.c \
	agent/network/proxy/proxy_backends.c \
	agent/network/proxy/proxy_batch.c \
	agent/network/proxy/proxy_elements.c \
	agent/network/proxy/proxy_flows.c \
	agent/network/proxy/proxy_impl.h \
	agent/network/proxy/proxy_own_ports.c \
	agent/network/proxy/proxy_pod_sources.c \
	agent/network/proxy/proxy_rules.c \
	agent/network/proxy/rules.c \
	agent/network/proxy/rules.h \
	agent/network/reach/arrival.c \
	agent/network/reach/arrival.h \
	agent/network/reach/packet_log.c \
	agent/network/reach/packet_log.h \
	agent/network/reach/peers.c \
	agent/network/reach/peers.h \
	agent/network/reach/reach.c \
	agent/network/reach/reach.h \
	agent/network/reach/reach_rules.c \
	agent/network/reach/reach_rules.h \
	agent/network/reach/reach_table.c \
	agent/network/reach/reach_table.h \
	agent/network/reach/reachability.c \
	agent/network/reach/reachability.h \
	agent/network/reach/resets.c \
	agent/network/reach/resets.h \
	agent/network/reach/segment_socket.c \
	agent/network/reach/segment_socket.h \
	agent/network/reach/segments.c \
	agent/network/reach/segments.h \
	agent/network/reach/soundness.c \
	agent/network/reach/soundness.h \
	agent/network/setup.c \
	agent/network/setup.h \
	agent/network/sysctl.c \
	agent/network/sysctl.h \
	agent/network/traffic/meter.c \
	agent/network/traffic/meter.h \
	agent/network/traffic/totals.c \
	agent/network/traffic/totals.h \
	agent/network/uplink.c \
	agent/network/uplink.h \
	agent/network/wireguard/wg_kernel.c \
	agent/network/wireguard/wg_kernel.h \
	agent/network/wireguard/wg_mesh.c \
	agent/network/wireguard/wg_mesh.h \
	agent/network/wireguard/wg_messages.c \
	agent/network/wireguard/wg_messages.h \
	agent/network/wireguard/wg_nodes.c \
	agent/network/wireguard/wg_nodes.h \
	agent/network/wireguard/wg_peers.c \
	agent/network/wireguard/wg_peers.h \
	agent/network/wireguard/wg_renewal.c \
	agent/network/wireguard/wg_renewal.h \
	agent/network/wireguard/wg_routes.c \
	agent/network/wireguard/wg_routes.h \
	agent/network/wireguard/wg_rules.c \
	agent/network/wireguard/wg_rules.h \
	agent/network/wireguard/wireguard.c \
	agent/network/wireguard/wireguard.h
$(agent_network_libnetwork_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

check_PROGRAMS += tests/unit/agent/check-network
tests_unit_agent_check_network_CPPFLAGS = $(agent_network_libnetwork_a_CPPFLAGS)
tests_unit_agent_check_network_SOURCES = \
	tests/lib/sample.c \
	tests/lib/sample.h \
	tests/unit/agent/change_times.c \
	tests/unit/agent/cni.c \
	tests/unit/agent/dns.c \
	tests/unit/agent_network/arrival.c \
	tests/unit/agent_network/departure.c \
	tests/unit/agent_network/path.c \
	tests/unit/agent_network/dns_cache.c \
	tests/unit/agent_network/dns_forward.c \
	tests/unit/agent/balancer_addresses.c \
	tests/unit/agent_network/election.c \
	tests/unit/agent/firewall_listing.c \
	tests/unit/agent/nft.c \
	tests/unit/agent_network/nft_child.c \
	tests/unit/agent_network/peers.c \
	tests/unit/agent_network/policy_access.c \
	tests/unit/agent/policy.c \
	tests/unit/agent/policy_wait.c \
	tests/unit/agent/proxy.c \
	tests/unit/agent_network/proxy_own_ports.c \
	tests/unit/agent/proxy_world.c \
	tests/unit/agent/proxy_world.h \
	tests/unit/agent_network/reachability.c \
	tests/unit/agent_network/soundness.c \
	tests/unit/agent/resolv_conf.c \
	tests/unit/agent/setup.c \
	tests/unit/agent/source_prefixes.c \
	tests/unit/agent/wireguard.c
tests_unit_agent_check_network_LDADD = tests/lib/libtest.a agent/network/libnetwork.a api/client/libclient.a api/machinery/libmachinery.a net/libnet.a \
	proto/libproto.a $(MACHINERY_LIBS) $(NET_LIBS) $(NETWORK_LIBS)
$(tests_unit_agent_check_network_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

# The proxy's rules in the kernel, timed (docs/internals/tests/measurements.md); as root, in a namespace of its own.
EXTRA_PROGRAMS += tests/bench/proxy-rules
tests_bench_proxy_rules_SOURCES = tests/bench/proxy_rules.c
tests_bench_proxy_rules_LDADD = agent/network/libnetwork.a api/client/libclient.a api/machinery/libmachinery.a net/libnet.a proto/libproto.a \
	$(MACHINERY_LIBS) $(NET_LIBS) $(NETWORK_LIBS)
$(tests_bench_proxy_rules_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

# A node's network alone, over objects from files, for the scripts of tests/lib/netlab.sh.
EXTRA_PROGRAMS += tests/e2e/netnode
tests_e2e_netnode_SOURCES = tests/e2e/check/netnode.c
tests_e2e_netnode_LDADD = agent/network/libnetwork.a api/client/libclient.a api/machinery/libmachinery.a net/libnet.a proto/libproto.a \
	$(MACHINERY_LIBS) $(NET_LIBS) $(NETWORK_LIBS)
$(tests_e2e_netnode_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

# ---- fuzzing: see tests/fuzz/fuzz_dns.c ----
tests_fuzz_fuzz_dns_SOURCES = tests/fuzz/fuzz.h tests/fuzz/fuzz_dns.c tests/fuzz/replay.c
tests_fuzz_fuzz_dns_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_dns_LDADD = agent/network/libnetwork.a api/client/libclient.a api/machinery/libmachinery.a net/libnet.a proto/libproto.a \
	$(MACHINERY_LIBS) $(NET_LIBS) $(NETWORK_LIBS)
$(tests_fuzz_fuzz_dns_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
tests_fuzz_fuzz_firewall_SOURCES = tests/fuzz/fuzz.h tests/fuzz/fuzz_firewall.c tests/fuzz/replay.c
tests_fuzz_fuzz_firewall_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_firewall_LDADD = agent/network/libnetwork.a base/libbase.a $(MACHINERY_LIBS)
$(tests_fuzz_fuzz_firewall_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
tests_fuzz_fuzz_wireguard_SOURCES = tests/fuzz/fuzz.h tests/fuzz/fuzz_wireguard.c tests/fuzz/replay.c
tests_fuzz_fuzz_wireguard_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_wireguard_LDADD = $(tests_fuzz_fuzz_dns_LDADD)
$(tests_fuzz_fuzz_wireguard_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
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
