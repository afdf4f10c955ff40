# base: memory, containers, errors, files and logging. Depends on nothing else of this tree.
noinst_LIBRARIES += base/libbase.a
base_libbase_a_SOURCES = \
	base/address.c \
	base/address.h \
	base/architecture.h \
	base/arena.c \
	base/blob.c \
	base/buf.c \
	base/crc32c.c \
	base/crc32c.h \
	base/dir_scan.c \
	base/dir_scan.h \
	base/encoding.c \
	base/encoding.h \
	base/err.c \
	base/err.h \
	base/err.tbl \
	base/file.c \
	base/file.h \
	base/heap.c \
	base/heap.h \
	base/limits.h \
	base/limits.tbl \
	base/list.h \
	base/log.c \
	base/log.h \
	base/map.c \
	base/map.h \
	base/mem.c \
	base/mem.h \
	base/metrics.c \
	base/metrics.h \
	base/panic.c \
	base/parallel.c \
	base/parallel.h \
	base/processes.c \
	base/processes.h \
	base/program.c \
	base/program.h \
	base/progress.c \
	base/progress.h \
	base/rand.c \
	base/rand.h \
	base/sm.c \
	base/sm.h \
	base/uuid.c
