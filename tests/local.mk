# tests: the harness, and the unit tests of the directories below. A directory that keeps its tests with its own list adds them there.

check-local:
	$(srcdir)/tests/tidy --optional-format
.PHONY: check-local
EXTRA_DIST += tests/tidy tests/field_paths tests/lint tests/mutate runtests

# What ./runtests builds. The check programs that have threads also run under ThreadSanitizer; the store's
# other tests use virtual loops, which have no threads.
thread_checks = $(filter tests/unit/base/% tests/unit/net/% tests/unit/store/check-peer% tests/unit/store/check-etcd-server% \
	tests/unit/store/check-store-threads%, $(check_PROGRAMS))

# For the tests alone, not for the code that they test.
tests/unit/%.o: private CFLAGS += $(UNIT_CFLAGS)

# A generated header that cannot be made fails only the programs that need it.
.PHONY: generated-sources check-programs thread-check-programs extra-programs print-check-programs print-thread-check-programs print-lint-flags coverage coverage-report
# Each of these targets is a make of its own: two at once would write the same objects, so several goals are made one after the other.
check-programs: $(filter all,$(MAKECMDGOALS))
	-$(MAKE) $(AM_MAKEFLAGS) $(BUILT_SOURCES)
	$(MAKE) $(AM_MAKEFLAGS) $(check_LIBRARIES) $(check_PROGRAMS)
thread-check-programs: $(filter all check-programs,$(MAKECMDGOALS))
	-$(MAKE) $(AM_MAKEFLAGS) $(BUILT_SOURCES)
	$(MAKE) $(AM_MAKEFLAGS) $(thread_checks)
extra-programs: all
	$(MAKE) $(AM_MAKEFLAGS) $(EXTRA_PROGRAMS)
print-check-programs:
	@echo $(check_PROGRAMS)
print-thread-check-programs:
	@echo $(thread_checks)
generated-sources: $(BUILT_SOURCES)
# For tests/lint and dist/develop: the flags of all files, for clang.
print-lint-flags:
	@echo '-D_GNU_SOURCE -DPACKAGE_VERSION=\"$(PACKAGE_VERSION)\" -DLIBEXECDIR=\"/\" $(AM_CPPFLAGS)' \
		'-std=gnu17 $(TRIPOD_WARN) -Werror'

# The coverage of the unit tests, in a build directory with --enable-coverage.
coverage: check-programs
	@test -n '$(COVERAGE)' || { echo 'this build directory is not configured with --enable-coverage'; exit 1; }
	find . -name '*.gcda' -delete
	for program in $(filter tests/unit/%, $(check_PROGRAMS)); do $$program | grep -v ^PASS; done; true
	$(MAKE) $(AM_MAKEFLAGS) coverage-report
# Of all that has run. No test can take the failing branch of an assertion.
coverage-report:
	mkdir -p coverage
	gcovr --root $(top_srcdir) --exclude '(.*/)?(tests|proto)/.*' --exclude-branches-by-pattern '\s*ASSERT\(.*' \
		--txt coverage/lines.txt --csv coverage/files.csv $(GCOVR_OPTIONS) .
	awk -F, -f $(top_srcdir)/tests/runner/coverage.awk coverage/files.csv | sort | tee coverage/summary.txt

fake_cluster = tests/lib/fake_client.c tests/lib/fake_clock.c
# For a program whose fixture defines some functions of a file that the linker needs for others. The fixture comes first.
with_stubs = -Wl,--allow-multiple-definition

check_LIBRARIES = tests/lib/libtest.a
tests_lib_libtest_a_SOURCES = tests/unit/tables.h tests/lib/test.c tests/unit/root.h tests/lib/test.h

check_PROGRAMS += tests/unit/base/check-base
tests_unit_base_check_base_SOURCES = $(c_files.tests.unit.base)
tests_unit_base_check_base_LDADD = tests/lib/libtest.a base/libbase.a

# --- the simulator (tests/sim): its libraries, and the tests of its parts ---
check_LIBRARIES += tests/sim/libsim.a
tests_sim_libsim_a_SOURCES = \
	tests/sim/fs.c \
	tests/sim/fs.h \
	tests/sim/history.c \
	tests/sim/history.h \
	tests/sim/linear.c \
	tests/sim/linear.h \
	tests/sim/net.c \
	tests/sim/net.h \
	tests/sim/vfs.c

check_PROGRAMS += tests/unit/sim/check-sim
tests_unit_sim_check_sim_SOURCES = $(c_files.tests.unit.sim) tests/sim/cluster_health.c tests/sim/cluster_rules.c \
	tests/sim/stream.c
