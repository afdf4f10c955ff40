/* SPDX-License-Identifier: Apache-2.0 */
/* step: these messages quote images and paths, so each pattern has words that no name can have. */
#include "agent/runtime/runtime_adapter.h"

#include "base/cause/match.h"

const struct cause *runtime_start_cause(const char *message)
{
	static const struct cause_pattern rows[] = {
		{ "*exec: \"*\": executable file not found in $PATH*", CAUSE(CommandMissing) },
		{ "*exec: \"*\": stat *: no such file or directory*", CAUSE(CommandMissing) },
		{ "*executable file `*` not found*", CAUSE(CommandMissing) },
		{ "*exec: \"*\": permission denied*", CAUSE(CommandNotExecutable) },
		{ "*open executable: Permission denied*", CAUSE(CommandNotExecutable) },
		{ "*the path `*` exists but it is not executable*", CAUSE(CommandNotExecutable) },
		{ "*(memory limit too low?)*", CAUSE(MemoryLimitTooLow) },
		{ "*OOM: the memory limit could be too low*", CAUSE(MemoryLimitTooLow) },
		{ "*failed to find runtime handler * from runtime list*",
		  CAUSE(RuntimeHandlerMissing) },
		{ "*no runtime for \"*\" is configured*", CAUSE(RuntimeHandlerMissing) },
		{ 0 },
	};

	return cause_match(rows, message);
}

const struct cause *runtime_pull_cause(const char *message)
{
	static const struct cause_pattern rows[] = {
		{ "*: no space left on device*", CAUSE(DiskFull) },
		{ "*no match for platform in manifest*", CAUSE(ImageWrongPlatform) },
		{ "*no image found in * for architecture *", CAUSE(ImageWrongPlatform) },
		{ "*proxyconnect tcp: *", CAUSE(RegistryProxyFailed) },
		{ "*server gave HTTP response to HTTPS client*", CAUSE(RegistryWithoutTLS) },
		{ "*x509: certificate *", CAUSE(RegistryUntrusted) },
		{ "*: no such host", CAUSE(RegistryUnresolved) },
		{ "*dial tcp: lookup *", CAUSE(RegistryUnresolved) },
		{ "*dial tcp *: connect: *", CAUSE(RegistryUnreachable) },
		{ "*dial tcp *: i/o timeout", CAUSE(RegistryUnreachable) },
		{ "*: toomanyrequests: You have reached *", CAUSE(RegistryRateLimited) },
		{ "*429 Too Many Requests*", CAUSE(RegistryRateLimited) },
		{ "*403 Forbidden", CAUSE(RegistryForbids) },
		{ "*401 Unauthorized", CAUSE(RegistryWantsLogin) },
		{ "*pull access denied*", CAUSE(RegistryWantsLogin) },
		{ "*requested access to the resource is denied*", CAUSE(RegistryWantsLogin) },
		{ "*failed to resolve *: not found", CAUSE(ImageNotFound) },
		{ "*: manifest unknown*", CAUSE(ImageNotFound) },
		{ 0 },
	};

	return cause_match(rows, message);
}

bool runtime_lacks_container(const char *message)
{
	return strstr(message, "No such container: ") != NULL;
}
