# store: see README.md
noinst_LIBRARIES += store/libstore.a
store_libstore_a_SOURCES = $(c_files.store)
STORE_LIBS = store/libstore.a $(NET_LIBS) $(RAFT_LIBS) $(SQLITE_LIBS) $(ZLIB_LIBS)

# ---- the state machine under the log ----
check_PROGRAMS += tests/unit/store/check-store-state
tests_unit_store_check_store_state_SOURCES = $(c_files.tests.unit.store.state)
tests_unit_store_check_store_state_LDADD = tests/lib/libtest.a tests/sim/libsim.a $(STORE_LIBS)

# ---- raft, log, formation, forwarding ----
check_PROGRAMS += tests/unit/store/check-store-raft
tests_unit_store_check_store_raft_SOURCES = $(c_files.tests.unit.store.raft) tests/unit/store/cluster.c
tests_unit_store_check_store_raft_LDADD = tests/lib/libtest.a $(STORE_LIBS)

# A program of its own, since it replaces functions of the C library.
check_PROGRAMS += tests/unit/store/check-store-io
tests_unit_store_check_store_io_SOURCES = $(c_files.tests.unit.store.io) tests/unit/store/cluster.c
tests_unit_store_check_store_io_LDADD = tests/lib/libtest.a $(STORE_LIBS)

# Reads of other threads while the store's thread writes, on the real loop.
check_PROGRAMS += tests/unit/store/check-store-threads
tests_unit_store_check_store_threads_SOURCES = $(c_files.tests.unit.store.threads)
tests_unit_store_check_store_threads_LDADD = tests/lib/libtest.a $(STORE_LIBS)

# ---- peer transport ----
check_PROGRAMS += tests/unit/store/check-peer
tests_unit_store_check_peer_SOURCES = $(c_files.tests.unit.store.peer)
tests_unit_store_check_peer_LDADD = tests/lib/libtest.a $(STORE_LIBS)

# ---- the etcd API ----
check_PROGRAMS += tests/unit/store/check-etcd
tests_unit_store_check_etcd_SOURCES = $(c_files.tests.unit.store.etcd)
tests_unit_store_check_etcd_LDADD = tests/lib/libtest.a $(STORE_LIBS)

# Over a real connection, on a store of one member that replaces store.c.
check_PROGRAMS += tests/unit/store/check-etcd-server
tests_unit_store_check_etcd_server_SOURCES = $(c_files.tests.unit.store.etcd_server) tests/unit/store/etcd_single.c
tests_unit_store_check_etcd_server_LDADD = tests/lib/libetcdclient.a tests/lib/libtest.a $(STORE_LIBS)
