/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: tables of messages and their causes. A row has alternatives between '|', and applies if the
 * message contains one of them, in any case. A '*' stands for any text. The first such row counts, so
 * the specific ones come first.
 */
#include "health/explain.h"

#define WORDS_MAX 256

struct cause {
	const char *words, *text, *advice;
};

static const struct cause pull_causes[] = {
	{ "not present with pull policy", "the node lacks it, and imagePullPolicy is Never",
	  "import it on each node with 'tripod images import', or change the policy" },
	{ "invalid reference|couldn't parse image|cannot parse image|InvalidImageName",
	  "its name is invalid", "correct the name: lower case, no scheme, one tag" },
	{ "no space left", "the node's disk is full", "free some space there" },
	{ "no match for platform|no manifest for", "it is not built for the node's architecture",
	  "build it for that architecture, or select nodes by kubernetes.io/arch" },
	{ "registries* is not applied", "the node's file of registries is invalid, and not used",
	  "correct that file" },
	{ "schema 1", "it has an obsolete format", "push it again with a current tool" },
	{ "proxy", "the node's HTTP proxy fails or refuses",
	  "correct HTTPS_PROXY and NO_PROXY in the agent's environment" },
	{ "wrong version number|HTTP response to HTTPS|packet length too long|record layer failure",
	  "the registry speaks plain HTTP, and the node expects TLS",
	  "give it an endpoint with http:// in the setting 'registries'" },
	{ "certificate has expired|certificate is not yet valid",
	  "the registry's certificate is not valid at the node's time",
	  "renew that certificate, or correct the node's clock" },
	{ "subject name|certificate is valid for", "the registry's certificate is for another name",
	  "use that name, or issue the certificate again" },
	{ "certificate|x509", "the node does not trust the registry's certificate",
	  "add its CA to the setting 'registries'" },
	{ "toomanyrequests|too many requests|: 429|rate limit",
	  "the registry limits the rate of pulls",
	  "log in to it, or use a mirror; see the setting 'registries'" },
	{ "resolve host|no such host|resolving timed out", EXPLAIN_REGISTRY_UNKNOWN,
	  "check the name and the node's resolv.conf; nodes do not know the names of Services" },
	{ ": 451", "the registry does not serve the node's region",
	  "use a mirror; see the setting 'registries'" },
	{ ": 403", EXPLAIN_REGISTRY_FORBIDS,
	  "for a public image, use a mirror or another address; otherwise check the name and the "
	  "pod's imagePullSecrets" },
	{ "access denied|authorization|unauthorized|: 401|denied",
	  "the registry wants a valid login, or has no such repository",
	  "check the name, and give the pod imagePullSecrets for that registry" },
	{ ": not found|manifest unknown", "the registry has no such image or tag",
	  "correct the name or tag, or push the image" },
	{ "failed to connect|couldn't connect|connection refused|timed out|timeout|unreachable|no "
	  "route",
	  EXPLAIN_REGISTRY_SILENT,
	  "start the registry, and check firewalls, proxy and the mirrors of the setting "
	  "'registries'" },
	{ "unexpected status", "the registry or its mirror answers with an error",
	  "repair it, or correct the setting 'registries'" },
	{ 0 },
};

