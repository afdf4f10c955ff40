# agent/storage/volume: volumes of pods.
noinst_LIBRARIES += agent/storage/volume/libvolume.a
agent_storage_volume_libvolume_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
agent_storage_volume_libvolume_a_SOURCES = \
	agent/storage/volume/atomic_writer.c \
	agent/storage/volume/atomic_writer.h \
	agent/storage/volume/downward.c \
	agent/storage/volume/downward.h \
	agent/storage/volume/flex/flex.c \
	agent/storage/volume/flex/flex.h \
	agent/storage/volume/flex/flex_protocol.c \
	agent/storage/volume/flex/flex_protocol.h \
	agent/storage/volume/kubelet_paths.c \
	agent/storage/volume/kubelet_paths.h \
	agent/storage/volume/local_path.c \
	agent/storage/volume/local_path.h \
	agent/storage/volume/shared_client.c \
	agent/storage/volume/shared_client.h \
	agent/storage/volume/sources.c \
	agent/storage/volume/sources.h \
	agent/storage/volume/volume.h \
	agent/storage/volume/volume_claim.c \
	agent/storage/volume/volume_claim.h \
	agent/storage/volume/volume_claim_impl.h \
	agent/storage/volume/volume_claim_use.c \
	agent/storage/volume/volume_disk.c \
	agent/storage/volume/volume_disk.h \
	agent/storage/volume/volume_files.c \
	agent/storage/volume/volume_holder.c \
	agent/storage/volume/volume_holder.h \
	agent/storage/volume/volume_host.c \
	agent/storage/volume/volume_host.h \
	agent/storage/volume/volume_job.c \
	agent/storage/volume/volume_job.h \
	agent/storage/volume/volume_metrics.c \
	agent/storage/volume/volume_metrics.h \
	agent/storage/volume/volume_mounts.c \
	agent/storage/volume/volume_payload.c \
	agent/storage/volume/volume_payload.h \
	agent/storage/volume/volume_plan.c \
	agent/storage/volume/volume_plan.h \
	agent/storage/volume/volume_share.c \
	agent/storage/volume/volume_share.h \
	agent/storage/volume/trust_bundle.c \
	agent/storage/volume/volume_certificate.c \
	agent/storage/volume/volume_token.c \
	agent/storage/volume/trust_bundle.h \
	agent/storage/volume/volume_certificate.h \
	agent/storage/volume/volume_token.h \
	agent/storage/volume/volume_usage.c \
	agent/storage/volume/volume_usage.h \
	agent/storage/volume/volumes.c \
	agent/storage/volume/volumes_impl.h
$(agent_storage_volume_libvolume_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

check_PROGRAMS += tests/unit/agent/check-volume
tests_unit_agent_check_volume_CPPFLAGS = $(agent_storage_volume_libvolume_a_CPPFLAGS)
tests_unit_agent_check_volume_SOURCES = \
	tests/lib/fake_client.c \
	tests/lib/fake_client.h \
	tests/lib/fake_clock.c \
	tests/lib/fake_clock.h \
	tests/lib/sample.c \
	tests/lib/sample.h \
	tests/unit/agent/csi_resize.c \
	tests/unit/agent/csi_volume.c \
	tests/unit/agent/flex_protocol.c \
	tests/unit/agent/local_path.c \
	tests/unit/agent/san.c \
	tests/unit/agent/san_disk.c \
	tests/unit/agent/san_node.c \
	tests/unit/agent/san_node.h \
	tests/unit/agent/selinux.c \
	tests/unit/agent_volume/shared_client.c \
	tests/unit/agent_volume/volume_certificate.c \
	tests/unit/agent/volume_claims.c \
	tests/unit/agent/volume_files.c \
	tests/unit/agent/volume_pods.c \
	tests/unit/agent/volume_run.c \
	tests/unit/agent/volume_run.h
tests_unit_agent_check_volume_LDADD = tests/lib/libtest.a agent/storage/volume/libvolume.a agent/storage/csi/libcsi.a agent/storage/san/libsan.a agent/runtime/selinux/libselinux.a agent/storage/disk/libdisk.a api/client/libclient.a \
	api/machinery/libmachinery.a net/libnet.a proto/libproto.a base/libbase.a $(MACHINERY_LIBS) $(NET_LIBS)
$(tests_unit_agent_check_volume_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
