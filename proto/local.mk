# proto: message definitions. Two parts: the Kubernetes kinds (k8s/, gen/, tables) and our own messages (etcd/, tripod/).

# --- Kubernetes kinds: k8s/*.proto -> proto/gen -> const tables ---
noinst_LIBRARIES += proto/libk8s.a
noinst_PROGRAMS += proto/gen/protoc-gen-tripod

proto_k8s_files = $(proto_files.proto.k8s)
EXTRA_DIST += proto/k8s/README.md proto/upstream

proto_gen_out = proto/out/options.pb-c.c proto/out/options.pb-c.h \
	proto/out/google/protobuf/descriptor.pb-c.c proto/out/google/protobuf/descriptor.pb-c.h \
	proto/out/google/protobuf/compiler/plugin.pb-c.c proto/out/google/protobuf/compiler/plugin.pb-c.h
proto_k8s_out = proto/out/k8s_tables.c proto/out/k8s_ids.h proto/out/k8s_hooks.tbl
CLEANFILES += $(proto_gen_out) $(proto_k8s_out) proto/out/options.stamp proto/out/k8s.stamp proto/gen/run

# A stamp is as old as the beginning of its recipe, and the recipes that do nothing make GNU make look at the files again.
$(proto_gen_out): proto/out/options.stamp
	@:
proto/out/options.stamp: proto/options.proto
	$(AM_V_GEN)$(MKDIR_P) proto/out && touch $@.t && $(PROTOC_C) -I$(top_srcdir)/proto --c_out=proto/out \
		$(top_srcdir)/proto/options.proto google/protobuf/descriptor.proto google/protobuf/compiler/plugin.proto && \
		mv $@.t $@

proto_gen_protoc_gen_tripod_SOURCES = proto/gen/main.c $(c_files.proto.gen)
nodist_proto_gen_protoc_gen_tripod_SOURCES = $(proto_gen_out)
proto_gen_protoc_gen_tripod_CFLAGS = $(AM_CFLAGS) $(PROTOBUF_C_CFLAGS)
proto_gen_protoc_gen_tripod_LDADD = base/libbase.a $(PROTOBUF_C_LIBS)
# The generated headers must be there before any of these is compiled.
$(proto_gen_protoc_gen_tripod_OBJECTS): proto/out/options.stamp

# Goals that do not build `all`, such as check-programs, make these before they compile anything.
BUILT_SOURCES += $(proto_k8s_out)
$(proto_k8s_out): proto/out/k8s.stamp
	@:
proto/gen/run: proto/gen/protoc-gen-tripod$(EXEEXT)
	$(AM_V_GEN)printf '#!/bin/sh\nexec %s %s\n' '$(EMULATOR)' '$(abs_top_builddir)/$<' >$@.t && chmod +x $@.t && mv $@.t $@
protoc_tripod = $(PROTOC) -I$(top_srcdir)/proto --plugin=protoc-gen-tripod=proto/gen/run
proto/out/k8s.stamp: $(proto_k8s_files) proto/options.proto proto/gen/run
	$(AM_V_GEN)touch $@.t && $(protoc_tripod) --tripod_out=proto/out $(proto_k8s_files:proto/%=%) && mv $@.t $@

# The numbers of fields: see numbers.h. Names of messages may repeat between sets.
number_sets = k8s store etcd descriptor
k8s_set = $(proto_k8s_files:proto/%=%)
store_set = tripod/log.proto tripod/peer.proto tripod/idle.proto
etcd_set = etcd/kv.proto etcd/rpc.proto
descriptor_set = google/protobuf/descriptor.proto
number_headers = $(number_sets:%=proto/out/%_numbers.h)
BUILT_SOURCES += $(number_headers)
CLEANFILES += $(number_headers)
$(number_headers): proto/out/%_numbers.h: $(proto_files.proto) proto/gen/run
	$(AM_V_GEN)$(protoc_tripod) --tripod_out=$(@F):proto/out $($*_set)

proto_libk8s_a_SOURCES = proto/kubernetes_version.h proto/numbers.h proto/tables.h
nodist_proto_libk8s_a_SOURCES = $(proto_k8s_out)

# --- our own messages ---

# protoc-c: proto/<directory>/<file>.proto becomes proto/out/<directory>/<file>.pb-c.[ch] in the build directory, included as
# "proto/out/<directory>/<file>.pb-c.h". List a new file in pb_c.
pb_c =
pb_c_h = $(pb_c:%=proto/out/%.pb-c.h)
BUILT_SOURCES += $(pb_c_h)
CLEANFILES += $(pb_c:%=proto/out/%.pb-c.h) $(pb_c:%=proto/out/%.pb-c.c)

