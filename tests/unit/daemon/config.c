/* SPDX-License-Identifier: Apache-2.0 */
/* daemon/config/config.h: values of configuration files, and the messages for wrong ones. */
#include "daemon/config/config.h"

#include "base/os/file.h"
#include "daemon/config/config_file.h"
#include "daemon/config/earlier_settings.h"
#include "daemon/config/layers.h"
#include "api/machinery/codec/yaml.h"
#include "api/server/admission/setup.h"
#include "api/server/settings/rows.h"
#include "tests/lib/test.h"

#define MASTER                                                                                     \
	"\"cluster\":\"c\",\"name\":\"m\",\"dir\":\"/d\",\"pki\":\"/p\","                          \
	"\"masters\":[{\"name\":\"m\",\"address\":\"10.0.0.1\"}]"
#define AGENT                                                                                      \
	"\"name\":\"n\",\"dir\":\"/d\",\"pki\":\"/p\",\"address\":\"10.0.0.1\","                   \
	"\"masters\":[\"10.0.0.1:6443\"]"

/* Writes a file in the test's directory, which is the working directory. */
static const char *write_config(const char *text)
{
	CHECK_OK(file_replace("conf", BYTES_STR(text), 0600));
	return "conf";
}

static void check_errors(const char *text, const char *want)
{
	bool master;
	struct err *e = config_check(write_config(text), &master);

	CHECK(e != NULL);
	CHECK_STR(e->message, want);
	err_free(e);
}

TEST(config, all_errors_of_a_file_are_reported)
{
	CHECK(chdir(test_dir()) == 0);
	check_errors("{" MASTER ",\"apiPrt\":1,\"zzzzzzzz\":1,\"etcdPort\":0,\"logLevel\":\"all\"}",
		     "conf: unknown key 'apiPrt'; did you mean 'apiPort'?\n"
		     "conf: unknown key 'zzzzzzzz'\n"
		     "conf: etcdPort: must be a number from 1 to 65535\n"
		     "conf: logLevel: must be debug, info, warn or error");
	check_errors("{\"masters\":[{\"name\":\"m\",\"address\":\"10.0.0.1\"}],\"dir\":\"d\"}",
		     "conf: key 'name' is missing\nconf: key 'pki' is missing\n"
		     "conf: key 'cluster' is missing\nconf: dir: must be an absolute path");
	check_errors("{" AGENT ",\"maxPods\":0,\"kubeReserved\":{\"cpu\":\"x\"}}",
		     "conf: maxPods: must be a number from 1 to 10000\n"
		     "conf: kubeReserved: cpu: quantities must match the regular expression "
		     "'^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'");
	check_errors("[]", "conf: must be an object");
}

TEST(config, syntax_errors_name_line_and_cause)
{
	CHECK(chdir(test_dir()) == 0);
	check_errors("{\n  // the first master\n" MASTER "}",
		     "conf: line 2, column 3: JSON has no comments");
	check_errors("{\"name\": \"\xc3\xa4\", \"dir\": \xe2\x80\x9c/d\xe2\x80\x9d}",
		     "conf: line 1, column 22: typographic quotes: use straight ones (\")");
	check_errors("cluster: c\n name: m\n",
		     "conf: yaml: line 2: mapping values are not allowed in this context");
	check_errors("\xff\xfe{", "conf: line 1, column 1: the file is UTF-16: save it as UTF-8");
	check_errors("\n", "conf: the file is empty");
}

TEST(config, commands_read_what_daemons_read)
{
	const char *file;
	scoped_arena a = { 0 };
	struct value tree;
	struct config c;

	CHECK(chdir(test_dir()) == 0);
	file = write_config("\xef\xbb\xbf{" MASTER ",\r\n\"apiPort\":1,\"apiPort\":2,"
			    "\"podSecurity\":{\"warn\":\"baseline\"},\"podSecurity\":{},}");
	CHECK_OK(config_load(file, &c));
	CHECK_OK(config_file_read(&a, file, &tree));
	CHECK_INT(c.api_port, 2);
	CHECK(bytes_eq_str(value_bytes(value_get(&tree, "apiPort")), "2"));
	CHECK_STR(c.admission.warn, "baseline");
	CHECK(value_is(value_path(&tree, "podSecurity.warn"), "baseline"));
	config_deinit(&c);
}

