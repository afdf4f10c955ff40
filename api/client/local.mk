# api/client: the API client and caches of controllers, scheduler and agent. Includes api/machinery, proto and base.
noinst_LIBRARIES += api/client/libclient.a
api_client_libclient_a_SOURCES = \
	api/client/cache.c \
	api/client/cache.h \
	api/client/cache_index.c \
	api/client/cache_index.h \
	api/client/cache_row.c \
	api/client/cache_row.h \
	api/client/client.h \
	api/client/client_answer.c \
	api/client/client_event.c \
	api/client/clock.h \
	api/client/crashed_objects.c \
	api/client/crashed_objects.h \
	api/client/events.c \
	api/client/events.h \
	api/client/events_correlate.c \
	api/client/events_correlate.h \
	api/client/known.c \
	api/client/known.h \
	api/client/plan.c \
	api/client/plan.h \
	api/client/rest.h \
	api/client/rest_answer.c \
	api/client/rest_metrics.c \
	api/client/rest_request.c
$(api_client_libclient_a_OBJECTS): proto/out/k8s.stamp
# Libraries to link after api/client/libclient.a.
CLIENT_LIBS = api/machinery/libmachinery.a $(MACHINERY_LIBS)

check_PROGRAMS += tests/unit/api_client/check-client
tests_unit_api_client_check_client_SOURCES = \
	tests/lib/fake_client.c \
	tests/lib/fake_client.h \
	tests/lib/fake_clock.c \
	tests/lib/fake_clock.h \
	tests/unit/api_client/cache.c \
	tests/unit/api_client/causes.c \
	tests/unit/api_client/events.c \
	tests/unit/api_client/known.c \
	tests/unit/api_client/plan.c \
	tests/unit/api_client/rest.c
tests_unit_api_client_check_client_LDADD = tests/lib/libtest.a api/client/libclient.a $(CLIENT_LIBS)
$(tests_unit_api_client_check_client_OBJECTS): proto/out/k8s.stamp