proto/out/%.pb-c.c proto/out/%.pb-c.h: $(top_srcdir)/proto/%.proto
	@$(MKDIR_P) proto/out
	$(AM_V_GEN)$(PROTOC_C) -I$(top_srcdir)/proto --c_out=proto/out $<

noinst_LIBRARIES += proto/libproto.a
proto_libproto_a_SOURCES =
nodist_proto_libproto_a_SOURCES =

# ---- tripod/: the store's log and peer link ----
pb_c += tripod/log tripod/peer tripod/idle
EXTRA_DIST += proto/tripod/log.proto proto/tripod/peer.proto proto/tripod/idle.proto
nodist_proto_libproto_a_SOURCES += proto/out/tripod/log.pb-c.c proto/out/tripod/peer.pb-c.c proto/out/tripod/idle.pb-c.c

# ---- tripod/backup: the content of backup files ----
pb_c += tripod/backup
EXTRA_DIST += proto/tripod/backup.proto
nodist_proto_libproto_a_SOURCES += proto/out/tripod/backup.pb-c.c

# ---- encryption at rest: the record of keys, and what a master calls of KMS plugins ----
pb_c += tripod/encryption kms/v2
EXTRA_DIST += proto/tripod/encryption.proto proto/kms/v2.proto
nodist_proto_libproto_a_SOURCES += proto/out/tripod/encryption.pb-c.c proto/out/kms/v2.pb-c.c

# ---- tripod/claim: addresses of load balancers, between nodes ----
pb_c += tripod/claim
EXTRA_DIST += proto/tripod/claim.proto
nodist_proto_libproto_a_SOURCES += proto/out/tripod/claim.pb-c.c

# ---- tripod/orders: upgrades and reboots of single machines ----
pb_c += tripod/orders tripod/reboots tripod/credentials
EXTRA_DIST += proto/tripod/orders.proto proto/tripod/reboots.proto proto/tripod/credentials.proto
nodist_proto_libproto_a_SOURCES += proto/out/tripod/orders.pb-c.c proto/out/tripod/reboots.pb-c.c proto/out/tripod/credentials.pb-c.c proto/out/tripod/orders.desc.c
BUILT_SOURCES += proto/out/tripod/orders.desc.h
CLEANFILES += proto/out/tripod/orders.desc.bin proto/out/tripod/orders.desc.c proto/out/tripod/orders.desc.h

proto/out/tripod/orders.desc.bin: $(top_srcdir)/proto/tripod/orders.proto $(top_srcdir)/proto/tripod/reboots.proto \
		$(top_srcdir)/proto/tripod/credentials.proto
	@$(MKDIR_P) proto/out/tripod
	$(AM_V_GEN)$(PROTOC) -I$(top_srcdir)/proto --include_imports --descriptor_set_out=$@ tripod/orders.proto
proto/out/tripod/orders.desc.h: proto/out/tripod/orders.desc.bin
	$(AM_V_GEN)printf '#include <stdint.h>\nextern const uint8_t tripod_orders_desc[];\n#define TRIPOD_ORDERS_DESC_LEN %d\n' \
		`wc -c < proto/out/tripod/orders.desc.bin` > $@
proto/out/tripod/orders.desc.c: proto/out/tripod/orders.desc.bin proto/out/tripod/orders.desc.h
	$(AM_V_GEN){ printf '#include "proto/out/tripod/orders.desc.h"\nconst uint8_t tripod_orders_desc[] = {\n'; \
		od -An -v -tx1 proto/out/tripod/orders.desc.bin | sed 's/ \(..\)/0x\1,/g'; printf '};\n'; } > $@

# ---- etcd/: the public API of etcd 3.5, and its descriptors for server reflection ----
pb_c += etcd/kv etcd/auth etcd/rpc
EXTRA_DIST += proto/etcd/kv.proto proto/etcd/auth.proto proto/etcd/rpc.proto
nodist_proto_libproto_a_SOURCES += \
	proto/out/etcd/kv.pb-c.c proto/out/etcd/auth.pb-c.c proto/out/etcd/rpc.pb-c.c proto/out/etcd/rpc.desc.c
BUILT_SOURCES += proto/out/etcd/rpc.desc.h
CLEANFILES += proto/out/etcd/rpc.desc.bin proto/out/etcd/rpc.desc.c proto/out/etcd/rpc.desc.h

proto/out/etcd/rpc.desc.bin: $(top_srcdir)/proto/etcd/kv.proto $(top_srcdir)/proto/etcd/auth.proto $(top_srcdir)/proto/etcd/rpc.proto
	@$(MKDIR_P) proto/out/etcd
	$(AM_V_GEN)$(PROTOC) -I$(top_srcdir)/proto --include_imports --descriptor_set_out=$@ etcd/rpc.proto
