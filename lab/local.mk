# lab: test clusters on one machine.
noinst_LIBRARIES += lab/liblab.a
lab_liblab_a_SOURCES = $(c_files.lab)
