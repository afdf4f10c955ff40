# SPDX-License-Identifier: Apache-2.0
# Pods for the scripts about runtimes. Needs the function k.

# pod NAME [FILTER]: prints a pod that serves a page and ends at SIGTERM. In the filter of jq, c is its container.
pod() {
	jq -n --arg name "$1" 'def c: .spec.containers[0]; {apiVersion: "v1", kind: "Pod", metadata: {name: $name}, spec: {containers: [{
		name: "c", image: "busybox", imagePullPolicy: "IfNotPresent",
		command: ["sh", "-c", "trap \"exit 42\" TERM; echo page >/tmp/index.html; echo begins; httpd -f -p 8080 -h /tmp & wait"]}]}} | '"${2:-.}"
}
runtime_class() { # HANDLER [FILTER]
	jq -n --arg name "$1" '{apiVersion: "node.k8s.io/v1", kind: "RuntimeClass", metadata: {name: $name}, handler: $name} | '"${2:-.}"
}
create() {
	k create --validate=false -f - >/dev/null
}
ready() { # POD...
	k wait --for=condition=Ready --timeout=180s "${@/#/pod/}"
}
container_has() { # POD FIELD VALUE
	k wait --for="jsonpath={.status.containerStatuses[0].$2}=$3" --timeout=120s "pod/$1"
}
container_field() { # POD FIELD
	k get pod "$1" -o "jsonpath={.status.containerStatuses[0].$2}"
}
has_event() { # POD PATTERN
	until_ok 15 output_has "$2" k get events --field-selector "involvedObject.name=$1"
}
