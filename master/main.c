/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: what a master does as root, before it changes its user and runs (master.c). */
#include "master/main.h"

#include "daemon/address/follow.h"
#include "daemon/client/readmission.h"
#include "daemon/host.h"
#include "daemon/order_launch.h"
#include "master/master.h"
#include "master/privileges/drop.h"

static struct err *start_master(struct daemon_options options)
{
	order_launch_init("master", options.config);
	TRY(privileges_resume(&options));
	TRY(follow_master_address(options.config, 0));
	host_notify_status("waiting for a majority of the masters; see 'tripod check'");
	TRY(privileges_drop(&options));
	TRY(readmission_wait_as_witness(options.config));
	return master_run(&options);
}

struct err *master_main(struct daemon_options options)
{
	return daemon_log_end(start_master(options));
}
