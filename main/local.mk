# main: the program tripod, which knows the entry of every process.
bin_PROGRAMS += tripod
tripod_SOURCES = main/main.c
tripod_CPPFLAGS = $(cli_libcli_a_CPPFLAGS)
tripod_LDADD = $(CLI_LIBS)
$(tripod_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
