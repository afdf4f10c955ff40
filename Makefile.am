# One make over the whole tree. Each directory has a local.mk that adds its own library and its own tests. A variable NAME_LIBS has
# the libraries of a layer and of all below it, in the order of linking.
AUTOMAKE_OPTIONS = subdir-objects
ARFLAGS = cr

AM_CFLAGS = $(TRIPOD_CFLAGS) $(TRIPOD_WARN) $(SAN) $(COVERAGE)
AM_CPPFLAGS = -I$(top_srcdir) -I$(top_builddir) -I$(top_builddir)/proto/out $(library_cflags)
library_cflags = $(UV_CFLAGS) $(SQLITE_CFLAGS) $(PROTOBUF_C_CFLAGS) $(NGHTTP2_CFLAGS) $(OPENSSL_CFLAGS) $(RAFT_CFLAGS) $(URCU_CFLAGS) \
	$(YYJSON_CFLAGS) $(YAML_CFLAGS) $(PCRE2_CFLAGS) $(LLHTTP_CFLAGS) $(ZLIB_CFLAGS) $(NFTABLES_CFLAGS) $(CONNTRACK_CFLAGS) \
	$(LDNS_CFLAGS) $(CRYPT_CFLAGS) $(ARCHIVE_CFLAGS) $(CURL_CFLAGS) $(ISAL_CFLAGS) $(SYSTEMD_CFLAGS)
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

# $(c_files.base) and the like: the files below a directory, so that a new file needs no line in a local.mk.
include sources.mk
$(srcdir)/sources.mk: always
	@$(srcdir)/dist/list-sources
.PHONY: always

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
tripod_LDADD = $(CLI_LIBS)

# So that any single target can be made from an empty build directory. The generator itself needs base.
$(patsubst %.c,%.$(OBJEXT),$(filter-out base/% proto/gen/%,$(filter %.c,$(SOURCES)))): | $(BUILT_SOURCES)

include dist/local.mk
include dist/monitoring/local.mk
include tests/local.mk
