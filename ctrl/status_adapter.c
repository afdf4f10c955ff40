/* SPDX-License-Identifier: Apache-2.0 */
/* step: see status_adapter.h. */
#include "ctrl/status_adapter.h"

#include "api/machinery/tripod/helm_chart.h"

bool status_blames_recycler(const struct value *status)
{
	return bytes_has_prefix(value_get_bytes(status, "message"),
				BYTES_STR(RECYCLER_FAILED_PREFIX));
}

bool snapshot_error_is_foreign(const struct value *error)
{
	return error != NULL && !bytes_has_prefix(value_get_bytes(error, "message"),
						  BYTES_STR(SNAPSHOT_ERROR_PREFIX));
}

bool status_tells_of_reinstall(const struct value *terminated)
{
	return value_is(value_get(terminated, "message"), HELM_REINSTALLED);
}
