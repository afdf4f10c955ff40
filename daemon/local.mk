# daemon: what the daemons of masters and nodes share: configuration, start, data directory, identity.
noinst_LIBRARIES += daemon/libdaemon.a
daemon_libdaemon_a_SOURCES = $(c_files.daemon)
daemon/host.$(OBJEXT): private AM_CPPFLAGS += -DLIBEXECDIR='"$(libexecdir)"'
# These libraries call each other, so the linker must search them as a group.
node_libs = daemon/libdaemon.a health/libhealth.a agent/libagent.a edge/libedge.a workers/libworkers.a
DAEMON_LIBS = $(START_GROUP) $(node_libs) $(END_GROUP) api/client/libclient.a $(SERVER_LIBS) \
	$(NFTABLES_LIBS) $(CONNTRACK_LIBS) $(LDNS_LIBS) $(CRYPT_LIBS)

# The commit that is built. A tarball has it in a file of its top directory, which may be inside a git tree of something else.
daemon/version.$(OBJEXT): daemon/commit.h
daemon/commit.h: always
	@$(MKDIR_P) daemon; $(host_functions); commit=`source_commit 2>/dev/null`; \
	echo "#define TRIPOD_COMMIT \"$${commit:+-g$$commit}\"" >$@.new; cmp -s $@.new $@ && rm $@.new || mv $@.new $@
CLEANFILES += daemon/commit.h

check_PROGRAMS += tests/unit/daemon/check-daemon
tests_unit_daemon_check_daemon_SOURCES = $(c_files.tests.unit.daemon)
tests_unit_daemon_check_daemon_LDADD = tests/lib/libtest.a $(DAEMON_LIBS)
