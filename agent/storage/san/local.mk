# agent/storage/san: disks of a storage area network.
noinst_LIBRARIES += agent/storage/san/libsan.a
agent_storage_san_libsan_a_SOURCES = \
	agent/storage/san/iscsi_record.c \
	agent/storage/san/iscsi_record.h \
	agent/storage/san/san.c \
	agent/storage/san/san.h \
	agent/storage/san/san_detach.c \
	agent/storage/san/san_disk.c \
	agent/storage/san/san_disk.h \
	agent/storage/san/scsi.c \
	agent/storage/san/scsi.h