proto/out/etcd/rpc.desc.h: proto/out/etcd/rpc.desc.bin
	$(AM_V_GEN)printf '#include <stdint.h>\nextern const uint8_t etcd_rpc_desc[];\n#define ETCD_RPC_DESC_LEN %d\n' \
		`wc -c < proto/out/etcd/rpc.desc.bin` > $@
proto/out/etcd/rpc.desc.c: proto/out/etcd/rpc.desc.bin proto/out/etcd/rpc.desc.h
	$(AM_V_GEN){ printf '#include "proto/out/etcd/rpc.desc.h"\nconst uint8_t etcd_rpc_desc[] = {\n'; \
		od -An -v -tx1 proto/out/etcd/rpc.desc.bin | sed 's/ \(..\)/0x\1,/g'; printf '};\n'; } > $@

# ---- grpc/: health and server reflection, and their descriptors for reflection itself ----
pb_c += grpc/health grpc/reflection_v1
proto_grpc_files = proto/grpc/health.proto proto/grpc/reflection_v1.proto proto/grpc/reflection_v1alpha.proto
EXTRA_DIST += $(proto_grpc_files)
nodist_proto_libproto_a_SOURCES += \
	proto/out/grpc/health.pb-c.c proto/out/grpc/reflection_v1.pb-c.c proto/out/grpc/grpc.desc.c
BUILT_SOURCES += proto/out/grpc/grpc.desc.h
CLEANFILES += proto/out/grpc/grpc.desc.bin proto/out/grpc/grpc.desc.c proto/out/grpc/grpc.desc.h

proto/out/grpc/grpc.desc.bin: $(proto_grpc_files)
	@$(MKDIR_P) proto/out/grpc
	$(AM_V_GEN)$(PROTOC) -I$(top_srcdir)/proto --include_imports --descriptor_set_out=$@ \
		grpc/health.proto grpc/reflection_v1.proto grpc/reflection_v1alpha.proto
proto/out/grpc/grpc.desc.h: proto/out/grpc/grpc.desc.bin
	$(AM_V_GEN)printf '#include <stdint.h>\nextern const uint8_t grpc_desc[];\n#define GRPC_DESC_LEN %d\n' \
		`wc -c < proto/out/grpc/grpc.desc.bin` > $@
proto/out/grpc/grpc.desc.c: proto/out/grpc/grpc.desc.bin proto/out/grpc/grpc.desc.h
	$(AM_V_GEN){ printf '#include "proto/out/grpc/grpc.desc.h"\nconst uint8_t grpc_desc[] = {\n'; \
		od -An -v -tx1 proto/out/grpc/grpc.desc.bin | sed 's/ \(..\)/0x\1,/g'; printf '};\n'; } > $@

# ---- csi/: what a node calls of CSI drivers ----
pb_c += csi/node csi/registration
EXTRA_DIST += proto/csi/node.proto proto/csi/registration.proto
nodist_proto_libproto_a_SOURCES += proto/out/csi/node.pb-c.c proto/out/csi/registration.pb-c.c

# ---- kubelet/: device plugins, DRA drivers and the pod resources API ----
pb_c += kubelet/device_plugin kubelet/dra kubelet/pod_resources
EXTRA_DIST += proto/kubelet/device_plugin.proto proto/kubelet/dra.proto proto/kubelet/pod_resources.proto
nodist_proto_libproto_a_SOURCES += \
	proto/out/kubelet/device_plugin.pb-c.c proto/out/kubelet/dra.pb-c.c proto/out/kubelet/pod_resources.pb-c.c

# ---- kubelet/pods_api: the pods of a node, for programs on it ----
pb_c += kubelet/pods_api
EXTRA_DIST += proto/kubelet/pods_api.proto
nodist_proto_libproto_a_SOURCES += proto/out/kubelet/pods_api.pb-c.c

# ---- kubelet/cri: what a node calls of container runtimes ----
pb_c += kubelet/cri
EXTRA_DIST += proto/kubelet/cri.proto
nodist_proto_libproto_a_SOURCES += proto/out/kubelet/cri.pb-c.c

# ---- tripod/state: the cluster's state over gRPC ----
pb_c += tripod/state google/protobuf/any google/protobuf/field_mask
# For clients: everything that the service's messages import or contain.
nobase_dist_pkgdata_DATA = proto/tripod/state.proto proto/options.proto $(proto_k8s_files)
nodist_proto_libproto_a_SOURCES += proto/out/google/protobuf/any.pb-c.c proto/out/google/protobuf/field_mask.pb-c.c
nodist_proto_libproto_a_SOURCES += proto/out/tripod/state.pb-c.c
nodist_proto_libproto_a_SOURCES += proto/out/tripod/state.desc.c
BUILT_SOURCES += proto/out/tripod/state.desc.h
CLEANFILES += proto/out/tripod/state.desc.bin proto/out/tripod/state.desc.c proto/out/tripod/state.desc.h