static const struct cause start_causes[] = {
	{ "find key*configmap|non-existent config key", "a key is missing in its ConfigMap",
	  "add the key, or correct its name in the pod" },
	{ "find key*secret|non-existent secret key", "a key is missing in its Secret",
	  "add the key, or correct its name in the pod" },
	{ "configmap \"*not found", "its ConfigMap does not exist",
	  "create it in the pod's namespace, or correct its name" },
	{ "secret \"*not found", "its Secret does not exist",
	  "create it in the pod's namespace, or correct its name" },
	{ "runAsNonRoot", "it must not run as root, and its image has no other numeric user",
	  "set runAsUser" },
	{ "exec format error", "its program is for another architecture, or a script lacks '#!'",
	  "use an image for the node's architecture" },
	{ "executable file not found|exec*no such file", "its command does not exist in the image",
	  "correct 'command', and check that no volume hides it" },
	{ "exec*permission denied", "its command is not executable",
	  "correct its mode in the image, or the volume's defaultMode" },
	{ "hostPath type check", "its hostPath is missing on the node, or is of another type",
	  "create it there, or select the node that has it" },
	{ "not a directory|is a directory", "a file is mounted on a directory, or the reverse",
	  "correct mountPath and subPath" },
	{ "not found in the list of registered CSI|csi*not registered",
	  "the CSI driver of its volume does not run on the node", "install or repair the driver" },
	{ "multi-attach", "its volume is attached to another node",
	  "end the pod that uses it there, or use the strategy Recreate" },
	{ "helper program|bad option|unknown filesystem|mount.nfs*not found",
	  "the node lacks the program or driver that mounts its volume",
	  "install it on each node, such as nfs-common or open-iscsi" },
	{ "no IP addresses available|failed to allocate",
	  "the node's range of pods has no free address",
	  "end pods there, or give nodes larger ranges" },
	{ "runtime handler|runtimeclass|no runtime for", "the node lacks the runtime of its class",
	  "install that runtime, or remove runtimeClassName" },
	{ "too many open files|inotify", "the node is out of open files or inotify instances",
	  "raise fs.inotify.max_user_instances or fs.file-max there" },
	{ "no space left", "a disk of the node is full", "free some space there" },
	{ "rootfs*read-only file system|mountpoint*read-only file system",
	  "a mount point cannot be created in a read-only volume",
	  "do not nest it in a ConfigMap or Secret; use a projected volume" },
	{ "read-only file system", "a disk of the node is read-only",
	  "look for disk errors in dmesg there, then repair and mount it again" },
	{ "seccomp|apparmor", "the node lacks its security profile",
	  "install the profile on each node" },
	{ "address already in use", "its port is taken on the node", "choose another hostPort" },
	{ "memory limit too low|OOM", "its memory limit is too small to start it",
	  "raise the limit, and check its unit: 'm' is a thousandth of a byte" },
	{ "poststart", "its postStart hook fails", "correct the hook" },
	{ "access denied by server", "the NFS server does not export the path to its node",
	  "add the node's address to the export" },
	{ "mount*resolve", "its node cannot resolve the name of the volume's server",
	  "use an address; nodes do not know the names of Services" },
	{ "mount*connection refused|mount*connection timed out|mount*no route to host",
	  "its node does not reach the server of a volume",
	  "start the server, and check its address and firewalls" },
	{ "mount|volume", "a volume cannot be mounted",
	  "check the volume's path or server, and the node's way to it" },
	{ "sandbox|cni", "its network or sandbox cannot be set up",
	  "run 'tripod check' on its node" },
	{ 0 },
};

