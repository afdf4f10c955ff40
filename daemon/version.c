/* SPDX-License-Identifier: Apache-2.0 */
/* io: version and commit of the program. The only file that is compiled again for every commit. */
#include "daemon/version.h"

#include "base/metrics.h"
#include "daemon/commit.h"

const char tripod_version[] = PACKAGE_VERSION TRIPOD_COMMIT;

METRIC_WITH(build, .name = "kubernetes_build_info",
	    .help = "[ALPHA] A metric with a constant '1' value labeled by the version of "
		    "Kubernetes whose API this program has.",
	    .labels = "git_version=\"" KUBERNETES_VERSION "\"", .type = METRIC_GAUGE_TYPE,
	    .value = 1);
