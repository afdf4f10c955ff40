/* SPDX-License-Identifier: Apache-2.0 */
/* The file systems of a node, and what it tells others about them. Pure. */
#ifndef API_MACHINERY_SPACE_DISKS_H
#define API_MACHINERY_SPACE_DISKS_H

#include "api/machinery/space/account.h"
#include "api/machinery/value.h"
#include "base/os/disk_space.h"

struct space_disk {
	const char *path; /* The directory of its first use; NULL: a volume group, or unknown. */
	uint64_t device;
	struct space_account accounts[SPACE_UNITS];
	const char *directories[SPACE_USES]; /* NULL: that use has no files here. */
};
/* Each file system has the index of its first use. The other items are zero. */
struct space_disks {
	struct space_disk items[SPACE_USES];
	enum space_use index[SPACE_USES];
};
const struct space_disk *space_disk_of(const struct space_disks *all, enum space_use use);
struct space_account space_account_of(const struct disk_space *disk, enum space_unit unit);
/* For `tripod doctor`: a list with the path, the uses and the levels of each file system. */
struct value space_describe(struct arena *a, const struct space_disks *all);

/* A directory in which a worker process may allocate. */
struct space_place {
	const char *path; /* "" = none. */
	uint64_t threshold_bytes;
};
struct space_place space_place_of(const struct space_disks *all, enum space_use use);

struct space_volume {
	char *name; /* Of the PersistentVolume, or of a repository of backups. */
	uint64_t amounts[SPACE_UNITS];
};
/* What local-path or the replicated volumes contribute. Borrowed until the end of the turn. */
struct space_storage {
	const char *path; /* NULL: the volumes are not files. */
	uint64_t device;  /* With `disk`, an earlier measurement that is good enough; 0 = none. */
	struct disk_space disk;
	struct space_volume *kept; /* Without those that cannot be erased. */
	size_t kept_count;
	uint64_t wanted_bytes;   /* As in the account. */
	uint64_t promised_bytes; /* Free for the file system, but a part of these volumes. */
	bool is_erasing, lacks_ports;
};

/* ---- the annotations with which a node asks for the room of kept volumes or of backups ---- */

#define SPACE_REQUEST_VOLUMES 64

struct space_request {
	struct space_need need;
	const struct value
		*volumes; /* What the largest ones take, by name; NULL: any one will do. */
	uint64_t others;  /* What the rest takes. */
};
/* The request for any one volume, and the only one that agents of earlier releases make. */
#define SPACE_REQUEST_ANY "true"
/* The data of each item is its name. Sorts the items. */
const char *space_request_format(struct arena *a, struct space_need need,
				 struct space_item *volumes, size_t count);
/* A text that is not understood asks for nothing. */
struct space_request space_request_parse(struct arena *a, struct bytes text);
uint64_t space_request_amount(const struct space_request *r, const char *volume);

#endif
