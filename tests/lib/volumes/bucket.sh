# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# For the machines of replicated.sh: an S3 server on their bridge, which ends with the script.
require_minio() {
	command -v minio >/dev/null && return
	echo "SKIP bucket: no minio (dist/packages --long)"
	exit 77
}
start_bucket() { # COMMAND...: runs tripod for the cluster
	mkdir -p "$DIR/s3/backups"
	HOME=$DIR MINIO_ROOT_USER=tester MINIO_ROOT_PASSWORD=a-test-secret MINIO_UPDATE=off MINIO_BROWSER=off GOGC=100 \
		ip netns exec "$vm_namespace" setpriv --pdeathsig KILL minio server --quiet --address 10.0.0.1:9000 "$DIR/s3" >/dev/null 2>&1 &
	AWS_ACCESS_KEY_ID=tester AWS_SECRET_ACCESS_KEY=a-test-secret no_proxy='*' \
		soon "$@" backup configure --s3 s3://backups/cluster --s3-endpoint http://10.0.0.1:9000 --s3-region us-east-1
}
tripod_on_m1() { # ARGUMENT...: such a command
	on 1 "AWS_ACCESS_KEY_ID=$AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY=$AWS_SECRET_ACCESS_KEY tripod $*"
}