tests_unit_sim_check_sim_LDADD = tests/sim/libsim.a tests/lib/libtest.a $(MACHINERY_LIBS) $(STORE_LIBS)

# One run a seed over the production code of store/; without arguments ten seeds. See tests/sim/main.c.
check_PROGRAMS += tests/sim/sim
tests_sim_sim_SOURCES = tests/sim/client.c tests/sim/elector.c tests/sim/damage.c tests/sim/disaster.c tests/sim/encryption.c \
	tests/sim/fault.c tests/sim/job.c tests/sim/job.h tests/sim/lease.c tests/sim/main.c tests/sim/member.c tests/sim/membership.c \
	tests/sim/idle.c tests/sim/sim.c tests/sim/sim.h tests/sim/watcher.c tests/sim/witness.c
tests_sim_sim_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=rand_secure -Wl,--wrap=rand_secure_u64
tests_sim_sim_LDADD = tests/sim/libsim.a $(STORE_LIBS)
# Masters, controllers, scheduler and hollow nodes in one world. See tests/sim/cluster_main.c.
check_PROGRAMS += tests/sim/cluster
tests_sim_cluster_SOURCES = tests/sim/cluster.c tests/sim/cluster.h tests/sim/cluster_health.c tests/sim/cluster_health.h \
	tests/sim/cluster_fencing.c tests/sim/cluster_large.c tests/sim/cluster_main.c tests/sim/cluster_master.c \
	tests/sim/cluster_mishaps.c tests/sim/cluster_mishaps.h tests/sim/cluster_node.c tests/sim/cluster_outages.c \
	tests/sim/cluster_pods.c tests/sim/cluster_pods.h tests/sim/cluster_probes.c tests/sim/cluster_process.c \
	tests/sim/cluster_random.c tests/sim/cluster_rollout.c tests/sim/cluster_rules.c tests/sim/cluster_rules.h \
	tests/sim/cluster_scenario.h tests/sim/cluster_user.c tests/sim/job.c tests/sim/job.h tests/sim/stream.c \
	tests/sim/stream_handover.c tests/sim/stream.h
tests_sim_cluster_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=rand_secure -Wl,--wrap=rand_secure_u64 -Wl,--wrap=loop_new \
	-Wl,--wrap=urcu_memb_call_rcu -Wl,--wrap=leader_lease_take -Wl,--wrap=store_write_submit \
	-Wl,--wrap=hollow_open -Wl,--wrap=hollow_event -Wl,--wrap=node_open
tests_sim_cluster_LDADD = tests/sim/libsim.a $(MASTER_LIBS)

# make check-sim SEED=17 SEEDS=100
.PHONY: check-sim
SEED = 1
SEEDS = 1
check-sim: tests/sim/sim
	tests/sim/sim --seed $(SEED) --seeds $(SEEDS) --verbose

# --- load and checks over the etcd API (tests/bench, tests/e2e) ---
check_LIBRARIES += tests/lib/libetcdclient.a
tests_lib_libetcdclient_a_SOURCES = \
	tests/lib/etcd_client.c \
	tests/lib/etcd_client.h \
	tests/lib/histogram.c \
	tests/lib/histogram.h

check_PROGRAMS += tests/unit/lib/check-lib
tests_unit_lib_check_lib_SOURCES = $(c_files.tests.unit.lib)
tests_unit_lib_check_lib_LDADD = tests/lib/libetcdclient.a tests/lib/libtest.a base/libbase.a

EXTRA_PROGRAMS += tests/bench/etcdload
tests_bench_etcdload_SOURCES = tests/bench/etcdload.c tests/bench/load.h tests/bench/load_gap.c tests/bench/load_process.c \
	tests/bench/load_unary.c tests/bench/load_watch.c
tests_bench_etcdload_LDADD = tests/lib/libetcdclient.a $(NET_LIBS)

# The program with bugs for marked objects: tests/lib/crashes/planted.sh.
EXTRA_PROGRAMS += tests/e2e/planted/tripod
tests_e2e_planted_tripod_SOURCES = main.c tests/e2e/check/planted.c tests/e2e/check/planted.h tests/e2e/check/planted_api.c
tests_e2e_planted_tripod_LDADD = $(CLI_LIBS)
tests_e2e_planted_tripod_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=cache_read,--wrap=cache_row_new,--wrap=sched_cycle_run,--wrap=sched_pod_new,--wrap=gc_decide \
	-Wl,--wrap=table_rows_write_stored,--wrap=api_admit_validate,--wrap=decode_stored,--wrap=pod_step \
	-Wl,--wrap=cache_read_work,--wrap=pod_tree_new,--wrap=judge_is_settled \
	-Wl,--wrap=image_pull_run,--wrap=host_remove_volumes \
	-Wl,--wrap=health_plan_secrets,--wrap=client_event_read,--wrap=grpc_unpack,--wrap=dashboard_serve

