# agent/storage/backups: the backups that a node stores for other machines.
noinst_LIBRARIES += agent/storage/backups/libbackups.a
agent_storage_backups_libbackups_a_SOURCES = \
	agent/storage/backups/cluster.c \
	agent/storage/backups/cluster.h \
	agent/storage/backups/directory.c \
	agent/storage/backups/directory.h \
	agent/storage/backups/files.c \
	agent/storage/backups/files.h \
	agent/storage/backups/serve.c \
	agent/storage/backups/serve.h
$(agent_storage_backups_libbackups_a_OBJECTS): proto/out/k8s.stamp

check_PROGRAMS += tests/unit/agent_server/check-backups
tests_unit_agent_server_check_backups_SOURCES = tests/unit/agent_server/stored_backups.c
tests_unit_agent_server_check_backups_LDADD = tests/lib/libtest.a agent/storage/backups/libbackups.a agent/storage/disk/libdisk.a daemon/libdaemon.a \
	api/machinery/libmachinery.a proto/libk8s.a net/libnet.a proto/libproto.a base/libbase.a $(NET_LIBS) $(MACHINERY_LIBS)
$(tests_unit_agent_server_check_backups_OBJECTS): proto/out/k8s.stamp