proto/out/google/protobuf/%.pb-c.c proto/out/google/protobuf/%.pb-c.h:
	@$(MKDIR_P) proto/out
	$(AM_V_GEN)$(PROTOC_C) -I$(top_srcdir)/proto --c_out=proto/out google/protobuf/$*.proto

# With the kinds, for objects in an Any. The bytes are read-only data, which only reflection touches.
proto/out/tripod/state.desc.bin: $(nobase_dist_pkgdata_DATA)
	@$(MKDIR_P) proto/out/tripod
	$(AM_V_GEN)$(PROTOC) -I$(top_srcdir)/proto --include_imports --descriptor_set_out=$@ $(nobase_dist_pkgdata_DATA:proto/%=%)
proto/out/tripod/state.desc.h: proto/out/tripod/state.desc.bin
	$(AM_V_GEN)printf '#include <stdint.h>\nextern const uint8_t tripod_state_desc[];\n#define TRIPOD_STATE_DESC_LEN %d\n' \
		`wc -c < proto/out/tripod/state.desc.bin` > $@
proto/out/tripod/state.desc.c: proto/out/tripod/state.desc.bin proto/out/tripod/state.desc.h
	$(AM_V_GEN){ printf '#include "proto/out/tripod/state.desc.h"\nconst uint8_t tripod_state_desc[] = {\n'; \
		od -An -v -tx1 proto/out/tripod/state.desc.bin | sed 's/ \(..\)/0x\1,/g'; printf '};\n'; } > $@

# ---- tripod/agent: the session of an agent ----
pb_c += tripod/agent
EXTRA_DIST += proto/tripod/agent.proto
nodist_proto_libproto_a_SOURCES += proto/out/tripod/agent.pb-c.c proto/out/tripod/agent.desc.c
BUILT_SOURCES += proto/out/tripod/agent.desc.h
CLEANFILES += proto/out/tripod/agent.desc.bin proto/out/tripod/agent.desc.c proto/out/tripod/agent.desc.h

proto/out/tripod/agent.desc.bin: $(top_srcdir)/proto/tripod/agent.proto
	@$(MKDIR_P) proto/out/tripod
	$(AM_V_GEN)$(PROTOC) -I$(top_srcdir)/proto --include_imports --descriptor_set_out=$@ tripod/agent.proto
proto/out/tripod/agent.desc.h: proto/out/tripod/agent.desc.bin
	$(AM_V_GEN)printf '#include <stdint.h>\nextern const uint8_t tripod_agent_desc[];\n#define TRIPOD_AGENT_DESC_LEN %d\n' \
		`wc -c < proto/out/tripod/agent.desc.bin` > $@
proto/out/tripod/agent.desc.c: proto/out/tripod/agent.desc.bin proto/out/tripod/agent.desc.h
	$(AM_V_GEN){ printf '#include "proto/out/tripod/agent.desc.h"\nconst uint8_t tripod_agent_desc[] = {\n'; \
		od -An -v -tx1 proto/out/tripod/agent.desc.bin | sed 's/ \(..\)/0x\1,/g'; printf '};\n'; } > $@

# ---- tripod/join: machines that join a cluster ----
pb_c += tripod/join
EXTRA_DIST += proto/tripod/join.proto
nodist_proto_libproto_a_SOURCES += proto/out/tripod/join.pb-c.c proto/out/tripod/join.desc.c
BUILT_SOURCES += proto/out/tripod/join.desc.h
CLEANFILES += proto/out/tripod/join.desc.bin proto/out/tripod/join.desc.c proto/out/tripod/join.desc.h

proto/out/tripod/join.desc.bin: $(top_srcdir)/proto/tripod/join.proto
	@$(MKDIR_P) proto/out/tripod
	$(AM_V_GEN)$(PROTOC) -I$(top_srcdir)/proto --include_imports --descriptor_set_out=$@ tripod/join.proto
proto/out/tripod/join.desc.h: proto/out/tripod/join.desc.bin
	$(AM_V_GEN)printf '#include <stdint.h>\nextern const uint8_t tripod_join_desc[];\n#define TRIPOD_JOIN_DESC_LEN %d\n' \
		`wc -c < proto/out/tripod/join.desc.bin` > $@
proto/out/tripod/join.desc.c: proto/out/tripod/join.desc.bin proto/out/tripod/join.desc.h
	$(AM_V_GEN){ printf '#include "proto/out/tripod/join.desc.h"\nconst uint8_t tripod_join_desc[] = {\n'; \
		od -An -v -tx1 proto/out/tripod/join.desc.bin | sed 's/ \(..\)/0x\1,/g'; printf '};\n'; } > $@
