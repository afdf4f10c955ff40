/* SPDX-License-Identifier: Apache-2.0 */
/* An exchange as work that can be set aside (base/crash/work.h), before any handler knows its user. */
#ifndef NET_HTTP_HTTP_WORK_H
#define NET_HTTP_HTTP_WORK_H

#include "base/crash/work.h"
#include "net/http/http.h"

/* Declares `work`. `message` is a const struct bytes *, or NULL. */
#define HTTP_WORK(x, message) WORK(work, "an exchange", http_work_describe, x, message)
void http_work_describe(const struct work *w, struct work_name *ret);

/* INTERNAL, with a message for the client, if this work of any kind is set aside. */
struct err *http_check_work(const struct work *w) MUST_CHECK;

#endif
