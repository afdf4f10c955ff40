# SPDX-License-Identifier: Apache-2.0
# For end-to-end tests with the driver of check/csidriver.c, after cluster.sh. The test does what the driver's external-attacher and
# external-resizer would do.

field() { # KIND NAME JSONPATH
	k get "$1" "$2" -o "jsonpath={$3}"
}
is() { # KIND NAME JSONPATH TEXT
	prints "$4" field "$1" "$2" "$3"
}
has_event() { # NAME TEXT
	k get events --field-selector "involvedObject.name=$1" -o 'jsonpath={range .items[*]}{.reason}: {.message}{"\n"}{end}' | grep -qF -- "$2"
}
driver() { # NODE: in the background; its process id is in $DIR/NODE.driver
	mkdir -p "$DIR/$1.data"
	"$BUILD/tests/e2e/csidriver" disk.example.com "$DIR/$1/kubelet" "$DIR/$1.data" "$1" secret >"$DIR/$1.out" 2>&1 &
	echo $! >"$DIR/$1.driver"
	disown
}
end_drivers() {
	kill $(cat "$DIR"/*.driver) 2>"$DIR/null"
}
calls() { # NODE TEXT
	grep -c "$2" "$DIR/$1.data/calls"
}
volume_objects() { # NAME
	cat <<-END
		{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "$1"}, "spec": {"capacity": {"storage": "1Gi"}, "accessModes":
		 ["ReadWriteOnce"], "storageClassName": "csi", "csi": {"driver": "disk.example.com", "volumeHandle": "id-$1", "fsType": "ext4",
		 "nodeStageSecretRef": {"name": "disk", "namespace": "default"}, "nodePublishSecretRef": {"name": "disk", "namespace": "default"}}}}
		{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "$1"}, "spec": {"accessModes": ["ReadWriteOnce"],
		 "storageClassName": "csi", "volumeName": "$1", "resources": {"requests": {"storage": "1Gi"}}}}
	END
}
volume() { # NAME
	volume_objects "$1" | k apply -f - >"$DIR/null"
}
pod_object() { # NAME CLAIM NODE
	cat <<-END
		{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "$1"}, "spec": {"nodeName": "$3", "terminationGracePeriodSeconds": 0, "securityContext":
		 {"fsGroup": 2000}, "containers": [{"name": "c", "image": "busybox", "command": ["sleep", "1000"], "volumeMounts": [{"name": "v", "mountPath":
		 "/v"}]}], "volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "$2"}}]}}
	END
}
pod() { # NAME CLAIM NODE
	pod_object "$@" | k apply -f - >"$DIR/null"
}
attachment() { # VOLUME
	k get volumeattachments -o "jsonpath={.items[?(@.spec.source.persistentVolumeName=='$1')].metadata.name}"
}
attach() { # VOLUME: like the external-attacher
	local name

	name=$(attachment "$1")
	[ -n "$name" ] && k patch volumeattachment "$name" --subresource=status --type=merge -p '{"status": {"attached": true}}'
}
no_mount() { # NODE
	finds_nothing grep "$DIR/$1/kubelet/.*kubernetes.io[~/]csi/" /proc/mounts
}

# ---- volumes at different steps ----
#
#   stage, publish       the driver has done its work, and the agent has no answer
#   used                 the pod runs
#   unpublish, unstage   the pod was deleted, the driver has done its work, and the agent has no answer

STEPS="stage publish used unpublish unstage"
declare -A METHOD=([stage]=NodeStageVolume [publish]=NodePublishVolume [unpublish]=NodeUnpublishVolume [unstage]=NodeUnstageVolume)

attacher() { # Like the external-attacher, until the end of the test
	while [ -e "$DIR/null" ]; do
		for name in $(k get volumeattachments -o 'jsonpath={range .items[*]}{.metadata.name}={.status.attached}{"\n"}{end}' | sed -n 's/=\(false\)\?$//p'); do
			k patch volumeattachment "$name" --subresource=status --type=merge -p '{"status": {"attached": true}}'
		done
		sleep 1
	done >"$DIR/null" 2>&1
}
called() { # METHOD VOLUME
	grep -q "^$1 id-$2" "$DIR/agent-1.data/calls"
}
each_runs() { # POD...
	[ "$(k get pods "$@" -o 'jsonpath={.items[*].status.phase}' | tr ' ' '\n' | grep -c Running)" = $# ]
}
is_unmounted() { # VOLUME NODE: neither mounts nor records
	! grep -q "/$2.data/id-$1 " /proc/self/mountinfo && ! grep -rqs "id-$1\"" "$DIR/$2/kubelet/pods" && prints "" attachment "$1"
}
# Brings every volume to its step.
begin_steps() { # ROUND
	local round=$1 step

	for step in stage publish; do
		touch "$DIR/agent-1.data/hang-${METHOD[$step]}-id-$step-$round"
	done
	for step in $STEPS; do
		volume_objects "$step-$round"
		pod_object "$step-$round" "$step-$round" agent-1
	done | k apply -f - >"$DIR/null"
	until_ok 40 each_runs "used-$round" "unpublish-$round" "unstage-$round" || return 1
	for step in unpublish unstage; do
		touch "$DIR/agent-1.data/hang-${METHOD[$step]}-id-$step-$round"
	done
	k delete pod "unpublish-$round" "unstage-$round" --now --wait=false >"$DIR/null"
	for step in stage publish unpublish unstage; do
		until_ok 20 called "${METHOD[$step]}" "$step-$round" || return 1
	done
}
