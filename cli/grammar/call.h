/* SPDX-License-Identifier: Apache-2.0 */
/* What a command gets: its command line, already checked against its row of commands.tbl. */
#ifndef CLI_GRAMMAR_CALL_H
#define CLI_GRAMMAR_CALL_H

#include "base/mem.h"

struct call {
	struct arena *a; /* Lasts until the command returns. Owns all texts. */
	const struct command *command;
	char **arguments;            /* As many as the row allows, then NULL. */
	const char *line;            /* All words as one text, to recognize a repeated command. */
	int status;                  /* The exit status, unless the command returns an error. */
	struct option_value *values; /* One for each option of the command. */
};

/* An error is printed, and gives the exit status 2 for BAD_REQUEST, otherwise 1. */
typedef struct err *command_run(struct call *call);

/*
 * An option by its name. If it is not given and has no preset, or belongs to another command, the
 * result is NULL, false or 0. The values of a LIST are each followed by a comma. A MOMENT has the
 * form that masters of every version accept.
 */
const char *call_text(const struct call *call, const char *name);
bool call_has(const struct call *call, const char *name);
bool call_is_given(const struct call *call, const char *name); /* Not just by its preset. */
/* A DURATION in milliseconds (-1: forever), a MOMENT in Unix milliseconds (0: a revision). */
int64_t call_number(const struct call *call, const char *name);
int64_t call_seconds(const struct call *call, const char *name); /* Of a DURATION. */
bool call_wants_json(const struct call *call);
const char *call_verb(const struct call *call); /* The last word of the command's name. */

/* Runs another command, whose words end with NULL and have no MOMENT. */
struct err *call_run(char **argv) MUST_CHECK;

command_run run_init, run_join, run_leave, run_reset, run_address_update, run_check, run_upgrade;
command_run run_upgrade_cluster, run_upgrade_verb;
command_run run_status, run_get, run_history, run_undo, run_forget, run_erase, run_images;
command_run run_token_create, run_token_list, run_token_revoke, run_user_create, run_user_list,
	run_dashboard_login;
command_run run_credentials_list, run_credentials_revoke;
command_run run_user_delete, run_stolen_user, run_stolen_machine;
command_run run_doctor, run_support;
command_run run_certs, run_certs_init, run_certs_issue_node, run_certs_issue_witness, run_names;
command_run run_certs_readmit;
command_run run_backup, run_backup_save, run_backup_restore, run_recover, run_import, run_export;
command_run run_release;
command_run run_lab_up, run_lab_down, run_lab_fault, run_lab_drill, run_dev, run_encryption;
command_run run_reboot, run_reboot_verb, run_alerts;
command_run run_machines_list, run_machines_remove, run_machines_allow, run_machines_restart;
command_run run_master, run_agent, run_completion, run_help, run_version;
command_run run_volumes_kept, run_volumes_purge, run_volumes_salvage, run_volumes_repair,
	run_volumes_list, run_volumes_backup, run_volumes_backups, run_volumes_restore,
	run_volumes_move, run_volumes_cancel;

command_run run_settings, run_config_check, run_config_schema, run_config_reference;

#endif
