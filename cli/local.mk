# cli: the program tripod, with a file for each command.
noinst_LIBRARIES += cli/libcli.a
cli_libcli_a_CPPFLAGS = $(AM_CPPFLAGS) $(YYJSON_CFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
cli_libcli_a_SOURCES = \
	cli/access/account.c \
	cli/access/account.h \
	cli/access/colleague.c \
	cli/access/colleague.h \
	cli/access/dashboard.c \
	cli/access/token.c \
	cli/access/user.c \
	cli/backups/actions.h \
	cli/backups/age.c \
	cli/backups/age.h \
	cli/backups/configure.c \
	cli/backups/inspect.c \
	cli/backups/machine.c \
	cli/backups/machine.h \
	cli/backups/old_masters.c \
	cli/backups/old_masters.h \
	cli/backups/own.c \
	cli/backups/own.h \
	cli/backups/restore.c \
	cli/backups/review.c \
	cli/backups/review.h \
	cli/backups/save.c \
	cli/backups/source.c \
	cli/backups/source.h \
	cli/certs/ca_bundles.c \
	cli/certs/ca_bundles.h \
	cli/certs/certs.c \
	cli/certs/encryption.c \
	cli/certs/key_users.c \
	cli/certs/names.c \
	cli/certs/names.h \
	cli/certs/pki.c \
	cli/certs/readmit.c \
	cli/certs/rotation.c \
	cli/certs/rotation.h \
	cli/check/check.c \
	cli/check/check.h \
	cli/check/check_cluster.c \
	cli/check/check_node.c \
	cli/check/check_test_pod.c \
	cli/check/check_volumes.c \
	cli/cis/access.c \
	cli/cis/controls.tbl \
	cli/cis/files.c \
	cli/cis/ports.c \
	cli/cis/settings.c \
	cli/cis/survey.c \
	cli/cis/survey.h \
	cli/cis/workloads.c \
	cli/client/etcd_lock.c \
	cli/client/etcd_lock.h \
	cli/client/find.c \
	cli/client/find.h \
	cli/client/state_client.c \
	cli/client/state_client.h \
	cli/config_check.c \
	cli/doctor/collect.c \
	cli/doctor/collect.h \
	cli/doctor/collect_kubeconfig.c \
	cli/doctor/collect_local.c \
	cli/doctor/collect_masters.c \
	cli/doctor/doctor.c \
	cli/grammar/aliases.c \
	cli/grammar/aliases.tbl \
	cli/grammar/call.c \
	cli/grammar/call.h \
	cli/grammar/commands.c \
	cli/grammar/commands.tbl \
	cli/grammar/completion.c \
	cli/grammar/grammar.h \
	cli/grammar/help.c \
	cli/grammar/line.c \
	cli/host/host.h \
	cli/host/host_netns.c \
	cli/host/leftover.c \
	cli/host/options.c \
	cli/host/options.h \
	cli/join/address.c \
	cli/join/announce.c \
	cli/join/announce.h \
	cli/join/announce_nodes.c \
	cli/join/drain.c \
	cli/join/drain.h \
	cli/join/evacuate.c \
	cli/join/evacuate.h \
	cli/join/init.c \
	cli/join/join.c \
	cli/join/join_token.c \
	cli/join/join_token.h \
	cli/join/leave.c \
	cli/join/machines.c \
	cli/join/members.c \
	cli/join/members.h \
	cli/join/reset.c \
	cli/join/reset.h \
	cli/join/setup.c \
	cli/join/setup.h \
	cli/join/setup_check.c \
	cli/join/token_secret.c \
	cli/join/token_secret.h \
	cli/machine/daemons.c \
	cli/machine/images.c \
	cli/machine/upgrade.c \
	cli/migrate/bolt.h \
	cli/migrate/bolt_read.c \
	cli/migrate/bolt_write.c \
	cli/migrate/export.c \
	cli/migrate/findings.c \
	cli/migrate/findings.h \
	cli/migrate/findings.tbl \
	cli/migrate/import.c \
	cli/migrate/kubeconfig.c \
	cli/migrate/kubeconfig.h \
	cli/migrate/list_split.c \
	cli/migrate/list_split.h \
	cli/migrate/merge.c \
	cli/migrate/merge.h \
	cli/migrate/merge_service.c \
	cli/migrate/migrant.c \
	cli/migrate/migrant.h \
	cli/migrate/migrant_adapt.c \
	cli/migrate/migrant_rules.c \
	cli/migrate/snapshot.c \
	cli/migrate/snapshot.h \
	cli/migrate/source.c \
	cli/migrate/source.h \
	cli/migrate/source_client.c \
	cli/migrate/spool.c \
	cli/migrate/spool.h \
	cli/objects/erase.c \
	cli/objects/get.c \
	cli/objects/get.h \
	cli/objects/get_print.c \
	cli/objects/history.c \
	cli/objects/history.h \
	cli/objects/history_print.c \
	cli/objects/undo.c \
	cli/objects/undo_deletions.c \
	cli/objects/undo_deletions.h \
	cli/output/listing.c \
	cli/output/listing.h \
	cli/rollout/commands.c \
	cli/rollout/display.c \
	cli/rollout/display.h \
	cli/rollout/follow.c \
	cli/rollout/follow.h \
	cli/settings/alerts.c \
	cli/settings/document.c \
	cli/settings/document.h \
	cli/settings/exchange.c \
	cli/settings/reference.c \
	cli/settings/sections.c \
	cli/settings/sections.h \
	cli/settings/seed.h \
	cli/settings/settings.c \
	cli/settings/settings.h \
	cli/status/status.c \
	cli/status/status.h \
	cli/status/status_agents.c \
	cli/status/status_facts.c \
	cli/status/status_agents.h \
	cli/support/support.c \
	cli/upgrade/cluster.c \
	cli/volumes/backups.c \
	cli/volumes/holder.c \
	cli/volumes/kept.c \
	cli/volumes/list.c \
	cli/volumes/move.c \
	cli/volumes/objects.c \
	cli/volumes/record.c \
	cli/volumes/record.h \
	cli/volumes/repair.c \
	cli/volumes/replace.c \
	cli/volumes/restore.c \
	cli/volumes/salvage.c \
	cli/volumes/schedule.c \
	cli/volumes/users.c \
	cli/volumes/volumes.h
$(cli_libcli_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
# Libraries to link.
CLI_LIBS = cli/libcli.a agent/libmain.a $(MASTER_LIBS)

bin_PROGRAMS += tripod
tripod_SOURCES = cli/main.c
tripod_CPPFLAGS = $(cli_libcli_a_CPPFLAGS)
tripod_LDADD = $(CLI_LIBS)
$(tripod_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

check_PROGRAMS += tests/unit/cli/check-cli
tests_unit_cli_check_cli_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(URCU_CFLAGS) $(net_libnet_a_CPPFLAGS)
tests_unit_cli_check_cli_SOURCES = \
	tests/unit/cli/archive_copy.c \
	tests/unit/cli/check_unit.c \
	tests/unit/cli/daemon.c \
	tests/unit/cli/support.c \
	tests/unit/cli/drill.c \
	tests/unit/cli/grammar.c \
	tests/unit/cli/helm.c \
	tests/unit/cli/lego.c \
	tests/unit/cli/host_daemon.c \
	tests/unit/cli/join_token.c \
	tests/unit/cli/members.c \
	tests/unit/cli/migrate.c \
	tests/unit/cli/listing.c \
	tests/unit/cli/preflight.c \
	tests/unit/cli/restic_text.c \
	tests/unit/cli/rpc.c \
	tests/unit/cli/settings.c \
	tests/unit/cli/times.c \
	tests/unit/net/fixture.c \
	tests/unit/net/grpc_service.c \
	tests/unit/net/http_fixture.c
tests_unit_cli_check_cli_LDADD = tests/lib/libtest.a $(CLI_LIBS)
$(tests_unit_cli_check_cli_OBJECTS): proto/out/k8s.stamp | $(pb_c_h) proto/out/grpc/grpc.desc.h proto/out/etcd/rpc.desc.h
