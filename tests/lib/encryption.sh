# SPDX-License-Identifier: Apache-2.0
# cluster.sh for scripts about encryption at rest. Each Secret repeats "classified-NAME".
. "$(dirname "${BASH_SOURCE[0]}")/cluster.sh"

encryption() { tripod encryption --cluster "$DIR" "$@"; }
configure() { # ITEM...: of an EncryptionConfiguration
	printf '%s\r\n' 'apiVersion: apiserver.config.k8s.io/v1' 'kind: EncryptionConfiguration' resources: "${@/#/- }" >"$DIR/file"
	tripod settings set encryption "$DIR/file" --cluster "$DIR"
}
api() { # MASTER PATH CURL-OPTION...
	curl -sSf --max-time 30 --retry 3 --unix-socket "$DIR/$1/api.sock" -H 'Content-Type: application/json' \
		"http://master/api/v1/namespaces/default/$2" "${@:3}"
}
put_secret() { # NAME [REPEATS]
	printf '{"metadata": {"name": "%s"}, "stringData": {"k": "%s"}}' "$1" "$(yes "classified-$1" | head -n "${2:-1}" | tr '\n' ' ')" |
		api master-1 secrets -d @- >/dev/null
}
has_secret() { # MASTER NAME
	[[ $(api "$1" "secrets/$2" | jq -r '.data.k | @base64d') = "classified-$2 "* ]]
}
on_disk() { # TEXT: lists the members' files that have it
	grep -rlaF -D skip "$1" "$DIR"/master-* "$DIR"/witness* "$DIR/log" 2>/dev/null | grep .
}
stop() { end_processes KILL "$(pid_of "$1")"; }
start() { tripod lab fault heal "$1" --cluster "$DIR" >/dev/null 2>&1; }
run_master() { # NAME: for one that refuses to start
	timeout 60 nsenter --net="/run/netns/$TAG-$1" tripod master --config "$DIR/conf/$1.json"
}
all_complete() { # GENERATION
	local state

	state=$(encryption status) && echo "$state" && [[ $state = *"generation $1,"* && $state != *pending* && $state != *before* ]]
}