TEST(config, mistakes_that_a_daemon_starts_with_are_found)
{
	struct config_findings found;
	struct config_agent c;
	const char *file;

	CHECK(chdir(test_dir()) == 0);
	file = write_config(
		"{" AGENT ",\"port\":1,\"labels\":{\"a\":\"1\",\"a\":\"2\"},\"port\":2,"
		"\"registries\":[{\"name\":\"r\",\"cafile\":\"/c\"}],\"hollowMetrics\":true,"
		"\"podLogs\":\"logs\",\"kubeletDir\":\"\",\"localPath\":\"\"}");
	CHECK_OK(config_agent_load(file, &c));
	CHECK_STR(c.kubelet_dir, "");
	CHECK_STR(c.local_path, "");
	found = config_file_review(file);
	CHECK_STR(found.lost->message,
		  "conf: a: is there twice\nconf: port: is there twice\n"
		  "conf: registries[0]: unknown key 'cafile'; did you mean 'caFile'?");
	CHECK_STR(found.doubtful->message,
		  "conf: hollowMetrics: has no effect without hollow\n"
		  "conf: podLogs: is relative to the daemon's working directory, not to this file");
	err_free(found.lost);
	err_free(found.doubtful);
	config_agent_deinit(&c);
}

TEST(config, clouds_and_proxies)
{
	struct config c;

	CHECK(chdir(test_dir()) == 0);
	check_errors("{" MASTER ",\"cloud\":{\"provider\":\"aws\"}}",
		     "conf: cloud: provider: must be static or linode");
	check_errors("{" MASTER ",\"cloud\":{\"provider\":\"static\",\"region\":\"x\"}}",
		     "conf: cloud: the provider static needs machines, and takes no other key");
	check_errors("{" MASTER ",\"cloud\":{\"provider\":\"linode\",\"region\":\"x\","
		     "\"tokenFile\":\"/t\",\"url\":\"http://x\"}}",
		     "conf: cloud: url: must begin with https://, since the token is sent there");
	check_errors("{" MASTER ",\"cloud\":{\"provider\":\"linode\",\"region\":\"x\"}}",
		     "conf: cloud: needs either tokenFile or tokenSecret");
	check_errors("{" MASTER ",\"cloud\":{\"provider\":\"linode\",\"region\":\"x\","
		     "\"tokenSecret\":\"token\"}}",
		     "conf: cloud: tokenSecret: must be NAMESPACE/NAME");
	check_errors("{" AGENT ",\"ingressProxyProtocol\":true,\"cloudProvider\":\"linode\"}",
		     "conf: cloudProvider: must be external\n"
		     "conf: ingressProxyProtocol: needs ingressProxies, the proxies that send this "
		     "header");
	check_errors("{" AGENT ",\"ingressAccessLog\":\"/dev/log len 1\"}",
		     "conf: ingressAccessLog: must be the path of a socket, \"/dev/log\", or the "
		     "address of a syslog server, \"10.0.0.5:514\"");
	CHECK_OK(config_load(write_config("{" MASTER ",\"cloud\":{\"provider\":\"static\","
					  "\"machines\":\"/m\"}}"),
			     &c));
	CHECK_STR(c.cloud.machines, "/m");
	config_deinit(&c);
}

TEST(config, wrong_names_and_addresses_are_refused)
{
	static const struct {
		const char *keys, *want;
	} table[] = {
		{ "{\"cluster\":\"a/b\",\"name\":\"m\",\"dir\":\"/d\",\"pki\":\"/p\","
		  "\"masters\":[{\"name\":\"m\",\"address\":\"10.0.0.1\"}]}",
		  "conf: cluster: must have at most 200 characters, and no slashes or control "
		  "characters" },
		{ "{\"cluster\":\"c\",\"name\":\"m\",\"dir\":\"/d\",\"pki\":\"/p\","
		  "\"masters\":[{\"name\":\"m\"}]}",
		  "conf: masters[0]: key 'address' is missing" },
		{ "{\"cluster\":\"c\",\"name\":\"m\\n\",\"dir\":\"/d\",\"pki\":\"/p\","
		  "\"masters\":[{\"name\":\"m\\n\",\"address\":\"10.0.0.1\"}]}",
		  "conf: masters[0]: name: must have at most 63 characters, and no slashes or "
		  "control characters" },
		{ "{\"cluster\":\"c\",\"name\":\"m\",\"dir\":\"/d\",\"pki\":\"/p\","
		  "\"masters\":[\"10.0.0.1:6443\"]}",
		  "conf: masters[0]: must be an object" },
		{ "{" MASTER ",\"interface\":\"eth/0\"}",
		  "conf: interface: must have at most 15 characters, and no slashes or control "
		  "characters" },
		{ "{\"name\":\"N\",\"dir\":\"/d\",\"pki\":\"/p\",\"address\":\"10.0.0.1\","
		  "\"masters\":[\"10.0.0.1:6443\"]}",
		  "conf: name: must consist of lower case letters, digits, '-' and '.'" },
		{ "{\"name\":\"n\",\"dir\":\"/d\",\"pki\":\"/p\",\"address\":\"10.0.0.1\","
		  "\"masters\":[\"10.0.0.1\"]}",
		  "conf: masters[0]: must be \"address:port\"" },
		{ "{" AGENT ",\"clusterDomain\":\"a b\"}",
		  "conf: clusterDomain: must be a domain such as \"cluster.local\"" },
		{ "{" AGENT ",\"labels\":{\"zone\":\"a b\"}}",
		  "conf: labels: zone: must be a valid name with a string as value (letters, "
		  "digits, '-', '_', '.')" },
	};

	CHECK(chdir(test_dir()) == 0);
	for (size_t i = 0; i < ARRAY_SIZE(table); i++)
		check_errors(table[i].keys, table[i].want);
}

