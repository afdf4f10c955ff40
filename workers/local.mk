# workers: processes that do one job and exit.
noinst_LIBRARIES += workers/libworkers.a
workers_libworkers_a_SOURCES = $(c_files.workers)

check_PROGRAMS += tests/unit/volume_task/check-moment
tests_unit_volume_task_check_moment_SOURCES = $(c_files.tests.unit.volume_task)
tests_unit_volume_task_check_moment_LDADD = tests/lib/libtest.a $(CLI_LIBS)