EXTRA_PROGRAMS += tests/e2e/suitecheck
tests_e2e_suitecheck_SOURCES = tests/e2e/check/suites/suitecheck.c
tests_e2e_suitecheck_LDADD = $(MACHINERY_LIBS)

EXTRA_PROGRAMS += tests/e2e/etcdcheck
tests_e2e_etcdcheck_SOURCES = tests/e2e/check/check.h tests/e2e/check/check_read.c tests/e2e/check/check_watch.c \
	tests/e2e/check/check_write.c tests/e2e/check/etcdcheck.c
tests_e2e_etcdcheck_LDADD = tests/lib/libetcdclient.a $(NET_LIBS)

# Its test compiles it, statically and without sanitizers.
EXTRA_DIST += \
	tests/lib/originals/kubelet/observer/main.c \
	tests/lib/originals/kubelet/observer/report.c

# The store beside etcd 3.5 (docs/internals/tests/measurements.md), as root. BENCH_STORE_FLAGS: see tests/bench/bench-store --help.
bench-store: tripod tests/bench/etcdload
	$(top_srcdir)/tests/bench/bench-store --build $(abs_top_builddir) $(BENCH_STORE_FLAGS)
.PHONY: bench-store

# The start of `tripod dev` beside kube-apiserver with etcd.
bench-dev: tripod
	$(top_srcdir)/tests/bench/bench-dev --build $(abs_top_builddir) $(BENCH_DEV_FLAGS)
.PHONY: bench-dev

# A cluster at rest beside kube-apiserver with etcd (docs/internals/tests/measurements.md), as root.
bench-idle: tripod tripod-pause
	$(top_srcdir)/tests/bench/bench-idle --build $(abs_top_builddir) $(BENCH_IDLE_FLAGS)
.PHONY: bench-idle

# Three machines beside three of k0s (docs/reference/benchmarks.md), as root.
bench-rival: tripod tripod-pause
	$(top_srcdir)/tests/bench/bench-rival --build $(abs_top_builddir) $(BENCH_RIVAL_FLAGS)
.PHONY: bench-rival

# The memory of a witness, and writes with a distant one (docs/internals/tests/measurements.md), as root.
bench-witness: tripod tests/bench/etcdload
	BUILD=$(abs_top_builddir) $(top_srcdir)/tests/bench/bench-witness
	BUILD=$(abs_top_builddir) $(top_srcdir)/tests/bench/bench-witness-distant
.PHONY: bench-witness

# The API under load, with nginx beside it and kube-apiserver after it (docs/reference/benchmarks.md), as root. BENCH_API_FLAGS: see tests/bench/bench-api --help.
EXTRA_PROGRAMS += tests/bench/watchload
tests_bench_watchload_SOURCES = tests/bench/watchload.c
tests_bench_watchload_LDADD = tests/lib/libetcdclient.a $(NET_LIBS)
# What h2load preloads; it links to libssl itself.
tests/bench/client_certificate.so: tests/bench/client_certificate.c
	$(AM_V_CC)$(MKDIR_P) tests/bench && $(CC) $(AM_CPPFLAGS) $(CFLAGS) -shared -fPIC -o $@ $<
CLEANFILES += tests/bench/client_certificate.so
EXTRA_DIST += tests/bench/apply.lua tests/bench/objects.py tests/bench/stamped-create.lua tests/bench/client_certificate.c
bench-api: tripod tests/bench/watchload tests/bench/client_certificate.so
	$(top_srcdir)/tests/bench/bench-api --build $(abs_top_builddir) $(BENCH_API_FLAGS)
.PHONY: bench-api

# Instructions that the API needs for a request (docs/internals/tests/measurements.md), as root. BENCH_INSTRUCTIONS_FLAGS: see tests/bench/bench-instructions --help.
bench-instructions: tripod
	$(top_srcdir)/tests/bench/bench-instructions --build $(abs_top_builddir) $(BENCH_INSTRUCTIONS_FLAGS)
.PHONY: bench-instructions

# Hundreds of custom resource definitions, with kube-apiserver after them (docs/internals/tests/measurements.md), as root. BENCH_CRD_FLAGS: see tests/bench/bench-crd
# --help.
EXTRA_DIST += tests/bench/bench-crd
bench-crd: tripod
	$(top_srcdir)/tests/bench/bench-crd --build $(abs_top_builddir) $(BENCH_CRD_FLAGS)
.PHONY: bench-crd