TEST(config, ranges_of_the_cluster_must_fit_together)
{
	static const struct {
		const char *keys, *want;
	} table[] = {
		{ "\"serviceCIDR\":\"10.96.0.0/8\"",
		  "conf: serviceCIDR: '10.96.0.0/8' is an address, "
		  "not a range: bits after the prefix are set" },
		{ "\"serviceCIDR\":\"10.96.0.0\"",
		  "conf: serviceCIDR: must be a range such as \"10.96.0.0/16\", or one of each IP "
		  "family such as \"10.96.0.0/16,fd00:10:96::/112\", not '10.96.0.0'" },
		{ "\"serviceCIDR\":\"fd00::/108\",\"podCIDR\":\"fd01::/56\"",
		  "conf: masters[0]: address: must be an IPv6 address, because serviceCIDR begins "
		  "with fd00::/108" },
		{ "\"serviceCIDR\":\"10.96.0.0/16,10.97.0.0/16\"",
		  "conf: serviceCIDR: '10.96.0.0/16,10.97.0.0/16' has two ranges of the same IP "
		  "family" },
		{ "\"serviceCIDR\":\"10.96.0.0/16,fd00::/48\"",
		  "conf: serviceCIDR: the prefix length must be from 64 to 124, not 48" },
		{ "\"serviceCIDR\":\"10.96.0.0/16,fd00::/112\"",
		  "conf: podCIDR: needs an IPv6 range too, since serviceCIDR has fd00::/112" },
		{ "\"podCIDR\":\"10.244.0.0/16,fd00::/40\"",
		  "conf: nodeCIDRMaskSizeIPv6: must be from 40 to 56 for the podCIDR fd00::/40, "
		  "not "
		  "64" },
		{ "\"serviceCIDR\":\"10.96.0.0/16,fd00::/112\",\"podCIDR\":\"10.244.0.0/16,"
		  "fd00::/56\"",
		  "conf: podCIDR: fd00::/56 overlaps with the serviceCIDR fd00::/112" },
		{ "\"podCIDR\":\"10.96.0.0/15\"",
		  "conf: podCIDR: 10.96.0.0/15 overlaps with the serviceCIDR 10.96.0.0/16" },
		{ "\"nodeCIDRMaskSize\":12",
		  "conf: nodeCIDRMaskSize: must be from 16 to 28 for the "
		  "podCIDR 10.244.0.0/16, not 12" },
		{ "\"serviceNodePortRange\":\"9-8\"",
		  "conf: serviceNodePortRange: must be a range of "
		  "ports such as \"30000-32767\", not '9-8'" },
	};

	CHECK(chdir(test_dir()) == 0);
	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_free char *text = mem_printf("{" MASTER ",%s}", table[i].keys);

		check_errors(text, table[i].want);
	}
}

TEST(config, a_node_can_have_an_address_of_each_family)
{
	static const struct {
		const char *text, *address, *other; /* other NULL: none. */
		const char *error;                  /* NULL: valid. */
	} table[] = {
		{ "10.0.0.1", "10.0.0.1", NULL, NULL },
		{ "FD00::0001", "fd00::1", NULL, NULL },
		{ "10.0.0.1,fd00::1", "10.0.0.1", "fd00::1", NULL },
		{ "fd00::1,10.0.0.1", "fd00::1", "10.0.0.1", NULL },
		{ .text = "10.0.0.1,10.0.0.2",
		  .error = "conf: address: 10.0.0.1 and 10.0.0.2 are of the same IP family: one of "
			   "each "
			   "is possible, such as \"10.0.0.1,fd00::1\"" },
		{ .text = "10.0.0.1,", .error = "conf: address: must be an IP address, not ''" },
		{ .text = "fe80::1%eth0",
		  .error =
			  "conf: address: 'fe80::1%eth0' has a zone, which is valid on one machine "
			  "only: use an address that is not link-local" },
	};
	struct config_agent c;

	CHECK(chdir(test_dir()) == 0);
	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_free char *text =
			mem_printf("{\"name\":\"n\",\"dir\":\"/d\",\"pki\":\"/p\","
				   "\"masters\":[\"10.0.0.9:6443\"],\"address\":\"%s\"}",
				   table[i].text);

		if (table[i].error != NULL) {
			check_errors(text, table[i].error);
			continue;
		}
		CHECK_OK(config_agent_load(write_config(text), &c));
		CHECK_STR(c.address, table[i].address);
		CHECK((c.other_address == NULL) == (table[i].other == NULL));
		if (table[i].other != NULL)
			CHECK_STR(c.other_address, table[i].other);
		config_agent_deinit(&c);
	}
}

