# agent: the node agent. Each directory is a library.
include agent/storage/disk/local.mk
include agent/storage/backups/local.mk
include agent/storage/san/local.mk
include agent/runtime/selinux/local.mk
include agent/runtime/cri/local.mk
include agent/storage/csi/local.mk
include agent/pod/devices/local.mk
include agent/network/local.mk
include agent/node/session/local.mk
include agent/node/local.mk
include agent/node/preflight/local.mk
include agent/node/hollow/local.mk
include agent/server/local.mk
include agent/runtime/local.mk
include agent/pod/local.mk
include agent/runtime/image/local.mk
include agent/storage/volume/local.mk
include agent/node/eviction/local.mk
include agent/node/fencing/local.mk
include agent/storage/replicated/local.mk
include agent/network/bgp/local.mk
include agent/network/ingress/local.mk
include agent/node/shutdown/local.mk
include agent/pod/static/local.mk
include agent/pod/test_pod/local.mk
include agent/node/usage/local.mk

# The wiring of a node.
noinst_LIBRARIES += agent/libagent.a
agent_libagent_a_CPPFLAGS = $(AM_CPPFLAGS) $(PROTOBUF_C_CFLAGS)
agent_libagent_a_SOURCES = agent/agent.c agent/agent.h agent/machine.c agent/machine.h agent/machine_impl.h agent/machine_state.c
$(agent_libagent_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

# The main program. It uses daemon/, which uses the libraries above.
noinst_LIBRARIES += agent/libmain.a
agent_libmain_a_CPPFLAGS = $(AM_CPPFLAGS) $(YYJSON_CFLAGS) $(PROTOBUF_C_CFLAGS) $(OPENSSL_CFLAGS)
agent_libmain_a_SOURCES = agent/main.c agent/main.h
$(agent_libmain_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)

# Libraries to link.
AGENT_LIBS = agent/libagent.a agent/node/hollow/libhollow.a agent/node/libnode.a agent/node/preflight/libpreflight.a agent/node/session/libsession.a \
	agent/node/usage/libusage.a agent/server/libserver.a agent/storage/backups/libbackups.a agent/network/ingress/libingress.a agent/network/bgp/libbgp.a agent/node/eviction/libeviction.a agent/storage/replicated/libreplicated.a agent/node/fencing/libfencing.a agent/node/shutdown/libshutdown.a agent/pod/static/libstatic.a agent/pod/devices/libdevices.a agent/runtime/cri/libcri.a agent/pod/libpod.a agent/runtime/image/libimage.a agent/storage/volume/libvolume.a agent/storage/csi/libcsi.a agent/network/libnetwork.a \
	agent/runtime/libruntime.a agent/storage/san/libsan.a agent/runtime/selinux/libselinux.a agent/storage/disk/libdisk.a
AGENT_LDADD = $(NETWORK_LIBS)
