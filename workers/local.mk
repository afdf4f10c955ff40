# workers: processes that do one job and exit. Commands share some of their files, so they are in
# that library.
cli_libcli_a_SOURCES += \
	workers/acme/cloudflare.c \
	workers/acme/https.c \
	workers/acme/lego.c \
	workers/acme/lego_adapter.c \
	workers/acme/lego_adapter.h \
	workers/acme/order.c \
	workers/acme/worker.h \
	workers/diagnosis/allowed.c \
	workers/diagnosis/allowed.h \
	workers/diagnosis/allowed_log.c \
	workers/diagnosis/examine.c \
	workers/diagnosis/examine.h \
	workers/diagnosis/holders.c \
	workers/diagnosis/kernel.c \
	workers/diagnosis/link.c \
	workers/diagnosis/machine/check_certificates.c \
	workers/diagnosis/machine/check_crashes.c \
	workers/diagnosis/machine/check_firewall.c \
	workers/diagnosis/machine/check_machine.c \
	workers/diagnosis/machine/check_pods.c \
	workers/diagnosis/machine/check_unit.c \
	workers/diagnosis/machine/tests.c \
	workers/diagnosis/machine/tests.h \
	workers/diagnosis/pods.c \
	workers/diagnosis/probes.c \
	workers/diagnosis/test_container.c \
	workers/diagnosis/test_container.h \
	workers/helm/helm_adapter.c \
	workers/helm/job.c \
	workers/helm/job.h \
	workers/helm/recovery.c \
	workers/order/archive.c \
	workers/order/archive.h \
	workers/order/download.c \
	workers/order/download.h \
	workers/order/reboot.c \
	workers/order/reboot.h \
	workers/order/restart.c \
	workers/order/restart.h \
	workers/order/trial.c \
	workers/order/trial.h \
	workers/order/upgrade.c \
	workers/order/upgrade.h \
	workers/order/verdict.c \
	workers/order/verdict.h \
	workers/order/worker.c \
	workers/order/worker.h \
	workers/volume_task/backup.c \
	workers/volume_task/changes.c \
	workers/volume_task/check.c \
	workers/volume_task/children.c \
	workers/volume_task/clone.c \
	workers/volume_task/moment.c \
	workers/volume_task/restic.c \
	workers/volume_task/restic.h \
	workers/volume_task/restic_adapter.c \
	workers/volume_task/restic_adapter.h \
	workers/volume_task/source.h \
	workers/volume_task/task.c \
	workers/volume_task/task.h

# Every program that reads images runs these jobs as its children.
agent_runtime_image_libimage_a_SOURCES += \
	workers/image/curl_adapter.c \
	workers/image/curl_adapter.h \
	workers/image/image_challenge.c \
	workers/image/image_challenge.h \
	workers/image/image_docker.c \
	workers/image/image_docker.h \
	workers/image/image_refusal.c \
	workers/image/image_refusal.h \
	workers/image/job_archive.c \
	workers/image/job_decompress.c \
	workers/image/job_documents.c \
	workers/image/job_extract.c \
	workers/image/job_registry.c \
	workers/image/job_resolve.c \
	workers/image/jobs.c \
	workers/image/jobs.h \
	workers/image/registry_http.c \
	workers/image/registry_http.h \
	workers/image/registry_names.c \
	workers/image/registry_names.h

check_PROGRAMS += tests/unit/volume_task/check-moment
tests_unit_volume_task_check_moment_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
tests_unit_volume_task_check_moment_SOURCES = tests/unit/volume_task/moment.c workers/volume_task/moment.c
tests_unit_volume_task_check_moment_LDADD = tests/lib/libtest.a api/machinery/libmachinery.a $(MACHINERY_LIBS)
$(tests_unit_volume_task_check_moment_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