static const struct cause program_causes[] = {
	{ "exec format error", "its program is for another architecture, or a script lacks '#!'",
	  "use an image for the node's architecture" },
	{ "forbidden*system:serviceaccount|403 forbidden",
	  "it is refused access, as by RBAC for its service account",
	  "bind a role with the rights that it needs to that account" },
	{ "serviceaccount/token*no such file", "it has no token of its service account",
	  "set automountServiceAccountToken to true" },
	{ "inotify*limit|limit*inotify|inotify*fail|fail*inotify|inotify*no space|too many open "
	  "files|fail*fsnotify|file watchers reached",
	  "it is out of inotify instances, watches or open files",
	  "raise fs.inotify.max_user_instances and max_user_watches on the node" },
	{ "max_map_count", "the node's vm.max_map_count is too low", "raise it with sysctl" },
	{ "invalid*tcp://|pars*tcp://|tcp://*invalid|tcp://*too many colons|tcp://*not "
	  "a|NumberFormat*tcp://|bad*tcp://",
	  EXPLAIN_URL_FOR_PORT, "set enableServiceLinks to false" },
	{ "\\r': command not found|^M: bad interpreter|\r: not found|\r': No such file",
	  "its script has the line ends of Windows", "convert it to LF" },
	/* The runtime has found the file itself, or it would not have started the container. */
	{ "exec /*: no such file|exec user process caused*no such file",
	  "the interpreter or C library of its program is missing, or its script has the line ends "
	  "of Windows",
	  "correct the line with '#!', convert the script to LF, or link the program statically" },
	{ "/dev/shm*no space|shared memory*no space|insufficient shared memory",
	  "its /dev/shm of 64 MiB is full", "mount an emptyDir with the medium Memory there" },
	{ "lost+found|directory*exists but is not empty",
	  "it wants an empty directory, and its volume has files such as lost+found",
	  "use a subdirectory of the volume, or subPath" },
	{ "stale file handle|stale NFS|transport endpoint is not connected",
	  "the mount of its volume has lost its server",
	  "repair the server, and create the pod again" },
	{ "database is locked|lock*temporarily unavailable|lock*another process|unable to "
	  "lock|lock file*already exists",
	  "another process has locked its data",
	  "run one replica with the strategy Recreate, or give each pod a volume" },
	{ "files are incompatible|incompatible*data directory",
	  "its data is of another version of the program",
	  "use the former image, and migrate the data" },
	{ "wrong ownership|has invalid permissions|permissions*too open",
	  "it refuses the owner or mode of its files",
	  "correct runAsUser, fsGroup or defaultMode" },
	{ "/dev/net/tun*no such|RTNETLINK*not permitted|iptables*permission denied|are you root",
	  "it lacks a capability or device for networking",
	  "add NET_ADMIN or NET_RAW, and mount /dev/net/tun if it needs that" },
	{ "docker.sock*no such|connect to the Docker daemon|containerd.sock*no such",
	  "it needs the socket of Docker or containerd, which the node does not run",
	  "use a tool that needs neither, or see the key 'runtime'" },
	{ "address family not supported", "it needs IPv6, which is switched off on its node",
	  "let it listen on 0.0.0.0" },
	{ "cannot assign requested address", "it binds an address that its pod does not have",
	  "let it listen on 0.0.0.0" },
	{ "HTTP response to HTTPS|wrong version number|HTTP request to an HTTPS|plain HTTP request "
	  "was sent",
	  "it and a server differ in whether they use TLS",
	  "correct the scheme or port of that URL" },
	{ "is a directory|EISDIR", EXPLAIN_DIRECTORY, "check mountPath and subPath" },
	{ "no space left|disk quota exceeded", EXPLAIN_FULL,
	  "free some space, or enlarge the volume" },
	{ "read-only file system", EXPLAIN_READ_ONLY,
	  "mount an emptyDir there, or unset readOnlyRootFilesystem" },
	{ "bind*permission denied", "it may not open its port",
	  "use a port above 1023, or add the capability NET_BIND_SERVICE" },
	{ "address already in use|address in use", "its port is taken",
	  "choose another port; containers of a pod, and pods with hostNetwork, share theirs" },
	{ "permission denied|operation not permitted", EXPLAIN_PERMISSION,
	  "check runAsUser, fsGroup, capabilities and the owner of the volume" },
	{ "can't fork|cannot fork|fork*temporarily unavailable|pthread_create failed",
	  "it may start no more processes", "raise 'podPidsLimit', or stop what leaks them" },
	{ "out of memory|OutOfMemoryError|cannot allocate memory", "it is out of memory",
	  "raise its limit, or the size of its heap" },
	{ "x509|certificate verify failed|certificate has expired",
	  "it does not accept the certificate of a server",
	  "renew that certificate, or give the pod its CA" },
	{ "no such host|bad address|could not resolve|can't resolve|name or service not known|"
	  "name resolution|ENOTFOUND|EAI_AGAIN|UnknownHost|NXDOMAIN|host not found|translate host "
	  "name",
	  EXPLAIN_UNRESOLVED, "check that name: a Service of another namespace is NAME.NAMESPACE" },
	{ "connection refused|ECONNREFUSED", EXPLAIN_SERVER_REFUSES,
	  "check that server, its Service and the port" },
	{ "timed out|i/o timeout|connect*deadline exceeded|Client.Timeout|connect "
	  "timeout|connection timeout|no route to host|unreachable|ETIMEDOUT",
	  EXPLAIN_SERVER_SILENT, "check that server, NetworkPolicies and firewalls" },
	{ "authentication failed|access denied|unauthorized", "a server refuses its login",
	  "correct its Secret" },
	{ "no matches for kind|could not find the requested resource",
	  "an API that it needs is not installed", "install its CustomResourceDefinitions" },
	{ "unknown flag|unrecognized option|flag provided but not defined|unknown option|invalid "
	  "option",
	  "its program does not know an argument",
	  "correct 'args': one argument in each item, for this version of the image" },
	{ "variable*not set|variable*is required|missing*environment variable|parameter not "
	  "set|unbound variable|password*is not specified",
	  "a variable that it needs is not set", "add it to 'env', or correct its name" },
	{ "no such file or directory|: not found", EXPLAIN_FILE_MISSING,
	  "check its command and that path; a directory or file that the image lacks needs a "
	  "volume" },
	{ "error loading config|error parsing config|failed to load config|failed to parse "
	  "config|invalid configuration",
	  "it refuses its configuration", "correct that file or its ConfigMap" },
	{ 0 },
};

