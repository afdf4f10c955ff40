# master: the daemon of a master. Its control plane is also simulated (tests/sim/cluster.h).
noinst_LIBRARIES += master/libmaster.a
master_libmaster_a_SOURCES = $(c_files.master)
MASTER_LIBS = master/libmaster.a ctrl/libctrl.a sched/libsched.a $(DAEMON_LIBS)

# What the master's wiring does, over a store of one member.
check_PROGRAMS += tests/unit/master/check-master
tests_unit_master_check_master_SOURCES = $(c_files.tests.unit.master) tests/unit/store/etcd_single.c
tests_unit_master_check_master_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=s3_new,--wrap=s3_free,--wrap=s3_list,--wrap=s3_put
tests_unit_master_check_master_LDADD = tests/lib/libtest.a $(MASTER_LIBS)
