# cli: a file for each command.
noinst_LIBRARIES += cli/libcli.a
cli_libcli_a_SOURCES = $(c_files.cli)
# The table of commands names the functions of lab and workers, which use the client of the commands.
CLI_LIBS = $(START_GROUP) cli/libcli.a lab/liblab.a workers/libworkers.a $(END_GROUP) $(MASTER_LIBS)

check_PROGRAMS += tests/unit/cli/check-cli
tests_unit_cli_check_cli_SOURCES = $(c_files.tests.unit.cli) tests/unit/net/fixture.c tests/unit/net/grpc_service.c \
	tests/unit/net/http_fixture.c
tests_unit_cli_check_cli_LDADD = tests/lib/libtest.a $(CLI_LIBS)