static const struct cause probe_causes[] = {
	{ "connection refused", "nothing listens at the probe's port on the pod's address",
	  "correct the port, let the program listen on all addresses, or give it more time" },
	{ "statuscode: 404", "the probe's path does not exist", "correct the path" },
	{ "statuscode: 401|statuscode: 403", "the probe's path needs a login",
	  "probe a path without one" },
	{ "statuscode: 400|HTTP response to HTTPS|wrong version|malformed",
	  "the probe and the program differ in their protocol", "correct the probe's scheme" },
	{ "statuscode", "the program answers the probe with an error", "read its log" },
	{ "timeout|timed out|deadline exceeded", "the probe gets no answer in time",
	  "raise its timeoutSeconds, or the container's CPU limit" },
	{ "not found|no such file", "the probe's command or file is missing", "correct the probe" },
	{ 0 },
};

static const struct cause creation_causes[] = {
	{ "quota*must specify", "a ResourceQuota refuses its pods, which lack requests or limits",
	  "set them in the pod template, or add a LimitRange with defaults" },
	{ "quota", "a ResourceQuota refuses its pods", "raise the quota, or lower the requests" },
	{ "PodSecurity", "Pod Security refuses its pods",
	  "change the pod template, or the label pod-security.kubernetes.io/enforce of the "
	  "namespace" },
	{ "usage per|limit to request ratio", "a LimitRange refuses its pods",
	  "change their requests and limits, or the LimitRange" },
	{ "serviceaccount*not found|service account*not found",
	  "the service account of its pods does not exist", "create it, or correct its name" },
	{ "PriorityClass", "the PriorityClass of its pods does not exist or is not allowed",
	  "create it, or correct its name" },
	{ "RuntimeClass", "the RuntimeClass of its pods does not exist",
	  "create it, or correct its name" },
	{ "failed calling webhook", "a webhook for its pods cannot be called",
	  "repair or delete the webhook" },
	{ "admission webhook|AdmissionPolicy", "an admission policy or webhook refuses its pods",
	  "change the pod template, or the policy" },
	{ "is invalid", "its pods are invalid",
	  "correct the pod template, or the LimitRange or webhook that changes it" },
	{ 0 },
};

