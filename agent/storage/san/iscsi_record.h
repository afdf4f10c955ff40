/* SPDX-License-Identifier: Apache-2.0 */
/* Records of open-iscsi's database, which are text files. Blocks; any thread. */
#ifndef AGENT_STORAGE_SAN_ISCSI_RECORD_H
#define AGENT_STORAGE_SAN_ISCSI_RECORD_H

#include "agent/storage/san/san_disk.h"
#include "agent/storage/san/scsi.h"

/* Changes the records that iscsiadm has made for the portal. NOT_FOUND: there is none. */
struct err *iscsi_records_authenticate(const struct scsi_roots *r,
				       const struct san_chap *chap) MUST_CHECK;

#endif