TEST(config, masters_have_addresses_of_the_first_family_of_services)
{
	static const struct {
		const char *address, *keys, *error; /* error NULL: valid. */
	} table[] = {
		{ "2001:DB8::1",
		  "\"serviceCIDR\":\"fd00:10:96::/112\",\"podCIDR\":\"fd00:10:244::/56\"", NULL },
		{ "2001:db8::1",
		  "\"serviceCIDR\":\"fd00:10:96::/112,10.96.0.0/16\",\"podCIDR\":\"fd00:10:244::/"
		  "56,10.244.0.0/16\",\"virtualIP\":\"2001:db8::a\"",
		  NULL },
		{ "2001:db8::1", "\"apiPort\":6443",
		  "conf: masters[0]: address: must be an IPv4 address, because serviceCIDR begins "
		  "with 10.96.0.0/16" },
		{ "2001:db8::1", "\"serviceCIDR\":\"fd00:10:96::/112\"",
		  "conf: podCIDR: needs an IPv6 range too, since serviceCIDR has "
		  "fd00:10:96::/112" },
		{ "[2001:db8::1]:6443", "\"apiPort\":6443",
		  "conf: masters[0]: address: must be an IP address without brackets and port, not "
		  "'[2001:db8::1]:6443'" },
		{ "10.0.0.1", "\"virtualIP\":\"300.1.1.1\"",
		  "conf: virtualIP: must be an IP address, not '300.1.1.1'" },
		{ "10.0.0.1", "\"virtualIP\":\"10.0.0.2,10.0.0.3\"",
		  "conf: virtualIP: 10.0.0.2 and 10.0.0.3 are of the same IP family: one of each "
		  "is "
		  "possible, such as \"10.0.0.1,fd00::1\"" },
	};
	struct config c;

	CHECK(chdir(test_dir()) == 0);
	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_free char *text = mem_printf(
			"{\"cluster\":\"c\",\"name\":\"m\",\"dir\":\"/d\",\"pki\":\"/p\","
			"\"masters\":[{\"name\":\"m\",\"address\":\"%s\"}],%s}",
			table[i].address, table[i].keys);

		if (table[i].error != NULL) {
			check_errors(text, table[i].error);
			continue;
		}
		CHECK_OK(config_load(write_config(text), &c));
		CHECK_STR(c.self->address, "2001:db8::1");
		config_deinit(&c);
	}
}

TEST(config, settings_of_a_master_are_read)
{
	struct config c;

	CHECK(chdir(test_dir()) == 0);
	CHECK_OK(config_load(
		write_config("{" MASTER
			     ",\"serviceCIDR\":\"10.50.0.0/20\",\"podCIDR\":\"10.60.0.0/14\","
			     "\"nodeCIDRMaskSize\":26,\"serviceNodePortRange\":\"4000-5000\","
			     "\"clusterDomain\":\"k8s.example\",\"podSecurity\":{\"enforce\":"
			     "\"baseline\",\"exemptNamespaces\":[\"kube-system\"]},"
			     "\"disableAdmissionPlugins\":[\"DefaultTolerationSeconds\"]}"),
		&c));
	CHECK_STR(c.network.services.items[0].text, "10.50.0.0/20");
	CHECK_INT(c.network.pods.items[0].net.bits, 14);
	CHECK_INT(c.network.node_bits, 26);
	CHECK_INT(c.network.node_port_max, 5000);
	CHECK_STR(c.network.domain, "k8s.example");
	CHECK_STR(c.admission.enforce, "baseline");
	CHECK_STR(c.admission.exempt[0], "kube-system");
	CHECK_INT(c.admission.not_ready_toleration_s, 300);
	CHECK(c.admission.disabled == admission_plugin_bit("DefaultTolerationSeconds"));
	config_deinit(&c);
}

TEST(config, settings_of_an_agent_are_read)
{
	struct config_agent c;

	CHECK(chdir(test_dir()) == 0);
	CHECK_OK(config_agent_load(
		write_config("{" AGENT ",\"serviceCIDR\":\"10.50.0.0/20\",\"podPidsLimit\":100,"
			     "\"kubeReserved\":{\"cpu\":\"500m\",\"memory\":\"1Gi\"},"
			     "\"systemReserved\":{\"cpu\":\"1\"},\"registerWithTaints\":[{\"key\":"
			     "\"a/b\",\"effect\":\"NoSchedule\"}]}"),
		&c));
	CHECK_STR(c.cluster_dns, "10.50.0.10");
	CHECK_INT(c.reserved_cpu_milli, 1500);
	CHECK_INT(c.reserved_memory_bytes, 1 << 30);
	CHECK_INT(c.pod_pids_limit, 100);
	CHECK_STR(c.taints[0].effect, "NoSchedule");
	config_agent_deinit(&c);
	CHECK_OK(config_agent_load(write_config("{" AGENT ",\"clusterDNS\":\"\"}"), &c));
	CHECK_STR(c.cluster_dns, "");
	config_agent_deinit(&c);
}

