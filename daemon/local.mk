# daemon: what the daemons of masters and nodes share: configuration, start, data directory, identity.
noinst_LIBRARIES += daemon/libdaemon.a
daemon_libdaemon_a_CPPFLAGS = $(AM_CPPFLAGS) $(YYJSON_CFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS) -DLIBEXECDIR='"$(libexecdir)"'
daemon_libdaemon_a_SOURCES = \
	daemon/address/follow.c \
	daemon/address/follow.h \
	daemon/address/follow_step.c \
	daemon/address/follow_step.h \
	daemon/address/identify.c \
	daemon/address/identify.h \
	daemon/address/rewrite.c \
	daemon/address/rewrite.h \
	daemon/address/source.c \
	daemon/address/source.h \
	daemon/backups/rest.c \
	daemon/backups/rest.h \
	daemon/backups/transfer.c \
	daemon/backups/transfer.h \
	daemon/client/endpoint.c \
	daemon/client/endpoint.h \
	daemon/client/masters.c \
	daemon/client/masters.h \
	daemon/client/query.c \
	daemon/client/query.h \
	daemon/client/readmission.c \
	daemon/client/readmission.h \
	daemon/client/renew.c \
	daemon/client/renew.h \
	daemon/client/request.c \
	daemon/client/request.h \
	daemon/client/rpc.c \
	daemon/client/rpc.h \
	daemon/client/snapshot_download.c \
	daemon/client/snapshot_download.h \
	daemon/client/terminal.c \
	daemon/client/terminal.h \
	daemon/config/agent_settings.c \
	daemon/config/agent_settings.h \
	daemon/config/cloud_settings.h \
	daemon/config/config.c \
	daemon/config/config.h \
	daemon/config/config_agent.h \
	daemon/config/config_fields.h \
	daemon/config/config_file.c \
	daemon/config/config_file.h \
	daemon/config/config_reader.c \
	daemon/config/config_reader.h \
	daemon/config/earlier_settings.c \
	daemon/config/earlier_settings.h \
	daemon/config/keys.c \
	daemon/config/keys.tbl \
	daemon/config/layers.c \
	daemon/config/layers.h \
	daemon/control_clock.c \
	daemon/control_clock.h \
	daemon/crash/agent_report.c \
	daemon/crash/agent_report.h \
	daemon/crash/agent_watchdog.c \
	daemon/crash/agent_watchdog.h \
	daemon/crash/handler.c \
	daemon/crash/handler.h \
	daemon/crash/memory.c \
	daemon/crash/memory.h \
	daemon/daemon.c \
	daemon/daemon.h \
	daemon/data_dir.c \
	daemon/data_dir.h \
	daemon/expiry.c \
	daemon/expiry.h \
	daemon/host.c \
	daemon/host.h \
	daemon/identity.c \
	daemon/identity.h \
	daemon/installation/host_daemon.c \
	daemon/installation/host_daemon.h \
	daemon/installation/installation.c \
	daemon/installation/installation.h \
	daemon/memory_trim.c \
	daemon/memory_trim.h \
	daemon/memory_trim_step.c \
	daemon/order_keys.c \
	daemon/order_keys.h \
	daemon/order_launch.c \
	daemon/order_launch.h \
	daemon/order_restart.c \
	daemon/order_restart.h \
	daemon/own_address.c \
	daemon/own_address.h \
	daemon/ownership.c \
	daemon/ownership.h \
	daemon/version.c \
	daemon/version.h
$(daemon_libdaemon_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
daemon/libdaemon_a-version.$(OBJEXT): daemon/commit.h
# Libraries to link. The agent's store of backups calls back into libdaemon.a, which is therefore
# named twice.
DAEMON_LIBS = health/libhealth.a daemon/libdaemon.a $(AGENT_LIBS) daemon/libdaemon.a \
	api/client/libclient.a $(APISERVER_LIBS) api/machinery/libmachinery.a proto/libk8s.a \
	store/libstore.a net/libnet.a proto/libproto.a base/libbase.a \
	$(ZLIB_LIBS) $(YAML_LIBS) $(PCRE2_LIBS) $(NET_LIBS) $(RAFT_LIBS) $(SQLITE_LIBS) \
	$(YYJSON_LIBS) $(AGENT_LDADD) -lm

# The commit that is built. A tarball has it in a file of its top directory, which may be inside a git tree of something else.
.PHONY: always
daemon/commit.h: always
	@$(MKDIR_P) daemon; $(host_functions); commit=`source_commit 2>/dev/null`; \
	echo "#define TRIPOD_COMMIT \"$${commit:+-g$$commit}\"" >$@.new; cmp -s $@.new $@ && rm $@.new || mv $@.new $@
CLEANFILES += daemon/commit.h

check_PROGRAMS += tests/unit/daemon/check-daemon
tests_unit_daemon_check_daemon_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(URCU_CFLAGS)
tests_unit_daemon_check_daemon_SOURCES = \
	tests/unit/daemon/address.c \
	tests/unit/daemon/config.c \
	tests/unit/daemon/health.c \
	tests/unit/daemon/health_acme.c \
	tests/unit/daemon/health_cases.c \
	tests/unit/daemon/health_cases.h \
	tests/unit/daemon/health_pod_paths.c \
	tests/unit/daemon/health_refusals.c \
	tests/unit/daemon/health_pods.c \
	tests/unit/daemon/health_sizes.c \
	tests/unit/daemon/health_causes.c \
	tests/unit/daemon/health_crashes.c \
	tests/unit/daemon/health_masters.c \
	tests/unit/daemon/health_hosts.c \
	tests/unit/daemon/health_machines.c \
	tests/unit/daemon/health_mistakes.c \
	tests/unit/daemon/health_losses.c \
	tests/unit/daemon/health_objects.c \
	tests/unit/daemon/identity.c \
	tests/unit/daemon/query.c \
	tests/unit/daemon/memory_trim.c
tests_unit_daemon_check_daemon_LDADD = tests/lib/libtest.a $(DAEMON_LIBS)
$(tests_unit_daemon_check_daemon_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
