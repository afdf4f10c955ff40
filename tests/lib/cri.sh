# SPDX-License-Identifier: Apache-2.0
# A CRI runtime of the test, with socket and state in $DIR/cri. Part of cluster.sh, where BACK_END
# (containerd, crio or docker) makes it the runtime of agent-1.
CRI_DIR=$DIR/cri
CRI_NET=() # The command that enters the network of its node.
CRI_KIND=${BACK_END:-containerd}
CRI_KEYS=".runtime = \"unix://$CRI_DIR/sock\" | .cniConf = \"$CRI_DIR/cni\""
CRI_PAUSE=registry.k8s.io/pause:3.10
CRI_REGISTRY=127.0.0.1:5999

# cri_isolate ARGUMENT...: starts the script again below tests/lib/isolate, since runtimes change the
# firewall, /run and /var/lib. The agent has to share their mounts and processes.
cri_isolate() {
	local -A needs=([containerd]="containerd ctr" [crio]="crio pinns" [docker]="cri-dockerd dockerd docker")
	local program

	[ -z "${ISOLATED:-}" ] || return 0
	rmdir "$DIR"
	for program in ${needs[$CRI_KIND]}; do
		command -v "$program" >/dev/null || { echo "SKIP ${0##*/}: needs $program"; exit 77; }
	done
	exec "$tree/tests/lib/isolate" "$0" "$@"
}
is_containerd_1() {
	[ "${BACK_END:-}" = containerd ] && containerd --version | grep -q ' v\?1\.'
}

# ---- clients ----

# cri_call SERVICE/METHOD RESPONSE_TYPE [REQUEST_TYPE REQUEST]: messages are in protobuf's text format.
cri_call() (
	set -o pipefail
	cd "$tree/proto" && protoc-c --encode="cri.${3:-Empty}" kubelet/cri.proto <<<"${4:-}" | /usr/bin/python3 -c '
import grpc, sys
with grpc.insecure_channel(sys.argv[1]) as channel:
    sys.stdout.buffer.write(channel.unary_unary(sys.argv[2])(sys.stdin.buffer.read(), timeout=120))' "unix://$CRI_DIR/sock" "/runtime.v1.$1" |
		protoc-c --decode="cri.$2" kubelet/cri.proto
)
cri_sandboxes() { # [POD]
	cri_call RuntimeService/ListPodSandbox Sandboxes ListSandboxesRequest "filter { ${1:+labels { key: \"io.kubernetes.pod.name\" value: \"$1\" \}} }"
}
cri_docker() {
	docker --host "unix://$CRI_DIR/docker.sock" "$@"
}
# cri_import ARCHIVE NAME: the registry and the runtime get the image of an OCI archive.
cri_import() {
	local path=${2#*/}

	"${CRI_NET[@]}" python3 "$tree/tests/lib/registry.py" push "$1" http://$CRI_REGISTRY "${path%:*}" "${path#*:}" || return
	if [ "$CRI_KIND" = docker ]; then # It has mirrors only for docker.io.
		cri_docker pull "$CRI_REGISTRY/$path" && cri_docker tag "$CRI_REGISTRY/$path" "$2"
	else
		cri_call ImageService/PullImage Id PullRequest "image { image: '$2' }"
	fi
} >/dev/null

# ---- configuration: each runtime has the handlers runc and second ----

configure_containerd() {
	local name

	for name in docker.io registry.k8s.io; do
		mkdir -p "$CRI_DIR/hosts/$name"
		printf '%s\n' "server = \"http://$CRI_REGISTRY\"" "[host.\"http://$CRI_REGISTRY\"]" >"$CRI_DIR/hosts/$name/hosts.toml"
	done
	cat >"$CRI_DIR/config" <<-END
		version = 2
		root = "$CRI_DIR/root"
		state = "$CRI_DIR/state"
		disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.nri.v1.nri"]
		grpc = { address = "$CRI_DIR/sock" }
		[plugins."io.containerd.grpc.v1.cri"]
		sandbox_image = "$CRI_PAUSE"
		restrict_oom_score_adj = true
		cni = { bin_dir = "/usr/lib/cni", conf_dir = "$CRI_DIR/cni" }
		registry = { config_path = "$CRI_DIR/hosts" }
	END
	for name in runc second; do
		cat >>"$CRI_DIR/config" <<-END
			[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.$name]
			runtime_type = "io.containerd.runc.v2"
			options = { Root = "$CRI_DIR/$name" }
		END
	done
}
# The machine may lack CAP_SYS_RESOURCE. Unlike containerd, CRI-O and Docker cannot be told to do without it.
wrap_runc() {
	mkdir "$CRI_DIR/bin"
	cat >"$CRI_DIR/bin/runc" <<-END
		#!/bin/sh
		reduce() {
			sed -Ei 's/("oomScoreAdj": *)-[0-9]+/\1 $(</proc/self/oom_score_adj)/; s/"CAP_SYS_RESOURCE",//g' "\$1"
		}
		for word; do
			case \${last:-} in
			--bundle) reduce "\$word/config.json" ;;
			--process) reduce "\$word" ;;
			esac
			last=\$word
		done
		exec $(command -v runc) "\$@"
	END
	chmod +x "$CRI_DIR/bin/runc"
}
configure_crio() {
	local name

	wrap_runc
	mkdir -p /etc/containers
	echo '{"default": [{"type": "insecureAcceptAnything"}]}' >/etc/containers/policy.json
	printf '[[registry]]\nprefix = "%s"\nlocation = "%s"\ninsecure = true\n' \
		docker.io $CRI_REGISTRY registry.k8s.io $CRI_REGISTRY 127.0.0.1:5001{,} >/etc/containers/registries.conf
	cat >"$CRI_DIR/config" <<-END
		[crio]
		root = "$CRI_DIR/root"
		runroot = "$CRI_DIR/state"
		log_dir = "$CRI_DIR/logs"
		storage_driver = "overlay"
		api = { listen = "$CRI_DIR/sock" }
		image = { pause_image = "$CRI_PAUSE", pause_command = "", image_volumes = "bind" }
		network = { network_dir = "$CRI_DIR/cni", plugin_dirs = ["/usr/lib/cni"] }
		[crio.runtime]
		default_runtime = "runc"
		cgroup_manager = "cgroupfs"
		conmon_cgroup = "pod"
		irqbalance_config_restore_file = "disable"
	END
	for name in runc second; do
		cat >>"$CRI_DIR/config" <<-END
			[crio.runtime.runtimes.$name]
			runtime_path = "$CRI_DIR/bin/runc"
			runtime_root = "$CRI_DIR/$name"
		END
	done
}
configure_docker() {
	wrap_runc
	cat >"$CRI_DIR/config" <<-END
		{"hosts": ["unix://$CRI_DIR/docker.sock"], "data-root": "$CRI_DIR/root", "registry-mirrors": ["http://$CRI_REGISTRY"],
		 "features": {"cdi": true}, "bridge": "none", "iptables": false, "exec-opts": ["native.cgroupdriver=cgroupfs"],
		 "runtimes": {"second": {"runtimeType": "io.containerd.runc.v2", "options": {"Root": "$CRI_DIR/second"}}}}
	END
}
cri_configure() {
	chmod 711 "$DIR" # The root of a user namespace has to reach its files.
	mkdir -p "$CRI_DIR/cni" /run/cdi
	"configure_$CRI_KIND"
}