#define STATIC_CPUS "\"cpuManagerPolicy\":\"static\",\"reservedSystemCPUs\":\"0,4\","
#define OPTIONS(x)  "\"cpuManagerPolicyOptions\":{" x "}"

TEST(config, the_cpu_policy_is_checked)
{
	static const char *const rows[][2] = {
		{ "\"cpuManagerPolicy\":\"Static\"", "must be none or static" },
		{ "\"cpuManagerPolicy\":\"static\"", "static needs reservedSystemCPUs" },
		{ OPTIONS("\"full-pcpus-only\":true"), "needs the cpuManagerPolicy static" },
		{ STATIC_CPUS OPTIONS("\"align-by-socket\":true"), "unknown option" },
		{ STATIC_CPUS OPTIONS("\"full-pcpus-only\":2"), "must be true or false" },
		{ "\"cdiSpecDirs\":[\"cdi\"]", "must be an absolute path" },
		{ "\"runtimeHandlers\":{\"../a\":\"runc\"}", "is not a DNS label" },
		{ "\"runtimeHandlers\":{\"a\":\"bin/runc\"}", "the absolute path of a program" },
		{ "\"runtime\":\"unix:///s\",\"runtimeHandlers\":{\"a\":\"runc\"}",
		  "its own configuration" },
		{ "\"runtime\":\"unix:///s\",\"deviceOwnershipFromSecurityContext\":true",
		  "its own configuration" },
	};
	struct config_agent c;

	CHECK(chdir(test_dir()) == 0);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_free char *text = mem_printf("{" AGENT ",%s}", rows[i][0]);
		scoped_err struct err *e = config_agent_load(write_config(text), &c);

		CHECK(e != NULL && strstr(e->message, rows[i][1]) != NULL);
	}
	CHECK_OK(config_agent_load(
		write_config("{" AGENT "," STATIC_CPUS OPTIONS("\"full-pcpus-only\":\"true\"") "}"),
		&c));
	CHECK_INT(c.reserved_cpu_milli, 2000);
	CHECK(c.devices.cpus.options[CPU_FULL_CORES]);
	config_agent_deinit(&c);
}

TEST(config, fencing_needs_a_watchdog_unless_it_is_told_otherwise)
{
	struct config_agent c;

	CHECK(chdir(test_dir()) == 0);
	CHECK_OK(config_agent_load(write_config("{" AGENT "}"), &c));
	CHECK_STR(c.fencing_watchdog, "/dev/watchdog");
	CHECK_INT(c.fencing_lease_ms, 10000);
	config_agent_deinit(&c);
	check_errors("{" AGENT ",\"fencingWatchdog\":\"None\"}",
		     "conf: fencingWatchdog: must be the absolute path of a device, or \"none\"");
	check_errors("{" AGENT ",\"fencingLeaseMs\":10}",
		     "conf: fencingLeaseMs: must be a duration from 5s to 10m");
}

TEST(config, time_for_the_shutdown_of_a_node_is_read)
{
	struct config_agent c;

	CHECK(chdir(test_dir()) == 0);
	CHECK_OK(config_agent_load(write_config("{" AGENT ",\"shutdownGracePeriod\":\"1m30s\","
						"\"shutdownGracePeriodCriticalPods\":\"10s\"}"),
				   &c));
	CHECK_INT(c.shutdown.groups[0].grace_s, 80);
	CHECK_INT(c.shutdown.groups[1].grace_s, 10);
	config_agent_deinit(&c);
	CHECK_OK(config_agent_load(write_config("{" AGENT "}"), &c));
	CHECK_INT(c.shutdown.count, 0);
	config_agent_deinit(&c);
	check_errors("{" AGENT ",\"shutdownGracePeriod\":\"soon\"}",
		     "conf: shutdownGracePeriod: must be a duration from 0s to 24h");
	check_errors("{" AGENT ",\"shutdownGracePeriodCriticalPods\":\"10s\"}",
		     "conf: shutdownGracePeriodCriticalPods: is a part of shutdownGracePeriod and "
		     "cannot be longer");
	check_errors("{" AGENT ",\"shutdownGracePeriodByPodPriority\":[{\"priority\":1,"
		     "\"shutdownGracePeriodSeconds\":5},{\"priority\":1,"
		     "\"shutdownGracePeriodSeconds\":6},{\"priority\":2}]}",
		     "conf: shutdownGracePeriodByPodPriority[1]: priority 1 has two entries\n"
		     "conf: shutdownGracePeriodByPodPriority[2]: key 'shutdownGracePeriodSeconds' "
		     "is missing");
}