static const struct cause eviction_causes[] = {
	{ "emptyDir", "an emptyDir volume exceeds its sizeLimit",
	  "raise the limit, or write less" },
	{ "ephemeral*exceeds|exceeded*ephemeral",
	  "it writes more than its limit of ephemeral-storage",
	  "raise the limit, or write to a volume" },
	{ "ephemeral-storage|DiskPressure|inodes", "its node was short of disk space",
	  "free some space there, and limit what pods write" },
	{ "memory", "its node was short of memory", "give pods fitting requests and limits" },
	{ "sysctl", "its node does not allow a sysctl",
	  "remove it, or list it in 'allowedUnsafeSysctls'" },
	{ "enough resource|OutOf", "its node has no room for it",
	  "remove nodeName, so that the scheduler chooses, or lower its requests" },
	{ "affinity|ports", "it does not fit its node",
	  "remove nodeName, or correct its selectors" },
	{ 0 },
};

static const struct cause autoscaler_causes[] = {
	{ "missing request", "a container has no request for the resource",
	  "give each container of the pods that request" },
	{ "controlled by*HPAs|also controlled", "another autoscaler selects the same pods",
	  "delete one, or make the selectors of the workloads differ" },
	{ "custom metrics|external metrics|custom.metrics|external.metrics",
	  "no adapter serves its custom or external metric", "install or repair the adapter" },
	{ 0 },
};

static const struct cause webhook_causes[] = {
	{ "expired|not yet valid", "its certificate has expired or is not valid yet",
	  "renew the certificate and the caBundle" },
	{ "valid for|mismatch|not valid for", "its certificate is for another name",
	  "issue it for SERVICE.NAMESPACE.svc" },
	{ "certificate|x509", "its certificate does not fit the caBundle", "correct the caBundle" },
	{ "tls|ssl|handshake|wrong version", "the TLS handshake with it fails",
	  "let its server speak TLS at that port" },
	{ "refused", "nothing listens at its port", "start its server, or correct the port" },
	{ "timeout|timed out|deadline|not answered", "it does not answer in time",
	  "check its server, and NetworkPolicies and firewalls before it" },
	{ 0 },
};

static const struct cause daemon_causes[] = {
	{ "crashed: SIGBUS", "a file that it has mapped cannot be read",
	  "look for disk errors in dmesg" },
	{ "crashed: ", "it has crashed",
	  "start it again, and report this bug of Tripod with 'tripod support'" },
	{ "result 'oom-kill'", "it was killed for lack of memory",
	  "add memory, or raise MemoryMax of its unit" },
	{ "status=203/EXEC", "systemd cannot run its program",
	  "install the program again, and check SELinux and the mount option noexec" },
	{ "status=226/NAMESPACE", "systemd cannot set up the mounts of its unit",
	  "create the directories that the unit names; in a container, allow nesting" },
	{ "the controller memory", "the memory cgroup is switched off",
	  "add 'cgroup_enable=memory' to the kernel's command line (cmdline.txt on a Raspberry "
	  "Pi), and reboot; in a container, delegate that controller" },
	{ "has the controller|lacks the controller", "a cgroup controller is missing",
	  "remove 'cgroup_disable' from the kernel's command line; in a container, delegate that "
	  "controller" },
	{ "control group*read-only|/sys/*read-only",
	  "/sys or /proc/sys is read-only, as in a container",
	  "make that container privileged, or use a virtual machine" },
	{ "is not installed|--version fails", "a program that it needs is missing or broken",
	  "install it; 'tripod check' there names the package" },
	{ "has format*supports up to", "its data is of a newer release",
	  "install that release again" },
	{ "belongs to another user|writable by all users",
	  "its data directory has the wrong owner or mode", "correct that with chown or chmod" },
	{ "expired at*clock|clock*correct it first",
	  "its certificates are not valid at its machine's time",
	  "correct the clock; if that is right, 'tripod check' there names the remedy" },
	{ ".crt*no such file|.key*no such file|key values mismatch",
	  "a certificate or key is missing, or they do not match",
	  "restore the file; 'tripod check' there names it" },
	{ "too many open files", "it is out of open files or inotify instances",
	  "raise LimitNOFILE of its unit, or fs.inotify.max_user_instances" },
	{ "cannot allocate memory|out of memory", "it is out of memory",
	  "add memory, or raise the limits of its unit" },
	{ "cannot assign requested address|has no address|no interface has*address",
	  "its machine no longer has its address",
	  "give the machine that address again, or run 'tripod address update' there" },
	{ "address already in use", "another program has its port",
	  "stop that program; 'ss -ltnp' names it" },
	{ "no space left|disk quota exceeded", "its disk is full", "free some space there" },
	{ "read-only file system|input/output error", "its disk has failed or is read-only",
	  "look for disk errors in dmesg, then repair and mount it again" },
	{ "is a copy of*Raft id", "it has a duplicate Raft id, from another master's directory",
	  "start the other members: once they have a majority, it joins with a new id. If they "
	  "are lost, run 'tripod cluster recover' on an intact master, or without one here" },
	{ "damaged|corrupt|malformed|not a database", "its data is damaged",
	  "check its disk, and start the other masters; without others, try 'tripod cluster "
	  "recover' before 'tripod backup restore', which loses the writes since the backup" },
	{ "permission denied|operation not permitted", "it lacks a permission",
	  "check the owner and mode of its files, and SELinux or AppArmor" },
	{ 0 },
};

