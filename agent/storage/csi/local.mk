# agent/storage/csi: drivers of the Container Storage Interface.

EXTRA_PROGRAMS += tests/e2e/csidriver
tests_e2e_csidriver_SOURCES = tests/e2e/check/csidriver.c
tests_e2e_csidriver_LDADD = $(DAEMON_LIBS)