TEST(config, parts_of_the_api_are_turned_off_by_known_names)
{
	struct config c;

	CHECK(chdir(test_dir()) == 0);
	CHECK_OK(
		config_load(write_config("{" MASTER ",\"runtimeConfig\":{\"autoscaling/v1\":false},"
					 "\"featureGates\":{\"EnvFiles\":false}}"),
			    &c));
	CHECK_INT(value_count(value_get(&c.values, "runtimeConfig")), 1);
	CHECK(!value_path(&c.values, "featureGates.EnvFiles")->boolean);
	config_deinit(&c);
	check_errors("{" MASTER
		     ",\"runtimeConfig\":{\"batch/v9\":true},\"featureGates\":{\"EnvFile\":"
		     "true,\"EnvFiles\":1}}",
		     "conf: runtimeConfig: batch/v9: there is no API version 'batch/v9'; kubectl "
		     "api-versions "
		     "lists them\n"
		     "conf: featureGates: EnvFile: unknown feature gate; did you mean 'EnvFiles'?\n"
		     "conf: featureGates: EnvFiles: must be true or false");
}

#define WITH_MASTERS(list)                                                                         \
	"{\"cluster\":\"c\",\"name\":\"w\",\"dir\":\"/d\",\"pki\":\"/p\",\"masters\":[" list "]"
#define MEMBER(name, host, witness)                                                                \
	"{\"name\":\"" name "\",\"address\":\"fd00::" #host "\",\"witness\":" #witness "}"
#define TWO_AND_A_WITNESS                                                                          \
	WITH_MASTERS(MEMBER("a", 1, false) "," MEMBER("b", 2, false) "," MEMBER("w", 3, true))

TEST(config, a_witness_has_only_the_keys_that_it_uses)
{
	struct config c;

	CHECK(chdir(test_dir()) == 0);
	CHECK_OK(config_load(write_config(TWO_AND_A_WITNESS ",\"electionMs\":500}"), &c));
	CHECK(c.self->witness && !c.masters[0].witness);
	config_deinit(&c);
	CHECK_ERR(config_load_master("conf", &c), ERR_CONFLICT);
	check_errors(TWO_AND_A_WITNESS ",\"virtualIP\":\"fd00::9\",\"apiPort\":1}",
		     "conf: virtualIP: a witness has no such setting\n"
		     "conf: apiPort: a witness has no such setting");
	check_errors(WITH_MASTERS(MEMBER("w", 3, true)) "}",
		     "conf: masters: must name a master besides the witness");
	check_errors(WITH_MASTERS(MEMBER("a", 1, false) "," MEMBER("b", 2, true) "," MEMBER(
			     "w", 3, true)) "}",
		     "conf: masters: at most one can be a witness");
}

#define MASTER_YAML                                                                                \
	"cluster: c\nname: m\ndir: /d\npki: /p\nmasters:\n- {name: m, address: 10.0.0.1}\n"

static struct value *parse_yaml(struct arena *a, const char *text)
{
	struct value *v = ARENA_NEW(a, struct value);

	CHECK_OK(yaml_parse(a, BYTES_STR(text), v));
	return v;
}

TEST(config, former_names_and_units_mean_the_same)
{
	scoped_arena a = { 0 };
	const struct value *former =
		parse_yaml(&a, "{historyMs: -1, timelineMs: 5400000, timelineBytes: 2000000, "
			       "nodeGraceMs: 1500, eventTTLMs: 60000, electionMs: 1000}");
	struct value keys = value_copy(&a, former);

	CHECK_OK(config_settings_check(&a, &keys));
	CHECK(value_equal(
		&a, &keys,
		parse_yaml(&a, "{revisionRetention: forever, historyRetention: 90m, historyBytes: "
			       "2000000, nodeGrace: 1500ms, eventTTL: 1m, electionMs: 1s}")));
	CHECK(chdir(test_dir()) == 0);
	check_errors(MASTER_YAML "nodeGrace: 5000\nhistoryRetention: forever\nmaxPods: 1\n",
		     "conf: nodeGrace: must be a duration from 1s to 1h\n"
		     "conf: historyRetention: must be a duration such as 30s\n"
		     "conf: unknown key 'maxPods'; only agents have it");
}

