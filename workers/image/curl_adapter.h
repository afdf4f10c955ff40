/* SPDX-License-Identifier: Apache-2.0 */
/* What libcurl tells only in its message. Pure. */
#ifndef WORKERS_IMAGE_CURL_ADAPTER_H
#define WORKERS_IMAGE_CURL_ADAPTER_H

#include "base/err.h"

/* For the message of a failed TLS handshake with a registry; NULL: it is not known. */
const struct cause *curl_handshake_cause(const char *message);
bool curl_reports_alert(const char *message); /* A TLS alert of the peer. */

#endif
