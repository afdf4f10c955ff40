/* SPDX-License-Identifier: Apache-2.0 */
/* step: the words of libcurl's TLS libraries. Names of hosts have no spaces, so they match none. */
#include "workers/image/curl_adapter.h"

#include "base/cause/match.h"

const struct cause *curl_handshake_cause(const char *message)
{
	static const struct cause_pattern rows[] = {
		{ "*wrong version number*", CAUSE(RegistryWithoutTLS) },
		{ "*packet length too long*", CAUSE(RegistryWithoutTLS) },
		{ "*unexpected TLS packet*", CAUSE(RegistryWithoutTLS) },
		{ 0 },
	};

	return cause_match(rows, message);
}

bool curl_reports_alert(const char *message)
{
	return strstr(message, " alert ") != NULL;
}
