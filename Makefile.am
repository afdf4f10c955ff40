# One make over the whole tree. Each directory has a local.mk that adds its own convenience library and
# its own tests; the includes are ordered by dependency, base first.
AUTOMAKE_OPTIONS = subdir-objects
ARFLAGS = cr

AM_CFLAGS = $(TRIPOD_CFLAGS) $(TRIPOD_WARN) $(SAN) $(COVERAGE)
AM_CPPFLAGS = -I$(top_srcdir) -I$(top_builddir) -I$(top_builddir)/proto/out
AM_LDFLAGS = $(TRIPOD_LDFLAGS) $(SAN) $(COVERAGE) -pthread

noinst_LIBRARIES =
noinst_PROGRAMS =
bin_PROGRAMS =
check_PROGRAMS =
EXTRA_PROGRAMS =
BUILT_SOURCES =
CLEANFILES =
EXTRA_DIST =
# Programs of `make check`: each prints one line "PASS name" or "FAIL name" a test and ends non-zero on a failure.
TESTS = $(check_PROGRAMS)
LOG_COMPILER = $(EMULATOR)

include base/local.mk
include proto/local.mk
include net/local.mk
include store/local.mk
include api/machinery/local.mk
include api/server/local.mk
include ui/local.mk
include api/client/local.mk
include ctrl/local.mk
include ctrl/gc/local.mk
include sched/local.mk
include agent/local.mk
include edge/local.mk
include daemon/local.mk
include health/local.mk
include master/local.mk
include cli/local.mk
include workers/local.mk
include lab/local.mk

# main.c knows the entry of every process.
bin_PROGRAMS += tripod
tripod_SOURCES = main.c
tripod_CPPFLAGS = $(cli_libcli_a_CPPFLAGS)
tripod_LDADD = $(CLI_LIBS)
$(tripod_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

include dist/local.mk
include dist/monitoring/local.mk
include tests/local.mk