# ---- processes ----

# cri_daemon NAME COMMAND...: not a job of the script, which may wait for all of those.
cri_daemon() {
	(
		"${CRI_NET[@]}" env -i PATH="$CRI_DIR/bin:$PATH" setsid "${@:2}" >>"$CRI_DIR/$1.log" 2>&1 &
		echo $! >"$CRI_DIR/$1.pid"
	)
}
start_dockerd() {
	cri_daemon dockerd dockerd --config-file "$CRI_DIR/config"
	until_ok 20 cri_docker version
}
cri_start() {
	case $CRI_KIND in
	containerd) cri_daemon runtime containerd --config "$CRI_DIR/config" ;;
	crio) cri_daemon runtime crio --config "$CRI_DIR/config" --config-dir "" ;;
	docker)
		[ -e "$CRI_DIR/dockerd.pid" ] || start_dockerd
		cri_daemon runtime cri-dockerd --container-runtime-endpoint "unix://$CRI_DIR/sock" --docker-endpoint "unix://$CRI_DIR/docker.sock" \
			--cni-bin-dir /usr/lib/cni --cni-conf-dir "$CRI_DIR/cni" --pod-infra-container-image $CRI_PAUSE
		;;
	esac
	until_ok 20 cri_sandboxes || {
		fail runtime.starts
		exit 1
	}
}
cri_kill() { # DAEMON
	end_processes KILL "$(<"$CRI_DIR/$1.pid")"
	rm "$CRI_DIR/$1.pid"
}
# cri_registry PORT [YAML]
cri_registry() {
	cat >"$CRI_DIR/registry-$1.yml" <<-END
		version: 0.1
		log: { level: error, accesslog: { disabled: true } }
		storage: { filesystem: { rootdirectory: $CRI_DIR/registry } }
		http: { addr: "127.0.0.1:$1" }
		${2:-}
	END
	cri_daemon "registry-$1" docker-registry serve "$CRI_DIR/registry-$1.yml"
	until_ok 10 "${CRI_NET[@]}" curl -s "http://127.0.0.1:$1/v2/"
}
# reconfigure_agent NODE JQ_FILTER: restarts it.
reconfigure_agent() {
	local config

	config=$(jq "$2" "$DIR/conf/$1.json") && echo "$config" >"$DIR/conf/$1.json"
	end_processes TERM "$(pid_of "$1")"
	tripod lab up --cluster "$DIR" >"$DIR/up.out" 2>&1 || {
		fail "$1.restarts" "$(<"$DIR/up.out")"
		exit 1
	}
}
use_cri() { # NODE
	[ ! -e "$CRI_DIR" ] || return 0
	CRI_NET=(nsenter "--net=/run/netns/$TAG-$1")
	cri_configure
	cri_registry "${CRI_REGISTRY#*:}"
	cri_start
	cri_import "$DIR/images/pause.tar" $CRI_PAUSE && cri_import "$DIR/images/busybox.tar" docker.io/library/busybox:latest || {
		fail runtime.gets_images
		exit 1
	}
	reconfigure_agent "$1" "$CRI_KEYS"
}
# Shims and monitors end with the namespace of processes.
cri_end() {
	local file

	[ -e "$CRI_DIR" ] || return 0
	[ ! -e "$DIR/run/agent-1.pid" ] || end_processes KILL "$(pid_of agent-1)"
	for file in "$CRI_DIR"/*.pid; do
		end_processes KILL "$(<"$file")"
		[ "$failed" = 0 ] || tail -v -n 10 "${file%.pid}.log"
	done
	findmnt -rn -o TARGET | grep "^$CRI_DIR/" | sort -r | xargs -r umount -l
}
