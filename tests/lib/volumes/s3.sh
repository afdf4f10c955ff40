# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# After stores.sh, for scripts about backups of volumes with MinIO as S3 on machine 3.
command -v minio >/dev/null || { echo "SKIP ${0##*/}: no minio (dist/packages --long)"; exit 77; }
SECRET='a/secret+of:this=test'
ENDPOINT=https://10.0.0.3:9000
S3=(s3://backups/cluster --s3-endpoint "$ENDPOINT" --s3-region test-1 --s3-ca "$DIR/certs/public.crt")
# shellcheck disable=SC2034 # For the script.
REPOSITORIES=$DIR/s3/backups/cluster/volumes

with_keys() {
	AWS_ACCESS_KEY_ID=tester AWS_SECRET_ACCESS_KEY=$SECRET "$@"
}
start_s3() {
	mkdir -p "$DIR/certs" "$DIR/s3/backups"
	openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=s3 -addext subjectAltName=IP:10.0.0.3 -keyout "$DIR/certs/private.key" \
		-out "$DIR/certs/public.crt" 2>/dev/null
	HOME=$DIR/3 MINIO_ROOT_USER=tester MINIO_ROOT_PASSWORD=$SECRET MINIO_SITE_REGION=test-1 MINIO_UPDATE=off MINIO_BROWSER=off GOGC=100 \
		nsenter --net="/run/netns/$TAG-3" minio server --quiet --address 10.0.0.3:9000 --certs-dir "$DIR/certs" "$DIR/s3" >"$DIR/minio.log" 2>&1 &
	# shellcheck disable=SC2034 # For the script.
	minio=$!
}
use_bucket() { # [OPTION]...
	require until_ok 30 with_keys at 1 backup configure --s3 "${S3[@]}" "$@"
}
# These work on the repository of `secret`.
state() { # FILTER
	field "/api/v1/namespaces/kube-system/secrets/$secret" '.metadata.annotations["tripod.io/repository"] | fromjson | '"$1"
}
object() { # NAME [OPTION OF CURL]...
	on 1 curl -sSf --cacert "$DIR/certs/public.crt" --aws-sigv4 aws:amz:test-1:s3 --user "tester:$SECRET" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' \
		"$ENDPOINT/backups/cluster/volumes/$(state .repository)/$1" "${@:2}"
}
# restic without Tripod, and with the credentials.
plain_restic() { # ARGUMENT...
	with_keys on 1 env AWS_DEFAULT_REGION=test-1 RESTIC_PASSWORD="$(field "/api/v1/namespaces/kube-system/secrets/$secret" '.data.password | @base64d')" \
		restic --no-cache --cacert "$DIR/certs/public.crt" -r "s3:$ENDPOINT/backups/cluster/volumes/$(state .repository)" "$@"
}
