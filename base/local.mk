# base: memory, containers, errors, files and logging. Depends on nothing else of this tree.
noinst_LIBRARIES += base/libbase.a
base_libbase_a_SOURCES = $(c_files.base)
