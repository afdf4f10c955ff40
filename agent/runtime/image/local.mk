# agent/runtime/image: images of containers, from archives and registries.

check_PROGRAMS += tests/unit/agent/check-image
tests_unit_agent_check_image_SOURCES = $(c_files.tests.unit.agent.image) $(fake_cluster)
tests_unit_agent_check_image_LDADD = tests/lib/libtest.a $(DAEMON_LIBS)

# ---- fuzzing: see tests/fuzz/fuzz_image.c ----
tests_fuzz_fuzz_image_SOURCES = $(fuzz_sources) tests/fuzz/fuzz_image.c
tests_fuzz_fuzz_image_LDADD = $(DAEMON_LIBS)
