/* SPDX-License-Identifier: Apache-2.0 */
/* Prometheus' protobuf format, the only one that has native histograms. Pure. */
#ifndef BASE_METRICS_PROTOBUF_H
#define BASE_METRICS_PROTOBUF_H

#include "base/mem.h"

#define METRICS_PROTOBUF_TYPE                                                                      \
	"application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; "               \
	"encoding=delimited"

/* Whether a client with this Accept header prefers it to text. */
bool metrics_prefers_protobuf(struct bytes accept);
/*
 * Converts text of this program in place. Each family begins with metric_write_head(), each
 * histogram with native_buckets_write(), and samples have no timestamps.
 */
void metrics_to_protobuf(struct buf *text);

#endif