# What grows with the number of objects, watchers and nodes (docs/internals/tests/measurements.md), as root. BENCH_SCALE_FLAGS: see tests/bench/bench-scale --help.
EXTRA_DIST += tests/bench/bench-scale
bench-scale: tripod tripod-pause
	$(top_srcdir)/tests/bench/bench-scale --build $(abs_top_builddir) $(BENCH_SCALE_FLAGS)
.PHONY: bench-scale

# Thousands of nodes (docs/internals/tests/measurements.md), as root. BENCH_NODES_FLAGS: see tests/bench/bench-nodes --help.
EXTRA_DIST += tests/bench/bench-nodes tests/bench/cluster.py
bench-nodes: tripod tripod-pause
	$(top_srcdir)/tests/bench/bench-nodes --build $(abs_top_builddir) $(BENCH_NODES_FLAGS)
.PHONY: bench-nodes

# Many HorizontalPodAutoscalers (docs/internals/tests/measurements.md), as root. BENCH_AUTOSCALING_FLAGS: see tests/bench/bench-autoscaling --help.
EXTRA_DIST += tests/bench/bench-autoscaling
bench-autoscaling: tripod tripod-pause
	$(top_srcdir)/tests/bench/bench-autoscaling --build $(abs_top_builddir) $(BENCH_AUTOSCALING_FLAGS)
.PHONY: bench-autoscaling

# What users notice when machines fail (docs/internals/tests/measurements.md), as root. BENCH_FAILOVER_FLAGS: see tests/bench/bench-failover --help.
EXTRA_DIST += tests/bench/bench-failover
bench-failover: all
	$(top_srcdir)/tests/bench/bench-failover --build $(abs_top_builddir) $(BENCH_FAILOVER_FLAGS)
.PHONY: bench-failover

# A power cut of the leader, seen at the virtual IP and the Service kubernetes (docs/internals/tests/measurements.md), as root.
EXTRA_DIST += tests/bench/bench-virtual-ip
bench-virtual-ip: all
	$(top_srcdir)/tests/bench/bench-virtual-ip --build $(abs_top_builddir)
.PHONY: bench-virtual-ip

# What finding them costs at rest (docs/internals/tests/measurements.md), as root. BENCH_PROBES_FLAGS: see tests/bench/bench-probes --help.
EXTRA_DIST += tests/bench/bench-probes
bench-probes: tripod tripod-pause
	$(top_srcdir)/tests/bench/bench-probes --build $(abs_top_builddir) $(BENCH_PROBES_FLAGS)
.PHONY: bench-probes

# Bulk data through kubectl exec and port-forward, as root. BENCH_STREAMS_FLAGS: see tests/bench/bench-streams --help.
EXTRA_DIST += tests/bench/bench-streams tests/bench/replay_streams.py
bench-streams: tripod tripod-pause
	$(top_srcdir)/tests/lib/isolate $(top_srcdir)/tests/bench/bench-streams --build $(abs_top_builddir) $(BENCH_STREAMS_FLAGS)
.PHONY: bench-streams

# Gaps in writes through the virtual IP while masters restart (docs/internals/tests/measurements.md), as root. BENCH_RESTART_FLAGS: see tests/bench/bench-restart --help.
bench-restart: tripod
	$(top_srcdir)/tests/bench/bench-restart --build $(abs_top_builddir) $(BENCH_RESTART_FLAGS)
.PHONY: bench-restart

include tests/fuzz/local.mk

# New connections through Services beside kube-proxy, and load balancers whose node dies (docs/internals/tests/measurements.md), as root. BENCH_SERVICES_FLAGS: see
# tests/bench/bench-services --help.
EXTRA_PROGRAMS += tests/bench/connload
tests_bench_connload_SOURCES = tests/bench/connload.c
tests_bench_connload_LDADD = tests/lib/libetcdclient.a base/libbase.a
EXTRA_DIST += tests/bench/bench-services
bench-services: all tests/bench/connload
	$(top_srcdir)/tests/bench/bench-services --build $(abs_top_builddir) $(BENCH_SERVICES_FLAGS)
.PHONY: bench-services

# Pods on a real node (docs/reference/benchmarks.md), as root.
EXTRA_DIST += tests/bench/bench-pods
bench-pods: all
	$(top_srcdir)/tests/bench/bench-pods --build $(abs_top_builddir) $(BENCH_PODS_FLAGS)
.PHONY: bench-pods

# A pull beside containerd (docs/internals/tests/measurements.md), as root.
EXTRA_DIST += tests/bench/bench-pull
bench-pull: all
	$(top_srcdir)/tests/bench/bench-pull --build $(abs_top_builddir) $(BENCH_PULL_FLAGS)
.PHONY: bench-pull
