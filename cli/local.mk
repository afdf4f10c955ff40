# cli: the program tripod, with a file for each command.
# The control plane components of a master; also simulated (tests/sim/cluster.h).
control_sources = cli/control.c cli/control.h cli/control_manifests.c cli/manifests/manifest.h cli/manifests/next.c cli/manifests/read.c cli/manifests/record.c cli/manifests/scan.c \
	cli/control_client.c cli/control_client.h cli/control_service.c cli/control_clock.c cli/control_clock.h \
	cli/control_events.c cli/control_gc.c cli/control_leases.c cli/control_load.c cli/control_manager.c cli/control_quota.c cli/control_remote.c cli/control_sched.c cli/control_signer.c cli/control_token_uses.c cli/control_watch.c
# The cloud controller manager.
cloud_sources = cli/cloud/component.c cli/cloud/component.h cli/cloud/cycle.c cli/cloud/cycle.h cli/cloud/http.c cli/cloud/http.h cli/cloud/linode.c cli/cloud/provider.h cli/cloud/static.c
# How machines become part of a cluster.
join_sources = cli/join/authority.c cli/join/authority.h cli/join/drain.c cli/join/drain.h cli/join/init.c cli/join/join.c cli/join/join_token.c cli/join/join_token.h cli/join/leave.c cli/join/members.c cli/join/members.h cli/join/installation.c \
	cli/join/installation.h cli/join/own_address.c cli/join/own_address.h cli/join/request.c cli/join/renew.c cli/join/renew.h cli/join/request.h cli/join/reset.c cli/join/setup.c cli/join/setup.h cli/join/token_secret.c \
	cli/join/token_secret.h cli/join/token.c cli/join/user.c
# The keys that all masters share, and how they are replaced.
keys_sources = cli/keys/ca_bundles.c cli/keys/ca_bundles.h cli/keys/certs.c cli/keys/cluster_keys.c cli/keys/cluster_keys.h cli/keys/key_files.c cli/keys/key_files.h cli/keys/key_sync.c \
	cli/keys/key_sync.h cli/keys/key_users.c cli/keys/rotation.c cli/keys/rotation.h cli/keys/seal.c
bin_PROGRAMS += tripod
tripod_SOURCES = cli/main.c cli/verb.h cli/agent.c \
	cli/backup.c cli/completion.c cli/dashboard.c cli/restore.c cli/up.c cli/down.c cli/get.c cli/get.h cli/get_print.c cli/master.c cli/master_certificates.c cli/master_certificates.h cli/master_keys.c cli/master_keys.h cli/master_servers.c cli/master_servers.h cli/status.c cli/status.h cli/upgrade.c cli/pki.c \
	cli/cluster.c cli/cluster.h cli/check.c cli/check.h cli/check_cluster.c cli/check_firewall.c cli/check_machine.c cli/config.c cli/config.h cli/config_check.c cli/config_cloud.c cli/config_file.c cli/config_file.h cli/config_reader.h cli/config_review.c cli/config_site.c cli/daemon.c cli/daemon.h cli/data_dir.c cli/data_dir.h cli/expiry.c cli/expiry.h cli/memory_trim.c cli/memory_trim.h cli/memory_trim_step.c cli/etcd_lock.c cli/etcd_lock.h cli/host.c cli/host.h cli/host_daemon.c \
	$(cloud_sources) $(control_sources) $(join_sources) $(keys_sources) \
	cli/identity.c cli/identity.h cli/images.c cli/images.h cli/leftover.c cli/masters.c cli/masters.h cli/options.c cli/topology.c cli/topology.h cli/usage.c cli/usage.h cli/version.c cli/vip.c cli/vip.h \
	cli/vip_link.c \
	cli/vip_link.h \
	cli/watchdog.c cli/watchdog.h
tripod_CPPFLAGS = $(AM_CPPFLAGS) -DLIBEXECDIR='"$(libexecdir)"'
tripod_CFLAGS = $(AM_CFLAGS) $(YYJSON_CFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
tripod_LDADD = $(AGENT_LIBS) ctrl/gc/libgc.a ctrl/libctrl.a sched/libsched.a api/client/libclient.a $(APISERVER_LIBS) api/machinery/libmachinery.a proto/libk8s.a store/libstore.a net/libnet.a proto/libproto.a \
	base/libbase.a $(ZLIB_LIBS) $(YAML_LIBS) $(PCRE2_LIBS) $(NGHTTP2_LIBS) $(LLHTTP_LIBS) $(WSLAY_LIBS) $(RAFT_LIBS) $(SQLITE_LIBS) $(YYJSON_LIBS) $(PROTOBUF_C_LIBS) $(UV_LIBS) $(OPENSSL_LIBS) \
	$(URCU_LIBS) $(AGENT_LDADD) -lm
$(tripod_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
cli/tripod-version.$(OBJEXT): cli/commit.h

# The commit that is built. A tarball has it in a file of its top directory, which may be inside a git tree of something else.
.PHONY: always
cli/commit.h: always
	@$(MKDIR_P) cli; commit=`cat $(srcdir)/commit 2>/dev/null || GIT_OPTIONAL_LOCKS=0 git -C $(srcdir) describe --always --dirty --abbrev=12 --exclude='*' 2>/dev/null`; \
	echo "#define TRIPOD_COMMIT \"$${commit:+-g$$commit}\"" >$@.new; cmp -s $@.new $@ && rm $@.new || mv $@.new $@
CLEANFILES += cli/commit.h

# ---- tests: what the master's wiring does, over a store of one member ----
check_PROGRAMS += tests/unit/cli/check-cli
tests_unit_cli_check_cli_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(URCU_CFLAGS)
tests_unit_cli_check_cli_SOURCES = \
	cli/config.c \
	cli/config_cloud.c \
	cli/config_file.c \
	cli/config_review.c \
	cli/config_site.c \
	cli/control_client.c \
	cli/control_events.c \
	cli/control_leases.c \
	cli/control_remote.c \
	cli/control_watch.c \
	cli/daemon.c \
	cli/identity.c \
	cli/manifests/next.c \
	cli/manifests/read.c \
	cli/manifests/record.c \
	cli/manifests/scan.c \
	cli/join/join_token.c \
	cli/keys/cluster_keys.c \
	cli/keys/key_files.c \
	cli/keys/seal.c \
	cli/memory_trim_step.c \
	cli/options.c \
	cli/usage.c \
	tests/unit/cli/cluster_keys.c \
	tests/unit/cli/config.c \
	tests/unit/cli/control_client.c \
	tests/unit/cli/control_events.c \
	tests/unit/cli/control_leases.c \
	tests/unit/cli/daemon.c \
	tests/unit/cli/identity.c \
	tests/unit/cli/join_token.c \
	tests/unit/cli/kubernetes_service.c \
	tests/unit/cli/manifests.c \
	tests/unit/cli/memory_trim.c \
	tests/unit/cli/session.c \
	tests/unit/cli/usage.c \
	tests/unit/store/etcd_single.c \
	tests/unit/store/etcd_single.h
tests_unit_cli_check_cli_LDADD = tests/lib/libtest.a $(AGENT_LIBS) api/client/libclient.a $(APISERVER_LIBS) api/machinery/libmachinery.a proto/libk8s.a \
	store/libstore.a net/libnet.a proto/libproto.a base/libbase.a $(ZLIB_LIBS) $(YAML_LIBS) $(PCRE2_LIBS) $(NET_LIBS) $(RAFT_LIBS) $(SQLITE_LIBS) \
	$(YYJSON_LIBS) $(AGENT_LDADD) -lm
$(tests_unit_cli_check_cli_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
