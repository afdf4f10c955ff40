# SPDX-License-Identifier: Apache-2.0
# A containerd of the test, with socket and state in $DIR/containerd. Part of cluster.sh, where BACK_END=containerd makes it the runtime of agent-1.
CRI_DIR=$DIR/containerd
CRI_NET=() # The command that enters the network of its node.

cri_ctr() {
	ctr --address "$CRI_DIR/sock" --namespace k8s.io "$@"
}
containerd_configure() {
	local name

	mkdir -p "$CRI_DIR"/{cni,hosts/{docker.io,registry.k8s.io}}
	for name in docker.io registry.k8s.io; do
		printf '%s\n' 'server = "http://127.0.0.1:5999"' '[host."http://127.0.0.1:5999"]' >"$CRI_DIR/hosts/$name/hosts.toml"
	done
	cat >"$CRI_DIR/config.toml" <<-END
		version = 2
		root = "$CRI_DIR/root"
		state = "$CRI_DIR/state"
		disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.nri.v1.nri"]
		grpc = { address = "$CRI_DIR/sock" }
		[plugins."io.containerd.grpc.v1.cri"]
		sandbox_image = "registry.k8s.io/pause:3.10"
		restrict_oom_score_adj = true
		netns_mounts_under_state_dir = true
		cni = { bin_dir = "/usr/lib/cni", conf_dir = "$CRI_DIR/cni" }
		registry = { config_path = "$CRI_DIR/hosts" }
	END
	for name in runc second; do
		cat >>"$CRI_DIR/config.toml" <<-END
			[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.$name]
			runtime_type = "io.containerd.runc.v2"
			options = { Root = "$CRI_DIR/$name" }
		END
	done
}
# cri_daemon NAME COMMAND...: not a job of the script, which may wait for all of those.
cri_daemon() {
	(
		"${CRI_NET[@]}" env -i PATH="$PATH" setsid "${@:2}" >>"$CRI_DIR/$1.log" 2>&1 &
		echo $! >"$CRI_DIR/$1.pid"
	)
}
containerd_start() {
	: >"$CRI_DIR/containerd.log"
	# With the test's registry as its proxy, it neither looks up nor reaches any other host.
	cri_daemon containerd env {HTTP,HTTPS}_PROXY=http://127.0.0.1:5999 containerd --config "$CRI_DIR/config.toml"
	until_ok 20 grep -q "Start streaming server" "$CRI_DIR/containerd.log" || {
		fail containerd.starts "$(tail -n 3 "$CRI_DIR/containerd.log")"
		exit 1
	}
}
containerd_stop() {
	end_processes KILL "$(<"$CRI_DIR/containerd.pid")"
	rm "$CRI_DIR/containerd.pid"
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
	tripod up --dir "$DIR" >"$DIR/up.out" 2>&1 || {
		fail "$1.restarts" "$(<"$DIR/up.out")"
		exit 1
	}
}
use_containerd() { # NODE
	[ ! -e "$CRI_DIR" ] || return 0
	CRI_NET=(nsenter "--net=/run/netns/$TAG-$1")
	containerd_configure
	cri_registry 5999
	"${CRI_NET[@]}" python3 "$tree/tests/lib/registry.py" push "$DIR/images/busybox.tar" http://127.0.0.1:5999 library/busybox latest >/dev/null
	containerd_start
	cri_ctr images import "$DIR/images/pause.tar" >/dev/null
	cri_ctr images import "$DIR/images/busybox.tar" >/dev/null
	reconfigure_agent "$1" ".runtime = \"unix://$CRI_DIR/sock\" | .cniConf = \"$CRI_DIR/cni\""
}
containerd_end() {
	local file

	[ -e "$CRI_DIR" ] || return 0
	[ ! -e "$DIR/run/agent-1.pid" ] || end_processes KILL "$(pid_of agent-1)"
	[ -e "$CRI_DIR/containerd.pid" ] || (containerd_start)
	# The shims end with their last task.
	cri_ctr tasks list -q | xargs -r ctr --address "$CRI_DIR/sock" --namespace k8s.io tasks delete --force >/dev/null 2>&1
	until_ok 10 prints "" cri_ctr tasks list -q
	for file in "$CRI_DIR"/*.pid; do
		end_processes TERM "$(<"$file")"
	done
	findmnt -rn -o TARGET | grep "^$CRI_DIR/" | sort -r | xargs -r umount -l
}
