/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sd-bus of libsystemd, loaded at its first use: an agent without graceful shutdown needs neither
 * the library nor the memory for it and its dependencies.
 */
#ifndef AGENT_NODE_SHUTDOWN_BUS_LIBRARY_H
#define AGENT_NODE_SHUTDOWN_BUS_LIBRARY_H

#include <systemd/sd-bus.h>

#include "base/os/library.h"

#define BUS_FUNCTIONS(X)                                                                           \
	X(sd_bus_open_system)                                                                      \
	X(sd_bus_close_unref)                                                                      \
	X(sd_bus_get_fd)                                                                           \
	X(sd_bus_get_events)                                                                       \
	X(sd_bus_process)                                                                          \
	X(sd_bus_call_method_asyncv)                                                               \
	X(sd_bus_match_signal_async)                                                               \
	X(sd_bus_slot_unref)                                                                       \
	X(sd_bus_message_ref)                                                                      \
	X(sd_bus_message_unref)                                                                    \
	X(sd_bus_message_get_error)                                                                \
	X(sd_bus_message_get_destination)                                                          \
	X(sd_bus_message_read)

struct bus_library {
	BUS_FUNCTIONS(LIBRARY_MEMBER)
};

/* Any thread. UNIMPLEMENTED with the reason if the library is not installed. It stays loaded. */
struct err *bus_library_load(const struct bus_library **ret) MUST_CHECK;

#endif