/* Otherwise a file that spells out a default would differ from one that leaves it out. */
TEST(config, defaults_of_the_cluster_are_valid_and_canonical)
{
	scoped_arena a = { 0 };
	struct value defaults = value_object(), checked;

	for (EACH_CONFIG_KEY(k)) {
		CHECK(k->help != NULL && (k->scope == SCOPE_FIXED) == (k->reason != NULL));
		if (k->scope >= SCOPE_FIXED && config_key_default(k).type != VALUE_NULL)
			value_set(&a, &defaults, k->name, config_key_default(k));
	}
	checked = value_copy(&a, &defaults);
	CHECK_OK(config_settings_check(&a, &checked));
	CHECK(value_equal(&a, &checked, &defaults));
}

/* The API server cannot use the table of keys, which belongs to a higher layer. */
TEST(config, the_section_audit_has_the_ranges_of_the_keys)
{
	scoped_arena a = { 0 };
	size_t count = 0;

	for (EACH_CONFIG_KEY(k)) {
		if (k->type != KEY_NUMBER || strncmp(k->name, "audit", 5) != 0)
			continue;
		for (int i = 0; i < 4; i++, count++) {
			const int64_t numbers[] = { k->min, k->max, k->min - 1, k->max + 1 };
			struct value *section = parse_yaml(
				&a, "{auditLogPath: a.log, auditPolicyFile: {apiVersion: "
				    "audit.k8s.io/v1, kind: Policy, rules: [{level: None}]}}");
			scoped_err struct err *e = NULL;

			value_set(&a, section, k->name, value_int(numbers[i]));
			e = setting_check_audit(NULL, section);
			CHECK((e == NULL) == (i < 2));
		}
	}
	CHECK_INT(count, 20);
}

TEST(config, a_setting_precedes_the_file_which_precedes_defaults)
{
	scoped_arena a = { 0 };
	const struct value *file = parse_yaml(
		&a, "{" AGENT ", maxPods: 2, podPidsLimit: 2, shutdownGracePeriodByPodPriority: "
		    "[{priority: 0, shutdownGracePeriodSeconds: 1}]}");
	const struct value *layers = parse_yaml(
		&a, "{defaults: {maxPods: 1, podPidsLimit: 1, appArmorDefault: true}, settings: "
		    "{ofLaterRelease: 1, shutdownGracePeriod: 5s, maxPods: 3, "
		    "ingressProxyProtocol: true, ingressProxies: [10.0.0.2], ingressHTTP: 80}}");
	struct value problems = value_object(),
		     all = config_layers_merge(&a, file, layers, &problems);
	struct config_agent c;

	CHECK_OK(config_agent_parse(NULL, &all, &c));
	CHECK(c.max_pods == 3 && c.pod_pids_limit == 2 && c.confine.apparmor_default);
	CHECK_INT(problems.len, 2);
	CHECK(value_get(&problems, "ofLaterRelease") &&
	      value_get(&problems, "shutdownGracePeriod"));
	CHECK_STR(config_list_pending(&a, file, &all), "ingressProxies, ingressProxyProtocol");
	config_agent_deinit(&c);
}

