# SPDX-License-Identifier: Apache-2.0
# For the tests of remedies: a database in the namespace shop, and the list of its acknowledged writes.
# The script provides `k` and `t`: kubectl in that namespace, and tripod for the cluster.

create_database() {
	k apply -f - <<-END
		apiVersion: v1
		kind: Namespace
		metadata: {name: shop}
		---
		apiVersion: apps/v1
		kind: StatefulSet
		metadata: {name: db}
		spec:
		  selector: {matchLabels: {app: db}}
		  volumeClaimTemplates: [{metadata: {name: v}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}]
		  template:
		    metadata: {labels: {app: db}}
		    spec:
		      terminationGracePeriodSeconds: 1
		      containers: [{name: c, image: busybox, imagePullPolicy: Never, command: [sleep, "9000"], volumeMounts: [{name: v, mountPath: /v}]}]
	END
}
write_row() { # TEXT
	until_ok 40 k exec db-0 -- sh -c : && k exec db-0 -- sh -c "echo $1 >>/v/rows" && echo "$1" >>"$DIR/rows"
}
# Then adds a row, so that the next case cannot pass with older data.
check_rows() { # CASE
	must "$1.has_every_write" until_ok 30 prints "$(<"$DIR/rows")" k exec db-0 -- cat /v/rows
	require write_row "$1"
}
# Prints the first match in the output and errors of a command, whatever its status.
advice() { # PATTERN COMMAND...
	local text

	text=$("${@:2}" 2>&1)
	grep -oE -m 1 -- "$1" <<<"$text" || { echo "no '$1' in: $text" >&2; return 1; }
}
doctor_advises() { # PATTERN
	until_ok 20 advice "$1" t doctor --grace 0 -o json
}
undo() {
	t undo -n shop "$@"
}
scale() {
	k scale statefulset db --replicas "$1"
}
delete_claim() {
	scale 0 && k delete pvc v-db-0
}
