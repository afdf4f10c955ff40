# api/client: the API client and caches of controllers, scheduler and agent. Includes api/machinery, proto and base.
noinst_LIBRARIES += api/client/libclient.a
api_client_libclient_a_SOURCES = $(c_files.api.client)

check_PROGRAMS += tests/unit/api_client/check-client
tests_unit_api_client_check_client_SOURCES = $(c_files.tests.unit.api_client) $(fake_cluster)
tests_unit_api_client_check_client_LDADD = tests/lib/libtest.a api/client/libclient.a $(MACHINERY_LIBS)
