# agent/storage/disk: mounts, devices and file removal, shared by the modules of the agent.
noinst_LIBRARIES += agent/storage/disk/libdisk.a
agent_storage_disk_libdisk_a_SOURCES = agent/storage/disk/device.c agent/storage/disk/device.h agent/storage/disk/inside.c agent/storage/disk/inside.h agent/storage/disk/mount.c agent/storage/disk/mount.h agent/storage/disk/quota.c agent/storage/disk/quota.h agent/storage/disk/remove.c agent/storage/disk/remove.h \
	agent/storage/disk/mount_adapter.c \
	agent/storage/disk/mount_adapter.h \
	agent/storage/disk/mount_gate.h agent/storage/disk/usage.c agent/storage/disk/usage.h