/* OpenSSL's words for a certificate that no trusted CA has signed, and the peer's alerts for one. */
#define UNKNOWN_ISSUER                                                                             \
	"issuer certificate|self-signed|self signed|signature failure|verify the first"
#define UNKNOWN_TO_PEER "unknown ca|decrypt error"

static const struct cause joining_causes[] = {
	{ "address mismatch|hostname mismatch",
	  "the masters' certificates lack the name or address in its file",
	  "add that with 'tripod names add' on a master, or correct 'masters' in its file" },
	{ UNKNOWN_ISSUER "|" UNKNOWN_TO_PEER,
	  "it and the server at that address have different CAs",
	  "correct 'masters' in its file; if it is of a former cluster, join it again" },
	{ "alert certificate expired", "its certificate has expired by the master's clock",
	  "run 'tripod certs readmit' on a master" },
	{ "has expired|not yet valid",
	  "the master's certificate is not valid at this machine's time",
	  "compare 'date' on both, and correct the clock" },
	{ "does not belong to node|identity of a node", "its certificate is for another name",
	  "restore 'name' in its file, or join it again" },
	{ "wrong version number|packet length too long|application protocol|does not accept agents",
	  "the server at that address is not the API of a master",
	  "correct the port in 'masters'; a load balancer must pass TCP through" },
	{ "webhook|AdmissionPolicy", "an admission policy or webhook refuses its Node",
	  "repair it, or exempt Nodes from it" },
	{ "not allowed to*label|is invalid",
	  "the API refuses the name, labels or taints of its Node",
	  "correct them in its file; set reserved labels with kubectl" },
	{ "resolve|name or service not known|name resolution",
	  "the name of its master cannot be resolved",
	  "correct 'masters' in its file, or the machine's resolv.conf" },
	{ "network is unreachable", "its machine has no route to the masters",
	  "add a route to them, or a default route" },
	{ "operation not permitted|permission denied", "its own machine forbids the connection",
	  "allow it in the firewall's output chain, or in SELinux" },
	{ "connection refused", EXPLAIN_MASTER_REFUSES,
	  "check the port of 'masters' in its file (6443), and firewalls that reject it" },
	{ "timed out|unreachable|no route to host", EXPLAIN_MASTER_SILENT,
	  "open its way to the masters (6443/TCP), and check 'masters' in its file" },
	{ 0 },
};

