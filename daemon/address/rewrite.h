/* SPDX-License-Identifier: Apache-2.0 */
/* Changes addresses in the trees of configuration files (config_file.h), and writes them. */
#ifndef DAEMON_ADDRESS_REWRITE_H
#define DAEMON_ADDRESS_REWRITE_H

#include "api/machinery/value.h"
#include "base/address.h"

/*
 * Sets the address of a master, and adds its entry if there is none. Addresses must differ, so an
 * entry that had the address gets the previous one of this master, which is right after a swap. If
 * there is no previous one, that entry is dropped.
 */
void rewrite_master_entry(struct arena *a, struct value *config, const char *name,
			  const char *address);
/* Sets `virtualIP` to the addresses in the text, which are returned ("" = none), or removes it for "none". */
struct err *rewrite_virtual_ip(struct arena *a, struct value *config, const char *text,
			       char ret[2][MACHINE_ADDRESS_MAX]) MUST_CHECK;
/* Marks the existing entry of that name. */
void rewrite_witness_entry(struct arena *a, struct value *config, const char *name);
/* Sets `address` of an agent; `other` NULL = none. With `is_master` also its entry in `masters`. */
void rewrite_agent_address(struct arena *a, struct value *config, const char *address,
			   const char *other, bool is_master);

/* Would the daemon accept this content in the file? */
struct err *rewrite_check(const char *path, const struct value *config) MUST_CHECK;
/* Corrects the servers in the kubeconfig of a master whose file changes like this. */
struct err *rewrite_kubeconfig(struct arena *a, const struct value *before,
			       const struct value *after) MUST_CHECK;
/* Checks and replaces a master's file, and corrects the servers in its kubeconfig. */
struct err *rewrite_master_files(const char *path, const struct value *config) MUST_CHECK;
/* Checks and replaces `masters` in an agent's file. */
struct err *rewrite_agent_masters(const char *path, const struct value *masters) MUST_CHECK;

#endif
