# edge: the confined processes of a node.
noinst_LIBRARIES += edge/libedge.a
edge_libedge_a_SOURCES = $(c_files.edge)
EXTRA_DIST += edge/README.md

check_PROGRAMS += tests/unit/edge/check-edge
tests_unit_edge_check_edge_SOURCES = $(c_files.tests.unit.edge)
tests_unit_edge_check_edge_LDADD = tests/lib/libtest.a $(DAEMON_LIBS)

tests_fuzz_fuzz_edge_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_edge.c
tests_fuzz_fuzz_edge_LDADD = $(DAEMON_LIBS)
EXTRA_DIST += tests/bench/bench-edge
