# agent/runtime/image: images of containers, from archives and registries.
noinst_LIBRARIES += agent/runtime/image/libimage.a
agent_runtime_image_libimage_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS) $(ARCHIVE_CFLAGS) $(CURL_CFLAGS)
agent_runtime_image_libimage_a_SOURCES = \
	agent/runtime/image/image.h \
	agent/runtime/image/image_archive.c \
	agent/runtime/image/image_archive.h \
	agent/runtime/image/image_attributes.c \
	agent/runtime/image/image_attributes.h \
	agent/runtime/image/image_auth.c \
	agent/runtime/image/image_auth.h \
	agent/runtime/image/image_below.c \
	agent/runtime/image/image_below.h \
	agent/runtime/image/image_blobs.c \
	agent/runtime/image/image_blobs.h \
	agent/runtime/image/image_builtin.c \
	agent/runtime/image/image_builtin.h \
	agent/runtime/image/image_build.c \
	agent/runtime/image/image_child.c \
	agent/runtime/image/image_child.h \
	agent/runtime/image/image_documents.c \
	agent/runtime/image/image_documents.h \
	agent/runtime/image/image_index.c \
	agent/runtime/image/image_index.h \
	agent/runtime/image/image_install.c \
	agent/runtime/image/image_install.h \
	agent/runtime/image/image_layers.c \
	agent/runtime/image/image_layers.h \
	agent/runtime/image/image_library.c \
	agent/runtime/image/image_library.h \
	agent/runtime/image/image_manifest.c \
	agent/runtime/image/image_manifest.h \
	agent/runtime/image/image_orphans.c \
	agent/runtime/image/image_pull.c \
	agent/runtime/image/image_pull.h \
	agent/runtime/image/image_ref.c \
	agent/runtime/image/image_ref.h \
	agent/runtime/image/image_registry.c \
	agent/runtime/image/image_registry.h \
	agent/runtime/image/image_select.c \
	agent/runtime/image/image_select.h \
	agent/runtime/image/image_unpack.c \
	agent/runtime/image/image_unpack.h \
	agent/runtime/image/image_use.c \
	agent/runtime/image/image_volume.c \
	agent/runtime/image/image_volume.h \
	agent/runtime/image/images.c \
	agent/runtime/image/collect_step.h \
	agent/runtime/image/images_collect.c \
	agent/runtime/image/images_ensure.c \
	agent/runtime/image/images_impl.h \
	agent/runtime/image/images_import.c \
	agent/runtime/image/images_socket.c \
	agent/runtime/image/images_socket.h \
	agent/runtime/image/images_watch.c \
	agent/runtime/image/jobs/channel.c \
	agent/runtime/image/jobs/channel.h \
	agent/runtime/image/jobs/fields.c \
	agent/runtime/image/jobs/fields.h \
	agent/runtime/image/jobs/messages.c \
	agent/runtime/image/jobs/messages.h \
	agent/runtime/image/sharing/fetch.c \
	agent/runtime/image/sharing/fetch.h \
	agent/runtime/image/sharing/grants.c \
	agent/runtime/image/sharing/grants.h \
	agent/runtime/image/sharing/holder.h \
	agent/runtime/image/sharing/holder_blob.c \
	agent/runtime/image/sharing/holder_offer.c \
	agent/runtime/image/sharing/parts.c \
	agent/runtime/image/sharing/parts.h \
	agent/runtime/image/sources/provider_documents.c \
	agent/runtime/image/sources/provider_documents.h \
	agent/runtime/image/sources/providers.c \
	agent/runtime/image/sources/providers.h \
	agent/runtime/image/sources/registries.h \
	agent/runtime/image/sources/registries_parse.c \
	agent/runtime/image/sources/registries_route.c \
	agent/runtime/image/sources/settings_kept.c \
	agent/runtime/image/sources/settings_kept.h \
	agent/runtime/image/sources/settings_yaml.c \
	agent/runtime/image/sources/settings_yaml.h \
	agent/runtime/image/sources/sources.c \
	agent/runtime/image/sources/sources.h
$(agent_runtime_image_libimage_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

check_PROGRAMS += tests/unit/agent/check-image
tests_unit_agent_check_image_CPPFLAGS = $(agent_runtime_image_libimage_a_CPPFLAGS)
tests_unit_agent_check_image_SOURCES = \
	api/server/proxy/image_offers.c \
	tests/lib/fake_client.c \
	tests/lib/fake_client.h \
	tests/lib/fake_clock.c \
	tests/lib/fake_clock.h \
	tests/unit/agent/image_documents.c \
	tests/unit/agent/image_files.c \
	tests/unit/agent/image_jail.c \
	tests/unit/agent/image_sharing.c \
	tests/unit/agent/image_sources.c \
	tests/unit/agent/image_store.c \
	tests/unit/agent/images.c \
	tests/unit/agent/layer_file.c \
	tests/unit/agent/layer_file.h
tests_unit_agent_check_image_LDADD = tests/lib/libtest.a agent/runtime/image/libimage.a agent/storage/disk/libdisk.a api/client/libclient.a api/machinery/libmachinery.a net/libnet.a \
	proto/libproto.a base/libbase.a $(MACHINERY_LIBS) $(NET_LIBS)
$(tests_unit_agent_check_image_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

# ---- fuzzing: see tests/fuzz/fuzz_image.c ----
tests_fuzz_fuzz_image_CPPFLAGS = $(agent_runtime_image_libimage_a_CPPFLAGS)
tests_fuzz_fuzz_image_SOURCES = api/server/proxy/image_offers.c tests/fuzz/fuzz.h tests/fuzz/fuzz_image.c tests/fuzz/replay.c
tests_fuzz_fuzz_image_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_image_LDADD = agent/runtime/image/libimage.a agent/storage/disk/libdisk.a api/machinery/libmachinery.a net/libnet.a proto/libproto.a $(MACHINERY_LIBS) $(NET_LIBS)
$(tests_fuzz_fuzz_image_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
