/* SPDX-License-Identifier: Apache-2.0 */
/* The volumes of a pod with virtual time and an in-memory cluster, for tests. Needs root. */
#ifndef TESTS_UNIT_AGENT_VOLUME_RUN_H
#define TESTS_UNIT_AGENT_VOLUME_RUN_H

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/utsname.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#include "agent/storage/disk/mount.h"
#include "agent/runtime/selinux/selinux_label.h"
#include "agent/storage/volume/volume.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/csi_attachment.h"
#include "base/os/file.h"
#include "net/loop/loop.h"
#include "tests/lib/fake_client.h"
#include "tests/lib/sample.h"
#include "tests/lib/test.h"
#include "tests/unit/agent/volume/san_node.h"

/* Answers token requests itself and passes everything else to the in-memory cluster. */
struct token_client {
	struct client client;
	struct fake_client *fake;
	struct run *run;
	struct client_call *token_call;
	int count;
	bool refuse;
};

struct run {
	struct world *w;
	struct loop *loop;
	struct fake_clock clock;
	struct fake_client fake;
	struct token_client tokens;
	struct pod_volumes *volumes;
	struct arena a;
	char *dir;
	int64_t memory_bytes; /* Of the pod. */
	struct scsi_roots disks;
	struct selinux_policy selinux;
	bool done, closed, grouped;
	const char *warning; /* The last one: "reason: message". */
	struct err *error;
	struct value pod;
	struct pod_volumes_request request;
};

/* Skips the test unless it runs as root. */
void start_test(struct run *r);
void finish_test(struct run *r);
void settle_ms(struct run *r, uint64_t ms);
void settle(struct run *r);
void set_pod(struct run *r, const char *volumes);
void request_volumes(struct run *r, bool set_up);
void set_up(struct run *r, const char *volumes);
const char *mounted(struct run *r, const char *mount, const char *sub_path, struct pod_mount *ret);
const char *text_of(struct run *r, const char *directory, const char *name);

#endif
