# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# For the machines of replicated.sh: claims, and for each an idle pod of the same name that has the volume at /v.
add_claim() { # NAME SIZE [MORE OF THE SPEC [CLASS]]
	k create --validate=false -f - <<<"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1},
		spec: {storageClassName: ${4:-replicated}, accessModes: [ReadWriteOnce], resources: {requests: {storage: $2}}, ${3:-}}}"
}
add_pod() { # NAME MACHINE [Block]
	local use='volumeMounts: [{name: v, mountPath: /v}]'

	[ "${3:-}" != Block ] || use='volumeDevices: [{name: v, devicePath: /v}]'
	k create --validate=false -f - <<<"{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {automountServiceAccountToken: false,
		terminationGracePeriodSeconds: 1, nodeSelector: {kubernetes.io/hostname: m$2}, volumes: [{name: v, persistentVolumeClaim: {claimName: $1}}],
		containers: [{name: c, image: 'box:1', command: [sleep, '9999'], $use}]}}"
}
remove_pod() { # NAME
	k delete pod "$1" --wait=false && soon not_found k get pod "$1"
}
inside() { # NAME COMMANDS
	k exec "$1" -- sh -c "$2"
}
copy_at() { # CLAIM MIB_PER_SECOND
	k patch replicatedvolume "$(volume_of "$1")" --type merge -p "{\"spec\": {\"copyBytesPerSecond\": $(($2 << 20))}}"
}