static const struct cause node_causes[] = {
	{ "cni*no configuration", "no network provider has installed its CNI configuration",
	  "install a provider or repair its pod there, or use the built-in network (the key "
	  "'cni')" },
	{ "haproxy*address already in use", "another program has a port of the Ingress",
	  "stop that program ('ss -ltnp' names it), or change 'ingressHTTP' and 'ingressHTTPS'" },
	{ "address already in use", "another program has one of its ports",
	  "stop that program; 'ss -ltunp' names it" },
	{ "is not installed", "a program is missing",
	  "install it; 'tripod check' there names the package" },
	{ "operation not supported|protocol not supported|unknown device type",
	  "its kernel lacks a module",
	  "install the kernel's extra modules, or reboot after an upgrade of the kernel; 'tripod "
	  "check' there names the feature" },
	{ 0 },
};

static const struct cause master_tls_causes[] = {
	{ "address mismatch|hostname mismatch",
	  "the master's certificate lacks the name or address at which it is asked",
	  "add that with 'tripod names add' on a master, or use the server of admin.conf" },
	{ UNKNOWN_ISSUER, "the master's certificate is from a CA that this machine does not know",
	  "if the kubeconfig is of another or a former cluster, copy admin.conf from a master "
	  "again; otherwise check what answers at that address" },
	{ UNKNOWN_TO_PEER, "the master does not know the CA of this machine's certificate",
	  "copy admin.conf from a master again; if other masters accept it, run 'tripod check' on "
	  "that one" },
	{ "alert certificate expired",
	  "this machine's certificate has expired by the master's clock",
	  "copy admin.conf from a master again; if it is new, correct the master's clock" },
	{ "has expired|not yet valid", "a certificate has expired or is not valid yet",
	  "compare 'date' on both; 'tripod check' on the master names the file and the remedy" },
	{ "bad certificate", "the master refuses this machine's certificate",
	  "copy admin.conf from a master again; if it is new, correct the master's clock" },
	{ 0 },
};

static const struct cause agent_tls_causes[] = {
	{ "address mismatch|hostname mismatch",
	  "the agent's certificate lacks the address of its Node",
	  "correct 'address' in its file, or run 'tripod address update' there; its log says why "
	  "it gets no new certificate" },
	{ UNKNOWN_ISSUER, "the agent's certificate is from a CA that the masters do not know",
	  "run 'tripod check' there; if it is of another or a former cluster, join it again" },
	{ UNKNOWN_TO_PEER, "the agent does not know the CA of the masters",
	  "compare its ca.crt with a master's; if it is of another or a former cluster, join it "
	  "again" },
	{ "alert certificate expired", "the master's certificate has expired by the agent's clock",
	  "compare 'date' on both, and correct the clock" },
	{ "has expired", "the agent's certificate has expired",
	  "'tripod check' there names the file and the remedy" },
	{ "not yet valid", "the agent's certificate is not valid yet by the master's clock",
	  "compare 'date' on the masters, and correct the clock" },
	{ "bad certificate",
	  "the agent refuses the master's certificate, as one that is not valid yet",
	  "check its clock; 'tripod check' there names the file and the remedy" },
	{ 0 },
};

/* `pattern` has no '|'. */
static bool matches_pattern(const char *message, char *pattern)
{
	for (const char *part; (part = strsep(&pattern, "*")) != NULL;) {
		message = strcasestr(message, part);
		if (message == NULL)
			return false;
		message += strlen(part);
	}
	return true;
}

static bool matches_row(const char *message, const struct cause *row)
{
	char words[WORDS_MAX], *rest = words;

	ASSERT(strlen(row->words) < sizeof(words));
	memcpy(words, row->words, strlen(row->words) + 1);
	for (char *pattern; (pattern = strsep(&rest, "|")) != NULL;)
		if (matches_pattern(message, pattern))
			return true;
	return false;
}

