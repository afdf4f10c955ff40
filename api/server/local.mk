# api/server: the REST API.
noinst_LIBRARIES += api/server/libserver.a
api_server_libserver_a_SOURCES = $(c_files.api.server)
nodist_api_server_libserver_a_SOURCES = api/server/out/bootstrap_data.c ui/files.c
SERVER_LIBS = api/server/libserver.a $(MACHINERY_LIBS) $(STORE_LIBS)

check_PROGRAMS += tests/unit/api_server/check-api-strategy
tests_unit_api_server_check_api_strategy_SOURCES = $(c_files.tests.unit.api_server.strategy)
tests_unit_api_server_check_api_strategy_LDADD = tests/lib/libtest.a $(SERVER_LIBS)

check_PROGRAMS += tests/unit/api_server/check-api-admission
tests_unit_api_server_check_api_admission_SOURCES = $(c_files.tests.unit.api_server.admission)
tests_unit_api_server_check_api_admission_LDADD = tests/lib/libtest.a $(SERVER_LIBS)

check_PROGRAMS += tests/unit/api_server/check-api-list
tests_unit_api_server_check_api_list_SOURCES = $(c_files.tests.unit.api_server.list)
tests_unit_api_server_check_api_list_LDADD = tests/lib/libtest.a $(SERVER_LIBS)

# Bootstrap objects of a new cluster, one JSON object on each line, in the order of their creation.
bootstrap_files = \
	api/server/bootstrap/namespaces.jsonl \
	api/server/bootstrap/priorityclasses.jsonl \
	api/server/bootstrap/clusterroles.jsonl \
	api/server/bootstrap/clusterrolebindings.jsonl \
	api/server/bootstrap/roles.jsonl \
	api/server/bootstrap/rolebindings.jsonl \
	api/server/bootstrap/prioritylevelconfigurations.jsonl \
	api/server/bootstrap/flowschemas.jsonl \
	api/server/bootstrap/apiservices.jsonl \
	api/server/bootstrap/services.jsonl
EXTRA_DIST += $(bootstrap_files)
BUILT_SOURCES += api/server/out/bootstrap_data.h
CLEANFILES += api/server/out/bootstrap_data.c api/server/out/bootstrap_data.h
api/server/out/bootstrap_data.h: $(bootstrap_files)
	@$(MKDIR_P) api/server/out
	$(AM_V_GEN)printf '#include <stdint.h>\nextern const uint8_t bootstrap_data[];\n#define BOOTSTRAP_DATA_LEN %d\n' \
		`(cd $(top_srcdir) && cat $(bootstrap_files)) | wc -c` > $@
api/server/out/bootstrap_data.c: api/server/out/bootstrap_data.h
	$(AM_V_GEN){ printf '#include "api/server/out/bootstrap_data.h"\nconst uint8_t bootstrap_data[] = {\n'; \
		(cd $(top_srcdir) && cat $(bootstrap_files)) | od -An -v -tu1 | sed 's/ *\([0-9][0-9]*\)/\1,/g'; printf '};\n'; } > $@

check_PROGRAMS += tests/unit/api_server/check-api-auth
tests_unit_api_server_check_api_auth_SOURCES = $(c_files.tests.unit.api_server.auth)
tests_unit_api_server_check_api_auth_LDFLAGS = $(AM_LDFLAGS) $(with_stubs) \
	-Wl,--wrap=conn_peer,--wrap=conn_peer_id,--wrap=fetcher_submit,--wrap=system_monotonic_ms
tests_unit_api_server_check_api_auth_LDADD = tests/lib/libtest.a $(SERVER_LIBS)
