# SPDX-License-Identifier: Apache-2.0
# After machines.sh, for scripts about scheduled backups. Machine N has the name mN.
export no_proxy='*' NO_PROXY='*'
unset AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_SESSION_TOKEN TRIPOD_RECOVERY_KEY AWS_REGION AWS_DEFAULT_REGION AWS_ENDPOINT_URL AWS_ENDPOINT_URL_S3

api() { # MASTER PATH [OPTION OF CURL]...
	curl -sSf --unix-socket "$DIR/$1/data/master/api.sock" "http://localhost$2" "${@:3}"
}
findings() { # MASTER
	on "$1" tripod check --master "$DIR/$1/etc/master.json" --agent "$DIR/none" | grep backups
}
cluster_init() { # [OPTION]...: machine 1 becomes a master, and $DIR/key has the recovery key
	machine 1 init --name m1 --role master "$@" >"$DIR/init" && at 1 backup key >"$DIR/key" || exit 1
}
token() { # master|node
	sed -n "/add a $1/,/^  tripod join/s/^  tripod join 10.0.0.1 --token //p" "$DIR/init"
}
join_as() { # MACHINE master|node|both
	machine "$1" join 10.0.0.1 --name "m$1" --role "$2" --token "$(token "${2/both/master}")" >/dev/null
}
destroy() { # MASTER...: all at the same moment, with their disks
	local m pids=()

	for m; do
		pids+=("$(cat "$DIR/$m/data/run/master.pid")")
	done
	end_processes KILL "${pids[@]}"
	for m; do
		machine "$m" reset --yes >/dev/null
	done
}
copies_on() { # NODE [PATTERN]: the names of the cluster's backup files there
	find "$DIR/$1/data/agent/backups/cluster" -name "${2:-*.*}" -type f -printf '%f\n' 2>/dev/null | sort
}
has_all_copies() { # NODE: of the backups of master 1
	finds_nothing grep -vxFf <(copies_on "$1") <(ls "$DIR/1/data/master/backups")
}
stop_agent() { # NODE
	end_processes KILL "$(cat "$DIR/$1/data/run/agent.pid")"
}
start_stopped_agent() ( # NODE: also if no master runs
	nsenter --net="/run/netns/$TAG-$1" "$BUILD/tripod" agent --config "$DIR/$1/etc/agent.json" >>"$DIR/$1/data/log/agent.log" 2>&1 </dev/null &
	echo $! >"$DIR/$1/data/run/agent.pid"
)
