# store: see README.md
noinst_LIBRARIES += store/libstore.a
store_libstore_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(SQLITE_CFLAGS) $(URCU_CFLAGS) $(RAFT_CFLAGS) $(OPENSSL_CFLAGS)
store_libstore_a_SOURCES = store/store.h \
	store/tuning.h
$(store_libstore_a_OBJECTS): | $(pb_c_h)


# ---- the state machine under the log ----
store_libstore_a_SOURCES += \
	store/apply.c \
	store/encryption/aead.c \
	store/encryption/aead.h \
	store/encryption/command.c \
	store/encryption/command.h \
	store/encryption/keyring.c \
	store/encryption/keyring.h \
	store/encryption/kms.c \
	store/encryption/kms.h \
	store/encryption/member.c \
	store/encryption/member.h \
	store/encryption/root_key.c \
	store/encryption/root_key.h \
	store/encryption/vault.c \
	store/encryption/vault.h \
	store/database/backup.c \
	store/database/backup.h \
	store/database/checked_vfs.c \
	store/database/checked_vfs.h \
	store/database/database.c \
	store/database/database_check.c \
	store/database/database.h \
	store/database/database_batch.c \
	store/database/database_edit.c \
	store/database/database_edit.h \
	store/database/database_keys.c \
	store/database/database_kine.c \
	store/database/database_kine.h \
	store/database/database_load.c \
	store/database/database_merge.c \
	store/database/database_merge.h \
	store/database/database_read.c \
	store/database/database_rebuild.c \
	store/database/database_redo.c \
	store/database/database_idle.c \
	store/database/database_rewrite.c \
	store/database/database_rows.c \
	store/database/database_rows.h \
	store/database/database_shrink.c \
	store/database/database_snapshot.c \
	store/database/database_sql.h \
	store/database/database_sweep.c \
	store/database/database_timeline.c \
	store/database/database_timeline_read.c \
	store/database/database_write.c \
	store/database/timeline_chunk.c \
	store/database/timeline_chunk.h \
	store/database/timeline_shares.c \
	store/database/timeline_shares.h \
	store/kv.c \
	store/kv.h \
	store/lease.c \
	store/lease.h \
	store/quota.h \
	store/quota_shares.c \
	store/quota_shares.h \
	store/state_machine.c \
	store/state_machine.h \
	store/mvcc.c \
	store/range.c \
	store/range.h \
	store/rcu.h \
	store/request_ids.c \
	store/request_ids.h \
	store/idle/renewals.h \
	store/deferral.c \
	store/deferral.h \
	store/idle/idle_entry.c \
	store/idle/idle_leader.c \
	store/idle/idle_loop.c \
	store/idle/idle_loop.h \
	store/idle/idle_machine.c \
	store/idle/idle_machine.h \
	store/state.c \
	store/state.h \
	store/state_impl.h \
	store/state_install.c \
	store/state_limits.c \
	store/state_read.c \
	store/state_timeline.c store/timeline_erasure.h \
	store/tree.c \
	store/tree.h \
	store/tree_node.h \
	store/tree_read.c \
	store/txn_check.c \
	store/watch.c \
	store/watch.h \
	store/watch_hub.c \
	store/watch_impl.h \
	store/watch_index.c \
	store/watch_index.h \
	store/watch_memo.c \
	store/watch_memo.h \
	store/watch_values.c \
	store/watch_values.h \
	store/window.c \
	store/window.h

check_PROGRAMS += tests/unit/store/check-store-state
tests_unit_store_check_store_state_SOURCES = \
	tests/unit/store/apply.c \
	tests/unit/store/quota_shares.c \
	tests/unit/store/encryption.c \
	tests/unit/store/database_check.c \
	tests/unit/store/database_pace.c \
	tests/unit/store/database_scan.c \
	tests/unit/store/database_timeline.c \
	tests/unit/store/mvcc.c \
	tests/unit/store/range.c \
	tests/unit/store/records.c \
	tests/unit/store/request_ids.c \
	tests/unit/store/idle.c \
	tests/unit/store/state.c \
	tests/unit/store/state_machine.c \
	tests/unit/store/state_fixture.c \
	tests/unit/store/state_fixture.h \
	tests/unit/store/state_model.c \
	tests/unit/store/state_power.c \
	tests/unit/store/txn_check.c \
	tests/unit/store/watch.c \
	tests/unit/store/watch_index.c \
	tests/unit/store/watch_values.c \
	tests/unit/store/window.c
