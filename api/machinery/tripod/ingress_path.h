/* SPDX-License-Identifier: Apache-2.0 */
/* Paths of Ingresses with the annotations rewrite-target or use-regex. Pure. */
#ifndef API_MACHINERY_TRIPOD_INGRESS_PATH_H
#define API_MACHINERY_TRIPOD_INGRESS_PATH_H

#include "base/mem.h"

/* Returns why the proxy does not match this regular expression, in the arena or constant; NULL: it
 * does. */
const char *ingress_path_check(struct arena *a, struct bytes path);
/* Appends an accepted expression as a group without a number, in visible ASCII. "%20" stands for its
 * byte, since requests are decoded before they are matched. */
void ingress_path_write(struct buf *out, struct bytes path, bool any_case);
/* Appends text as a regular expression that matches only it, in visible ASCII. */
void ingress_regex_quote(struct buf *out, struct bytes text);

/* The following ones accept invalid expressions too. */

/* What every match begins with: "/api/v" of "/api/v[0-9]". A part of `path`. */
struct bytes ingress_path_literal(struct bytes path);
/* Whether it has a "|" outside of all groups. */
bool ingress_path_has_alternatives(struct bytes path);
/* Whether it is meant for all requests: "/", "/(.*)", "/()(.*)", "/?(.+)". */
bool ingress_path_is_catch_all(struct bytes path);
/* Whether the steps of a match may grow with the length of the request's path. */
bool ingress_path_backtracks(struct bytes path);

#endif
