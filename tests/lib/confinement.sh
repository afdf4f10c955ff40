# SPDX-License-Identifier: Apache-2.0
# Checks of user namespaces and sysctls, which run on this machine's kernel and on Debian's.
#
# The script provides k, on_node COMMANDS, restart_agent, and the variables image (busybox), agent_dir and shared (a new directory of the node).
# shellcheck disable=SC2154
allowed_sysctls='["net.ipv4.conf.all.src_valid_mark", "kernel.msg*"]'

pod() { # NAME [FIELDS OF THE SPEC, [FIELDS OF THE CONTAINER, [OF THE METADATA,]]]: prints a manifest
	cat <<-END
		---
		{apiVersion: v1, kind: Pod, metadata: {${4:-} name: $1}, spec: {${2:-} terminationGracePeriodSeconds: 1,
		 containers: [{${3:-} name: c, image: "$image", imagePullPolicy: Never, command: [sh, -c, 'echo started >/dev/stdout; exec sleep 100000']}]}}
	END
}
create() {
	k create --validate=false -f - >/dev/null
}
inside() { # POD COMMANDS
	k exec "$1" -- sh -ec "$2"
}
are_ready() {
	k wait --for condition=Ready --timeout 240s pod "$@" || { k get events --field-selector type=Warning; return 1; }
}
reports() { # POD PATTERN
	until_ok 60 status_has "$@"
}
status_has() {
	output_has "$2" k get pod "$1" -o 'jsonpath={.status}' || { pause 1; return 1; }
}
first_id() { # POD
	k exec "$1" -- awk '$1 == 0 && $3 == 65536 { print $2 }' /proc/self/uid_map
}

create_user_namespaces() {
	on_node "mkdir -m 700 $shared && mkdir $shared/below && mount -t tmpfs none $shared/below && echo below >$shared/below/file"
	{
		printf '%s\n' --- '{apiVersion: v1, kind: Secret, metadata: {name: key}, stringData: {key: first}}'
		pod root "hostUsers: false, securityContext: {sysctls: [{name: kernel.msgmax, value: '4711'},
			{name: net.ipv4.conf.all.src_valid_mark, value: '1'}, {name: net.ipv4.ping_group_range, value: '5 9'}]},
			volumes: [{name: host, hostPath: {path: $shared}}, {name: secret, secret: {secretName: key, defaultMode: 256}},
			{name: image, image: {reference: '$image', pullPolicy: Never}}]," \
			'volumeMounts: [{name: host, mountPath: /host}, {name: host, mountPath: /fixed, readOnly: true}, {name: secret, mountPath: /secret},
			{name: secret, mountPath: /key, subPath: key}, {name: image, mountPath: /image}],'
		pod user 'hostUsers: false, shareProcessNamespace: true, securityContext: {runAsUser: 1000, fsGroup: 2000},
			volumes: [{name: disk, emptyDir: {}}, {name: memory, emptyDir: {medium: Memory}}],' \
			'tty: true, securityContext: {procMount: Unmasked, readOnlyRootFilesystem: true, seccompProfile: {type: RuntimeDefault}},
			volumeMounts: [{name: disk, mountPath: /disk}, {name: memory, mountPath: /memory}],'
		pod mighty 'hostUsers: false,' 'securityContext: {privileged: true},'
		pod broken 'hostUsers: false, restartPolicy: Never,' 'workingDir: /bin/sh,'
		pod outside 'hostUsers: false, securityContext: {runAsUser: 65536},'
		pod unmappable 'hostUsers: false, restartPolicy: Never, volumes: [{name: v, hostPath: {path: /proc/version}}],' \
			'volumeMounts: [{name: v, mountPath: /v}],'
		pod forbidden "securityContext: {sysctls: [{name: net.core.somaxconn, value: '1'}]},"
	} | tr '\t' ' ' | create && are_ready root user mighty
}

check_user_namespaces() {
	local first other uid

	check userns.pods_start create_user_namespaces || return
	first=$(first_id root) other=$(first_id user) uid=$(k get pod root -o 'jsonpath={.metadata.uid}')
	check userns.ranges_differ test "$first" -ge 65536 -a "$other" -ge 65536 -a "$first" != "$other"
	# With runc, CRI-O's pipes belong to the node's root, so the pod cannot open /dev/stdout.
	[ "${BACK_END:-}" = crio ] || becomes userns.log started k logs root
	same userns.root_owns_its_files 0:0 inside root 'touch /new /bin/new /host/new /etc/hosts
		stat -c %u:%g / /new /bin/sh /host /secret /secret/key /secret/..data/ /key /etc/hosts /dev/termination-log | uniq'
	same userns.volume_keeps_plain_owners 0:0 on_node "stat -c %u:%g $shared/new"
	same userns.mount_below_a_volume below inside root 'cat /host/below/file'
	check userns.that_mount_stays_on_the_node on_node "umount $shared/below"
	refuses userns.read_only_volume Read-only inside root 'touch /fixed/other'
	same userns.fs_group 1000:2000 inside user 'touch /disk/f /memory/f
		stat -Lc %u:%g /disk/f /memory/f /var/run/secrets/kubernetes.io/serviceaccount/token | uniq'
	check userns.proc_is_masked output_has ' /proc/sys ' inside root 'cat /proc/mounts'
	check userns.proc_is_unmasked output_lacks ' /proc/' inside user 'cat /proc/mounts'
	check userns.privileged_in_its_own_namespaces inside mighty 'mount -t tmpfs none /tmp; hostname other; ip link set lo mtu 2000'
	check userns.error_of_the_runtime reports broken 'ot a directory'
	if [ -z "${BACK_END:-}" ]; then
		same userns.root_owns_image_volume_and_shm 0:0 inside root 'stat -c %u:%g /image/bin /dev/shm | uniq'
		same userns.shared_processes 65535 inside user "awk '/^Uid/ { print \$2 }' /proc/1/status"
		check userns.user_outside_the_range reports outside "65536 is outside the pod's user namespace"
		check userns.file_system_without_idmap reports unmappable 'lacks for the file system of /proc/version'
	else
		check userns.image_volume_is_readable inside root 'cmp /image/bin/busybox /bin/busybox'
		check userns.shared_processes inside user 'grep pause /proc/1/cmdline'
		check userns.user_outside_the_range until_ok 20 output_has 'pod/outside.* 65536 .*user namespace' k get events
		check userns.file_system_without_idmap reports unmappable 'IDMAP on /proc/version'
	fi
	same sysctls.allowed $'4711\n1\n5\t9' inside root 'cd /proc/sys; cat kernel/msgmax net/ipv4/conf/all/src_valid_mark net/ipv4/ping_group_range'
	check sysctls.others_are_forbidden reports forbidden SysctlForbidden

	restart_agent
	k patch secret key -p '{"stringData": {"key": "second"}}' >/dev/null
	check userns.is_adopted_and_gets_new_secrets until_ok 60 prints second inside root 'cat /new /secret/key'
	on_node "kill -KILL \$(cat $agent_dir/pods/$uid/containers/c/0/pidfile)"
	check userns.container_restarts reports root '"ready":true.*"restartCount":1'
	same userns.range_is_kept "$first" first_id root
	check userns.pods_are_deleted k delete pod root user mighty broken outside unmappable forbidden --timeout 240s
	check userns.nothing_is_left until_ok 20 on_node "test ! -e /run/tripod-userns/$uid -a ! -e $agent_dir/pods/$uid -a -e $shared/new"
}