tests_unit_store_check_store_state_CPPFLAGS = $(store_libstore_a_CPPFLAGS)
tests_unit_store_check_store_state_LDADD = tests/lib/libtest.a tests/sim/libsim.a store/libstore.a net/libnet.a proto/libproto.a base/libbase.a \
	$(SQLITE_LIBS) $(ZLIB_LIBS) $(URCU_LIBS) $(PROTOBUF_C_LIBS) $(NET_LIBS)
$(tests_unit_store_check_store_state_OBJECTS): | $(pb_c_h)

# ---- raft, log, formation, forwarding ----
store_libstore_a_SOURCES += \
	store/wal/disk.h \
	store/wal/disk_posix.c \
	store/raft/election_pace.c \
	store/raft/election_pace.h \
	store/raft/form.c \
	store/raft/form.h \
	store/raft/form_loop.c \
	store/raft/forward.c \
	store/raft/forward.h \
	store/raft/forward_loop.c \
	store/broadcast.c \
	store/lease_remote.c \
	store/raft/membership.c \
	store/raft/peer_codec.c \
	store/raft/peer_codec.h \
	store/raft/raft.c \
	store/raft/raft_check.c \
	store/raft/raft_conf.c \
	store/raft/raft_conf.h \
	store/raft/raft_core.h \
	store/raft/raft_library.c \
	store/raft/raft_loop.c \
	store/raft/raft_message.c \
	store/raft/raft_message.h \
	store/raft/raft_send.c \
	store/raft/raft_snapshot.c \
	store/raft/read_loop.c \
	store/raft/read_round.c \
	store/raft/read_round.h \
	store/repair/checks.h \
	store/repair/damaged_files.c \
	store/repair/judge.c \
	store/repair/judge.h \
	store/repair/key_list.c \
	store/repair/majority_probe.c \
	store/repair/points.c \
	store/repair/rebuild.c \
	store/repair/repair.h \
	store/repair/reports.c \
	store/repair/scrub.c \
	store/repair/standing.c \
	store/repair/standing.h \
	store/repair/standing_loop.c \
	store/repair/terms.c \
	store/repair/terms.h \
	store/result_copy.c \
	store/raft/send_window.c \
	store/raft/send_window.h \
	store/space.c \
	store/store.c \
	store/store_addresses.c \
	store/store_addresses.h \
	store/store_identity.c \
	store/store_internal.h \
	store/store_maintenance.c \
	store/store_open.c \
	store/store_peer_set.c \
	store/store_peers.c \
	store/store_pending.c \
	store/store_private.h \
	store/store_role.c \
	store/store_status.c \
	store/witness/witness_dir.c \
	store/witness/witness_identity.c \
	store/witness/witness_identity.h \
	store/witness/witness_loop.c \
	store/witness/witness_step.c \
	store/witness/witness_step.h \
	store/wal/wal.c \
	store/wal/wal.h \
	store/wal/wal_index.c \
	store/wal/wal_meta.c \
	store/wal/wal_meta.h \
	store/wal/wal_private.h \
	store/wal/wal_record.c \
	store/wal/wal_record.h \
	store/wal/wal_scan.c \
	store/wal/wal_scrub.c \
	store/wal/disk.c \
	store/wal/wal_writer.c
check_PROGRAMS += tests/unit/store/check-store-raft
tests_unit_store_check_store_raft_SOURCES = \
	tests/unit/store/cluster.c \
	tests/unit/store/cluster.h \
	tests/unit/store/form.c \
	tests/unit/store/repair.c \
	tests/unit/store/standing.c \
	tests/unit/store/raft.c \
	tests/unit/store/raft_messages.c \
	tests/unit/store/raft_timers.c \
	tests/unit/store/replication.c \
	tests/unit/store/idle_leader.c \
	tests/unit/store/store.c \
	tests/unit/store/store_open.c \
	tests/unit/store/store_requests.c \
	tests/unit/store/store_role.c \
	tests/unit/store/wal.c \
	tests/unit/store/wal_index.c \
	tests/unit/store/witness.c
tests_unit_store_check_store_raft_CPPFLAGS = $(store_libstore_a_CPPFLAGS)
tests_unit_store_check_store_raft_LDADD = tests/lib/libtest.a store/libstore.a net/libnet.a proto/libproto.a base/libbase.a \
	$(RAFT_LIBS) $(SQLITE_LIBS) $(ZLIB_LIBS) $(NET_LIBS)

# A program of its own, since it replaces functions of the C library.
check_PROGRAMS += tests/unit/store/check-store-io
tests_unit_store_check_store_io_SOURCES = \
	tests/unit/store/cluster.c \
	tests/unit/store/failing_calls.c \
	tests/unit/store/failing_calls.h \
	tests/unit/store/io_errors.c
