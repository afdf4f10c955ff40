/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: `tripod master` runs the daemon of a master. */
#include "daemon/address/follow.h"
#include "daemon/host.h"
#include "daemon/order_launch.h"
#include "master/master.h"
#include "master/privileges/drop.h"
#include "cli/grammar/call.h"
#include "daemon/client/readmission.h"

struct err *run_master(struct call *call)
{
	struct daemon_options options = { .config = call_text(call, "config"),
					  .debug = call_has(call, "debug"),
					  .restart = call_has(call, "restart") };

	order_launch_init("master", options.config);
	TRY(privileges_resume(&options));
	TRY(follow_master_address(options.config, 0));
	host_notify_status("waiting for a majority of the masters; see 'tripod check'");
	TRY(privileges_drop(&options));
	TRY(readmission_wait_as_witness(options.config));
	return master_run(&options);
}
