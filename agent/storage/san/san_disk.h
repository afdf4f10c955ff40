/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Disks of a storage area network: iSCSI and Fibre Channel. What the API says about them, and the
 * commands of open-iscsi that make them appear on the node. Pure.
 */
#ifndef AGENT_STORAGE_SAN_SAN_DISK_H
#define AGENT_STORAGE_SAN_SAN_DISK_H

#include "api/machinery/value.h"

#define SAN_PORTALS_MAX 16 /* Further than the first. */

struct san_disk {
	const char *volume; /* Name of the PersistentVolume, or of the pod's volume. */
	/* In status.volumesInUse of the Node, which keeps the disk for it; "" = not there. */
	const char *attachment;
	bool is_fc;
	int64_t lun;
	/* iSCSI */
	const char **portals; /* "192.0.2.1:3260", "[2001:db8::1]:3260"; no duplicates. */
	size_t portal_count;
	const char *target;    /* IQN */
	const char *interface; /* Record of open-iscsi: "default" */
	const char *initiator; /* "" = the node's. */
	bool discovery_chap, session_chap;
	/* Fibre Channel: the targets' WWNs with the LUN, or WWIDs of the disk. */
	const char **wwns, **wwids;
	size_t wwn_count, wwid_count;
};

/* source: member iscsi or fc of a volume. Everything is in the arena. INVALID: names that cannot be
 * parts of a path or command. */
struct err *san_disk_read(struct arena *a, const char *volume, const struct value *source,
			  bool is_fc, struct san_disk *ret) MUST_CHECK;
bool san_disk_needs_secret(const struct san_disk *d);
bool san_disk_eq(const struct san_disk *a, const struct san_disk *b);

/* The record on the node, from which the disk is detached. */
void san_record_write(struct buf *out, const struct san_disk *d);
struct err *san_record_read(struct arena *a, struct bytes json, struct san_disk *ret) MUST_CHECK;

/* ---- commands ---- */

/* Authentication in a record of open-iscsi's database. It is written into the record's file, since
 * every user of the node can read the arguments of a program. */
struct san_chap {
	const char *directory; /* "send_targets", "nodes/<target>" */
	const char *portal;    /* In names of records: "192.0.2.1,3260" */
	const char *record;    /* "st_config", or the interface. */
	struct {
		const char *name, *value; /* Value "" = not set. */
	} settings[5];
};

struct san_command {
	const char *const *args;     /* NULL-terminated. */
	const struct san_chap *chap; /* If it is not NULL, this is written, and nothing runs. */
	const char *const *undo;     /* Runs if it fails. NULL = nothing. */
	const char *failure;         /* What failed, for people. NULL: its failure has no effect. */
};
#define SAN_COMMANDS_MAX 64
struct san_plan {
	struct san_command items[SAN_COMMANDS_MAX];
	size_t count;
};

/* The interface record with which the disk's sessions begin: its own if it names an initiator. */
const char *san_interface_name(struct arena *a, const struct san_disk *d);
/* Creates that record as a copy. shown: output of "iscsiadm -m iface -o show" for d->interface. */
void san_plan_interface(struct arena *a, const struct san_disk *d, struct bytes shown,
			struct san_plan *ret);
/* secret: member `data` of the Secret; may be NULL. INVALID: credentials that open-iscsi cannot keep. */
struct err *san_plan_login(struct arena *a, const struct san_disk *d, const char *portal,
			   const struct value *secret, struct san_plan *ret) MUST_CHECK;
/* Appends a record's text with this authentication instead of its own. */
void san_chap_write(struct buf *out, struct bytes record, const struct san_chap *chap);
/* has_session: for each portal. */
void san_plan_logout(struct arena *a, const struct san_disk *d, const bool *has_session,
		     struct san_plan *ret);

#endif