tests_unit_store_check_store_io_CPPFLAGS = $(store_libstore_a_CPPFLAGS)
tests_unit_store_check_store_io_LDADD = $(tests_unit_store_check_store_raft_LDADD)
$(tests_unit_store_check_store_io_OBJECTS): | $(pb_c_h)

# Reads of other threads while the store's thread writes, on the real loop.
check_PROGRAMS += tests/unit/store/check-store-threads
tests_unit_store_check_store_threads_SOURCES = \
	tests/unit/store/state_threads.c \
	tests/unit/store/store_real.c \
	tests/unit/store/tree.c
tests_unit_store_check_store_threads_CPPFLAGS = $(store_libstore_a_CPPFLAGS)
tests_unit_store_check_store_threads_LDADD = tests/lib/libtest.a store/libstore.a net/libnet.a proto/libproto.a base/libbase.a \
	$(RAFT_LIBS) $(SQLITE_LIBS) $(ZLIB_LIBS) $(URCU_LIBS) $(PROTOBUF_C_LIBS) $(NET_LIBS)
$(tests_unit_store_check_store_threads_OBJECTS): | $(pb_c_h)

# ---- peer transport ----
store_libstore_a_SOURCES += \
	store/raft/peer_bulk.c \
	store/raft/peer_link.c \
	store/raft/peer_metrics.c \
	store/raft/peer_metrics.h \
	store/raft/peer_tls.c \
	store/raft/peer_tls.h \
	store/raft/peer_wire.c \
	store/raft/peer_wire.h \
	store/raft/transport.h

check_PROGRAMS += tests/unit/store/check-peer
tests_unit_store_check_peer_SOURCES = tests/unit/store/peer.c
tests_unit_store_check_peer_CPPFLAGS = $(store_libstore_a_CPPFLAGS)
tests_unit_store_check_peer_LDADD = tests/lib/libtest.a store/libstore.a net/libnet.a proto/libproto.a base/libbase.a $(NET_LIBS)

# ---- the etcd API ----
store_libstore_a_SOURCES += \
	store/etcd/etcd_auth.c \
	store/etcd/etcd_cluster.c \
	store/etcd/etcd_convert.c store/etcd/etcd_convert.h \
	store/etcd/etcd_error.c store/etcd/etcd_error.h \
	store/etcd/etcd_guard.c store/etcd/etcd_guard.h \
	store/etcd/etcd_http.c \
	store/etcd/etcd_kv.c \
	store/etcd/etcd_lease.c \
	store/etcd/etcd_maintenance.c \
	store/etcd/etcd_metrics.c \
	store/etcd/etcd_pack.c store/etcd/etcd_pack.h \
	store/etcd/etcd_server.c store/etcd/etcd_server.h \
	store/etcd/etcd_service.h \
	store/etcd/etcd_snapshot.c store/etcd/etcd_snapshot.h \
	store/etcd/etcd_watch.c
$(store_libstore_a_OBJECTS): | proto/out/etcd/rpc.desc.h

check_PROGRAMS += tests/unit/store/check-etcd
tests_unit_store_check_etcd_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
tests_unit_store_check_etcd_SOURCES = \
	tests/unit/store/etcd_convert.c \
	tests/unit/store/etcd_error.c \
	tests/unit/store/etcd_pack.c
tests_unit_store_check_etcd_LDADD = store/libstore.a tests/lib/libtest.a proto/libproto.a base/libbase.a $(PROTOBUF_C_LIBS)
$(tests_unit_store_check_etcd_OBJECTS): | $(pb_c_h)

# Over a real connection, on a store of one member that replaces store.c.
check_PROGRAMS += tests/unit/store/check-etcd-server
tests_unit_store_check_etcd_server_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(URCU_CFLAGS)
tests_unit_store_check_etcd_server_SOURCES = \
	tests/unit/store/etcd_fixture.c \
	tests/unit/store/etcd_fixture.h \
	tests/unit/store/etcd_guard.c \
	tests/unit/store/etcd_server.c \
	tests/unit/store/etcd_single.c \
	tests/unit/store/etcd_single.h \
	tests/unit/store/etcd_watch.c
tests_unit_store_check_etcd_server_LDADD = tests/lib/libetcdclient.a store/libstore.a net/libnet.a tests/lib/libtest.a \
	proto/libproto.a base/libbase.a $(NET_LIBS) $(SQLITE_LIBS) $(ZLIB_LIBS)
$(tests_unit_store_check_etcd_server_OBJECTS): | $(pb_c_h)
