# health: collects facts about a cluster, and judges them.
noinst_LIBRARIES += health/libhealth.a
health_libhealth_a_SOURCES = $(c_files.health)
