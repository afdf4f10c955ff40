# sched: the scheduler. See README.md
noinst_LIBRARIES += sched/libsched.a
sched_libsched_a_SOURCES = $(c_files.sched)

check_PROGRAMS += tests/unit/sched/check-sched
tests_unit_sched_check_sched_SOURCES = $(c_files.tests.unit.sched)
tests_unit_sched_check_sched_LDADD = tests/lib/libtest.a sched/libsched.a api/client/libclient.a $(MACHINERY_LIBS)

# With the cluster in memory of the controllers' tests, which knows all kinds.
check_PROGRAMS += tests/unit/sched/check-sched-claims
tests_unit_sched_check_sched_claims_SOURCES = $(c_files.tests.unit.sched_claims) $(fake_cluster)
tests_unit_sched_check_sched_claims_LDADD = tests/lib/libtest.a sched/libsched.a api/client/libclient.a $(MACHINERY_LIBS)

# The scheduler alone, in memory, and that of three masters (docs/internals/tests/measurements.md), as root.
EXTRA_PROGRAMS += tests/bench/sched-bench
tests_bench_sched_bench_SOURCES = tests/bench/sched_bench.c tests/unit/sched/fake_api.c tests/unit/sched/fake_api.h
tests_bench_sched_bench_LDADD = sched/libsched.a api/client/libclient.a $(MACHINERY_LIBS)
bench-sched: tripod tests/bench/sched-bench
	for kind in plain service spread anti; do tests/bench/sched-bench 1000 7500 $$kind || exit 1; done
	tests/bench/sched-bench 5000 50000 plain
	$(top_srcdir)/tests/bench/bench-sched --build $(abs_top_builddir) $(BENCH_SCHED_FLAGS)
.PHONY: bench-sched
