# SPDX-License-Identifier: Apache-2.0
# A cluster of the test build with planted bugs (tests/e2e/check/planted.c).
#
#   planted_up 3                 three masters, a node, and a pod that must never restart
#   crash_at scheduler loop      a marked object crashes daemons there, is set aside, and is released
# shellcheck source=tests/lib/cluster.sh
. "$(dirname "${BASH_SOURCE[0]}")/../cluster.sh"
# shellcheck disable=SC2034 # For forbid_crashes.
EXPECTS_CRASHES=yes
RECOVERS=until_ok
declare -A CAUSES=([abort]='assertion failed' [loop]='computed for too long' [memory]='out of memory' [overflow]=SIGSEGV)

planted_up() { # MASTERS
	mkdir "$DIR.cache" "$DIR.cache/bin"
	cp "$BUILD"/{tests/e2e/planted/tripod,tripod-pause,tripod-fence} "$DIR.cache/bin"
	PATH=$DIR.cache/bin:$PATH
	ulimit -c 0
	cluster_up --masters "$1" --agents 1
	# shellcheck disable=SC2034 # For k.
	K_OPTIONS=(--request-timeout 3s)
	NS=default
	create "$(pod bystander none)"
	until_ok 30 runs bystander || exit 1
	BYSTANDER=$(container_of_bystander)
}

# ---- objects in the namespace NS ----

new_namespace() {
	NS=$1
	until_ok 30 has_namespace
}
has_namespace() {
	k create namespace "$NS"
	k -n "$NS" get serviceaccount default
}
POD_SPEC='"terminationGracePeriodSeconds": 1, "containers": [{"name": "c", "image": "busybox", "imagePullPolicy": "Never", "command": ["sleep", "9999"]}]'
pod() { # NAME MARK
	echo '{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "'"$1"'", "labels": {"planted": "'"$2"'"}}, "spec": {'"$POD_SPEC"'}}'
}
deployment() { # NAME MARK [MARK OF ITS PODS] [REPLICAS]
	echo '{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "'"$1"'", "labels": {"planted": "'"$2"'"}},
		"spec": {"replicas": '"${4:-1}"', "selector": {"matchLabels": {"app": "'"$1"'"}},
		"template": {"metadata": {"labels": {"app": "'"$1"'", "planted": "'"${3:-none}"'"}}, "spec": {'"$POD_SPEC"'}}}}'
}
config_map() { # NAME MARK [FURTHER METADATA]
	echo '{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "'"$1"'", "labels": {"planted": "'"$2"'"}'"${3:+, $3}"'}}'
}
ORPHANED='"ownerReferences": [{"apiVersion": "v1", "kind": "Secret", "name": "gone", "uid": "gone"}]'
# The crash may come before the response.
create() { # JSON...
	until_ok 30 has_created "$@"
}
has_created() {
	k -n "$NS" create --validate=false -f - <<<"$*" || k -n "$NS" get -o name -f - <<<"$*"
}
mark() { # OBJECT MARK
	until_ok 30 k -n "$NS" label --overwrite "$1" "planted=$2"
}

# ---- conditions ----

runs() { # POD
	prints Running k -n "$NS" get pod "$1" -o 'jsonpath={.status.phase}'
}
is_available() { # DEPLOYMENT
	prints 1 k -n "$NS" get deployment "$1" -o 'jsonpath={.status.availableReplicas}'
}
container_of_bystander() {
	k get pod bystander -o 'jsonpath={.status.containerStatuses[0].containerID} {.status.containerStatuses[0].state}'
}
has_event() { # PATTERN
	output_has "$1" k -n "$NS" get events --field-selector reason=SetAside -o 'jsonpath={range .items[*]}{.message}{"\n"}{end}'
}
doctor_says() { # PATTERN
	tripod doctor --cluster "$DIR" -o json | grep -e "$1"
}
count_crashes() {
	cat "$DIR"/log/*.log | grep -ac '^crashed: '
}
# The object is named, and API, controllers, scheduler, garbage collector and agent work on its neighbours.
has_recovered() { # PATTERN
	k -n "$NS" get configmaps && has_event "$1" || return
	[ -e "$DIR/$NS.created" ] || has_created "$(deployment sound none)" || return
	[ -e "$DIR/$NS.created" ] || has_created "$(config_map garbage none "$ORPHANED")" || return
	: >"$DIR/$NS.created"
	is_available sound && not_found k -n "$NS" get configmap garbage
}
nothing_is_set_aside() {
	status_json | jq -en 'input | all(.members[]; .role != "down" and .setAside == null and .safeMode == null)' &&
		output_lacks True k get nodes -o 'jsonpath={..conditions[?(@.type=="PodsSetAside")].status}'
}

crash_at() { # PLACE FAULT
	local name=$1.$2 object json skipped cured begun

	new_namespace "$1-$2"
	case $1 in
	controller)
		object=deployment/marked json=$(deployment marked "$name") cured=(is_available marked)
		skipped=(prints '' k -n "$NS" get replicasets -l app=marked -o name) ;;
	scheduler)
		object=pod/$name json=$(pod "$name" none) cured=(not_found k -n "$NS" get "$object")
		skipped=(prints '' k -n "$NS" get "$object" -o 'jsonpath={.spec.nodeName}') ;;
	parser | agent)
		object=pod/marked json=$(pod marked "$name") cured=(runs marked)
		skipped=(prints Pending k -n "$NS" get "$object" -o 'jsonpath={.status.phase}') ;;
	collector)
		object=configmap/marked json=$(config_map marked "$name" "$ORPHANED") cured=(not_found k -n "$NS" get "$object")
		skipped=(k -n "$NS" get "$object") ;;
	table)
		object=configmap/marked json=$(config_map marked "$name") cured=(output_has '^marked  *0 ' k -n "$NS" get configmaps)
		skipped=(output_has '^marked  *<set aside>' k -n "$NS" get configmaps) ;;
	esac
	begun=$SECONDS
	create "$json"
	check "$name.all_else_is_served" "$RECOVERS" $((begun + 30 - SECONDS)) has_recovered "$NS/${object#*/} in .* is set aside .*${CAUSES[$2]}"
	echo "  after $((SECONDS - begun)) s"
	check "$name.is_skipped" until_ok 10 "${skipped[@]}"
	check "$name.doctor_names_it" until_ok 10 doctor_says "$NS/${object#*/} in .* is set aside"
	check "$name.advice_spares_data" until_ok 10 doctor_says 'change the object, or delete it if it holds no data'
	if [ "$1" = scheduler ]; then
		until_ok 10 k -n "$NS" delete --ignore-not-found --wait=false "$object"
	else
		mark "$object" none
	fi
	check "$name.is_tried_again_after_a_change" until_ok 40 "${cured[@]}"
	check "$name.is_no_longer_reported" until_ok 40 nothing_is_set_aside
}
check_bystander() {
	check other_pods_have_not_restarted prints "$BYSTANDER" container_of_bystander
}
