# sched: the scheduler. See README.md
noinst_LIBRARIES += sched/libsched.a
sched_libsched_a_SOURCES = \
	sched/binding.c \
	sched/cache.c \
	sched/cache.h \
	sched/counts.c \
	sched/counts.h \
	sched/cycle.c \
	sched/cycle.h \
	sched/devices/allocator.c \
	sched/devices/allocator.h \
	sched/devices/allocator_impl.h \
	sched/devices/capacity.c \
	sched/devices/claim_steps.c \
	sched/devices/claim_steps.h \
	sched/devices/claiming.c \
	sched/devices/claiming.h \
	sched/devices/extended.c \
	sched/devices/extended.h \
	sched/devices/inventory.c \
	sched/devices/inventory.h \
	sched/devices/pools.c \
	sched/devices/results.c \
	sched/devices/selectors.c \
	sched/evict.c \
	sched/follow.c \
	sched/follow.h \
	sched/framework.c \
	sched/match.c \
	sched/measure.c \
	sched/match.h \
	sched/node.c \
	sched/node_info.c \
	sched/object.h \
	sched/objects.c \
	sched/objects.h \
	sched/parse.c \
	sched/parse.h \
	sched/plugin.h \
	sched/plugins/default_preemption.c \
	sched/plugins/dynamic_resources.c \
	sched/plugins/dynamic_resources.h \
	sched/plugins/image_locality.c \
	sched/plugins/inter_pod_affinity.c \
	sched/plugins/inter_pod_affinity.h \
	sched/plugins/inter_pod_affinity_score.c \
	sched/plugins/node_affinity.c \
	sched/plugins/node_name.c \
	sched/plugins/node_ports.c \
	sched/plugins/node_resources_balanced_allocation.c \
	sched/plugins/node_resources_fit.c \
	sched/plugins/node_unschedulable.c \
	sched/plugins/node_volume_limits.c \
	sched/plugins/pod_topology_spread.c \
	sched/plugins/pod_topology_spread.h \
	sched/plugins/pod_topology_spread_score.c \
	sched/plugins/scheduling_gates.c \
	sched/plugins/taint_toleration.c \
	sched/plugins/volume_binding.c \
	sched/plugins/volume_binding.h \
	sched/plugins/volume_restrictions.c \
	sched/plugins/volume_zone.c \
	sched/pod.c \
	sched/queue.c \
	sched/queue.h \
	sched/requests.c \
	sched/sched.c \
	sched/sched.h \
	sched/sched_impl.h \
	sched/statuses.c \
	sched/symbol.c \
	sched/symbol.h \
	sched/tally.c \
	sched/tally.h \
	sched/undecodable.c \
	sched/undecodable.h \
	sched/watches.c \
	sched/writes.c
$(sched_libsched_a_OBJECTS): proto/out/k8s.stamp

check_PROGRAMS += tests/unit/sched/check-sched
tests_unit_sched_check_sched_SOURCES = \
	tests/unit/sched/cycle.c \
	tests/unit/sched/devices.c \
	tests/unit/sched/fake_api.c \
	tests/unit/sched/fake_api.h \
	tests/unit/sched/plugins.c \
	tests/unit/sched/plugins_topology.c \
	tests/unit/sched/property.c \
	tests/unit/sched/queue.c \
	tests/unit/sched/requests.c \
	tests/unit/sched/sched.c \
	tests/unit/sched/world.c \
	tests/unit/sched/world.h
tests_unit_sched_check_sched_LDADD = tests/lib/libtest.a sched/libsched.a api/client/libclient.a api/machinery/libmachinery.a $(MACHINERY_LIBS) -lm
$(tests_unit_sched_check_sched_OBJECTS): proto/out/k8s.stamp

# With the cluster in memory of the controllers' tests, which knows all kinds.
check_PROGRAMS += tests/unit/sched/check-sched-claims
tests_unit_sched_check_sched_claims_SOURCES = tests/lib/fake_client.c tests/lib/fake_clock.c tests/unit/sched/claiming.c
tests_unit_sched_check_sched_claims_LDADD = $(tests_unit_sched_check_sched_LDADD)
$(tests_unit_sched_check_sched_claims_OBJECTS): proto/out/k8s.stamp

# The scheduler alone, in memory, and that of three masters (docs/internals/tests/measurements.md), as root.
EXTRA_PROGRAMS += tests/bench/sched-bench
tests_bench_sched_bench_SOURCES = tests/bench/sched_bench.c tests/unit/sched/fake_api.c tests/unit/sched/fake_api.h
tests_bench_sched_bench_LDADD = sched/libsched.a api/client/libclient.a api/machinery/libmachinery.a $(MACHINERY_LIBS) -lm
$(tests_bench_sched_bench_OBJECTS): proto/out/k8s.stamp
bench-sched: tripod tests/bench/sched-bench
	for kind in plain service spread anti; do tests/bench/sched-bench 1000 7500 $$kind || exit 1; done
	tests/bench/sched-bench 5000 50000 plain
	$(top_srcdir)/tests/bench/bench-sched --build $(abs_top_builddir) $(BENCH_SCHED_FLAGS)
.PHONY: bench-sched