TEST(config, a_retired_switch_is_on_unless_it_was_turned_off)
{
	static const struct {
		const char *layers;
		bool want;
	} table[] = {
		{ "{}", true },
		{ "{defaults: {dnsCacheSeconds: 30}}", true },
		{ "{settings: {dnsNodeNames: true}}", true },
		{ "{settings: {dnsNodeNames: false}}", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct value problems = value_object(),
			     all = config_layers_merge(&a, parse_yaml(&a, "{" AGENT "}"),
						       parse_yaml(&a, table[i].layers), &problems);
		struct config_agent c;

		CHECK_OK(config_agent_parse(NULL, &all, &c));
		CHECK_INT(c.dns_node_names, table[i].want);
		config_agent_deinit(&c);
	}
}

TEST(config, only_live_keys_change_in_a_running_daemon)
{
	scoped_arena a = { 0 };
	const struct value *running =
		parse_yaml(&a, "{maxPods: 2, podPidsLimit: 2, ingressHTTP: 81}");
	const struct value *wanted =
		parse_yaml(&a, "{maxPods: 3, containerLogMaxFiles: 2, ingressHTTPS: 444}");
	const struct value applied = config_apply_scope(&a, running, wanted, SCOPE_LIVE);

	CHECK(value_equal(
		&a, &applied,
		parse_yaml(&a, "{maxPods: 3, containerLogMaxFiles: 2, ingressHTTP: 81}")));
	CHECK_INT(value_integer(value_get(running, "maxPods")), 2);
}

/* Starts an agent with these settings of the cluster. */
static void start_agent(struct arena *a, const char *settings, struct config_agent *ret)
{
	const char *file = arena_printf(
		a, "{name: a, dir: '%s', pki: /p, address: 10.0.0.1, masters: ['10.0.0.1:1']}",
		test_dir());
	const char *layers = arena_printf(a, "{settings: {%s}}", settings);

	CHECK(chdir(test_dir()) == 0);
	CHECK_OK(config_file_write("agent.json", parse_yaml(a, file)));
	CHECK_OK(config_file_write(CONFIG_LAYERS_FILE, parse_yaml(a, layers)));
	config_agent_deinit(ret);
	CHECK_OK(config_agent_load("agent.json", ret));
	earlier_settings_apply("agent.json", ret);
}

TEST(config, earlier_settings_apply_once_on_request_and_leave_live_keys_alone)
{
	static const char changed[] = "ingressHTTP: 82, ingressHTTPS: 444, containerLogMaxFiles: 9";
	struct config_agent c = { 0 };
	scoped_arena a = { 0 };

	start_agent(&a, "ingressHTTP: 81, containerLogMaxFiles: 2", &c);
	earlier_settings_save(&c);
	start_agent(&a, changed, &c);
	CHECK_INT(c.ingress_http, 82);
	CHECK_OK(earlier_settings_request("agent.json"));
	CHECK_OK(earlier_settings_request("agent.json"));
	earlier_settings_save(&c);
	start_agent(&a, changed, &c);
	CHECK(c.ingress_http == 81 && c.ingress_https == 443 && c.log_files_max == 9);
	CHECK_ERR(earlier_settings_request("agent.json"), ERR_NOT_FOUND);
	start_agent(&a, changed, &c);
	CHECK_INT(c.ingress_http, 82);
	earlier_settings_save(&c);
	earlier_settings_forget(c.dir);
	CHECK_ERR(earlier_settings_request("agent.json"), ERR_NOT_FOUND);
	config_agent_deinit(&c);
}

TEST(config, damaged_earlier_settings_are_refused_and_prevent_no_start)
{
	static const char *const texts[] = { "", "[1]", "{", "{\"ingressHTTP\":-1}" };
	struct config_agent c = { 0 };
	scoped_arena a = { 0 };

	start_agent(&a, "", &c);
	for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
		scoped_err struct err *e = NULL;

		CHECK_OK(file_replace("settings-earlier.json", BYTES_STR(texts[i]), 0600));
		e = earlier_settings_request("agent.json");
		CHECK(e != NULL && e->code != ERR_NOT_FOUND);
		CHECK_OK(file_replace("settings-revert.json", BYTES_STR(texts[i]), 0600));
		start_agent(&a, "ingressHTTP: 82", &c);
		CHECK_INT(c.ingress_http, 82);
	}
	config_agent_deinit(&c);
}

TEST(config, keys_for_logs_and_images_have_the_rules_of_kubelet)
{
	static const char *const rows[][2] = {
		{ "{containerLogMaxSize: 50Mi, containerLogMaxFiles: 2}", "" },
		{ "{containerLogMaxFiles: 1}", "containerLogMaxFiles: must be a number from 2" },
		{ "{containerLogMonitorInterval: 2s}", "must be a duration from 3s" },
		{ "{imageGCHighThresholdPercent: 55, imageGCLowThresholdPercent: 50}", "" },
		{ "{imageGCHighThresholdPercent: 80}",
		  "80 must be less than imageGCHighThresholdPercent, 80" },
		{ "{imageGCHighThresholdPercent: 101}", "must be a number from 1 to 100" },
		{ "{imageMaximumGCAge: 168h}", "" },
		{ "{imageMaximumGCAge: 2m}", "longer than imageMinimumGCAge" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_err struct err *e = config_settings_check(&a, parse_yaml(&a, rows[i][0]));

		CHECK_INT(e != NULL, rows[i][1][0] != '\0');
		CHECK(e == NULL || strstr(e->message, rows[i][1]) != NULL);
	}
}

TEST(config, a_rewritten_yaml_file_keeps_its_comments)
{
	static const char *const rows[][3] = {
		{ "# top\nb: 'x' # stays\nlist:\n  - 1 # one\n\n# of c\nc: 1\ngone: 1 # why",
		  "{b: x, list: [2], c: 1, new: 1}",
		  "# top\nb: 'x' # stays\nlist:\n- 2\n# one\n\n# of c\nc: 1\n# why\nnew: 1" },
		{ "a: &x 1 # anchor\nb: *x\n", "{a: 2, b: 1}", "# anchor\na: 2\nb: 1" },
	};
	scoped_arena a = { 0 };
	struct value tree;

	CHECK(chdir(test_dir()) == 0);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		CHECK_OK(file_replace("m.yaml", BYTES_STR(rows[i][0]), 0600));
		CHECK_OK(config_file_write("m.json", parse_yaml(&a, rows[i][1])));
		CHECK_STR(file_read_text(&a, "m.yaml", 1000), rows[i][2]);
		CHECK_OK(config_file_read(&a, "m.json", &tree));
		CHECK(access("m.json", F_OK) != 0 &&
		      value_equal(&a, &tree, parse_yaml(&a, rows[i][1])));
	}
}
