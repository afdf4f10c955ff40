# ctrl/gc: the garbage collector. Includes api/client, api/machinery, base and ctrl/core.

check_PROGRAMS += tests/unit/ctrl/check-gc
tests_unit_ctrl_check_gc_SOURCES = $(c_files.tests.unit.ctrl_gc) tests/unit/ctrl/world.c $(fake_cluster)
tests_unit_ctrl_check_gc_LDADD = tests/lib/libtest.a ctrl/libctrl.a api/client/libclient.a $(MACHINERY_LIBS)
