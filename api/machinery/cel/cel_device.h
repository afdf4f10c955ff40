/* SPDX-License-Identifier: Apache-2.0 */
/* Selectors of DeviceClasses and ResourceClaims: expressions over the variable `device`. */
#ifndef API_MACHINERY_CEL_CEL_DEVICE_H
#define API_MACHINERY_CEL_CEL_DEVICE_H

#include "api/machinery/cel/cel.h"

/* Like cel_compile. These expressions may also use cel.bind(). */
struct err *cel_device_compile(struct arena *a, struct bytes source,
			       struct cel_program **ret) MUST_CHECK;
/* The variable for a device of a ResourceSlice, in the arena of the run. Borrows the arguments. */
struct cel_value cel_device_value(struct cel_run *run, struct bytes driver,
				  const struct value *device);
/* Evaluates a selector to a bool or an error. */
struct cel_value cel_device_match(const struct cel_program *p, struct cel_run *run,
				  const struct cel_value *device);

#endif
