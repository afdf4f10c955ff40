# SPDX-License-Identifier: Apache-2.0
# Makes a network of namespaces as strict as a cloud's. `tripod lab up` does the same for its own.

# check_sources SWITCH NETWORK...: the bridges of this namespace forward only packets from these networks.
check_sources() {
	local v4=0.0.0.0 v6='::, fe80::/10' network

	for network in "${@:2}"; do
		case $network in
		*:*) v6+=", $network" ;;
		*) v4+=", $network" ;;
		esac
	done
	nsenter --net="/run/netns/$1" nft "table bridge tripod_sources { chain forward { type filter hook forward priority 0;
		ip saddr != { $v4 } drop; ip6 saddr != { $v6 } drop; }; }"
}
# pass_all_sources SWITCH: like a LAN, for host-gw and for addresses that a router leads to the machines.
pass_all_sources() {
	nsenter --net="/run/netns/$1" nft 'add table bridge tripod_sources; delete table bridge tripod_sources'
}
filter_strictly() { # NAMESPACE, which has eth0
	nsenter --net="/run/netns/$1" bash -c 'echo 1 | tee /proc/sys/net/ipv4/conf/{all,default,eth0}/rp_filter' >/dev/null
}
