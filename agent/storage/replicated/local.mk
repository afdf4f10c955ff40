# agent/storage/replicated: volumes with copies on several nodes.

check_PROGRAMS += tests/unit/replicated/check-replicated
tests_unit_replicated_check_replicated_SOURCES = $(c_files.tests.unit.replicated)
tests_unit_replicated_check_replicated_LDADD = tests/lib/libtest.a ctrl/libctrl.a $(DAEMON_LIBS)