struct explanation explain_message(enum message_kind kind, const char *message)
{
	static const struct cause *const tables[] = {
		[MESSAGE_OF_PULL] = pull_causes,
		[MESSAGE_OF_START] = start_causes,
		[MESSAGE_OF_PROGRAM] = program_causes,
		[MESSAGE_OF_PROBE] = probe_causes,
		[MESSAGE_OF_CREATION] = creation_causes,
		[MESSAGE_OF_EVICTION] = eviction_causes,
		[MESSAGE_OF_AUTOSCALER] = autoscaler_causes,
		[MESSAGE_OF_WEBHOOK] = webhook_causes,
		[MESSAGE_OF_DAEMON] = daemon_causes,
		[MESSAGE_OF_JOINING] = joining_causes,
		[MESSAGE_OF_NODE] = node_causes,
		[MESSAGE_OF_MASTER_TLS] = master_tls_causes,
		[MESSAGE_OF_AGENT_TLS] = agent_tls_causes,
	};

	for (const struct cause *row = tables[kind]; row->words != NULL; row++)
		if (matches_row(message, row))
			return (struct explanation){ row->text, row->advice };
	return (struct explanation){ NULL, NULL };
}

bool explain_is(struct explanation why, const char *text)
{
	return why.text != NULL && strcmp(why.text, text) == 0;
}

/* ---- the log of a daemon ---- */

static bool begins_with(const char *line, const char *head)
{
	return bytes_has_prefix(BYTES_STR(line), BYTES_STR(head));
}

/* Of a record in logfmt or JSON; "" for other lines. Escapes stay. */
static struct bytes read_field(const char *line, const char *key)
{
	const bool is_json = line[0] == '{';
	scoped_free char *head = mem_printf(is_json ? "\"%s\":" : " %s=", key);
	const char *text = strstr(line, head);
	size_t len = 0;

	if (text == NULL || (!is_json && !begins_with(line, "ts=")))
		return BYTES_STR("");
	text += strlen(head);
	if (text[0] != '"')
		return BYTES(text, strcspn(text, " "));
	for (text++; text[len] != '\0' && text[len] != '"'; len++)
		if (text[len] == '\\' && text[len + 1] != '\0')
			len++;
	return BYTES(text, len);
}

static bool is_failure_of_unit(const char *line)
{
	return begins_with(line, "tripod-") && strstr(line, ".service: ") != NULL &&
	       explain_message(MESSAGE_OF_DAEMON, line).text != NULL;
}

/* Other threads may still log after a fatal error, so only the records of a new run clear it. */
const char *explain_find_last_words(struct arena *a, const char *log)
{
	char *rest = arena_strdup(a, log);
	const char *words = "";

	for (const char *line; (line = strsep(&rest, "\n")) != NULL;) {
		const struct bytes message = read_field(line, "msg");

		if (begins_with(line, "tripod master: ") || begins_with(line, "tripod agent: "))
			words = strchr(line, ':') + strlen(": ");
		else if (begins_with(line, "crashed: ") || is_failure_of_unit(line))
			words = line;
		else if (bytes_eq_str(message, "fatal error"))
			words = arena_text(a, read_field(line, "err"));
		else if (read_field(line, "awaits_repair").len > 0)
			words = arena_text(a, read_field(line, "awaits_repair"));
		else if (bytes_eq_str(message, "starting") || bytes_eq_str(message, "ready") ||
			 bytes_eq_str(message, "stopping"))
			words = "";
	}
	return words;
}

const char *explain_find_obstacle(struct arena *a, const char *log)
{
	const struct bytes none = BYTES_STR("");
	struct bytes of_session = none, of_node = none;
	char *rest = arena_strdup(a, log);

	for (const char *line; (line = strsep(&rest, "\n")) != NULL;) {
		const struct bytes message = read_field(line, "msg");

		if (bytes_eq_str(message, "no connection to a master"))
			of_session = read_field(line, "err");
		else if (bytes_eq_str(read_field(line, "what"), "create the Node"))
			of_node = read_field(line, "err");
		else if (bytes_eq_str(message, "starting") || bytes_eq_str(message, "connected"))
			of_session = of_node = none;
		else if (bytes_eq_str(message, "ready"))
			of_node = none;
	}
	return arena_text(a, of_session.len > 0 ? of_session : of_node);
}
