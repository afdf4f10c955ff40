# api/machinery: types, encodings, patches and schemas of API objects. Pure; includes proto and base.
noinst_LIBRARIES += api/machinery/libmachinery.a
api_machinery_libmachinery_a_SOURCES = $(c_files.api.machinery)
MACHINERY_LIBS = api/machinery/libmachinery.a proto/libk8s.a base/libbase.a $(YYJSON_LIBS) $(YAML_LIBS) $(PCRE2_LIBS) \
	$(OPENSSL_LIBS) $(ZLIB_LIBS) -lm
# GCC 12 moves arguments of two words (struct bytes, type, value) through the stack into a vector register, and that load stalls.
api/machinery/%.$(OBJEXT): private AM_CFLAGS += -fno-tree-slp-vectorize

check_PROGRAMS += tests/unit/api_machinery/check-api-machinery
tests_unit_api_machinery_check_api_machinery_SOURCES = $(c_files.tests.unit.api_machinery)
tests_unit_api_machinery_check_api_machinery_LDADD = tests/lib/libtest.a $(MACHINERY_LIBS)

# Server-side apply and the ownership of fields.
check_PROGRAMS += tests/unit/api_machinery/check-managed-fields
tests_unit_api_machinery_check_managed_fields_SOURCES = $(c_files.tests.unit.managed_fields) tests/unit/api_machinery/sample.c
tests_unit_api_machinery_check_managed_fields_LDADD = tests/lib/libtest.a $(MACHINERY_LIBS)
