# agent: the node agent. Its directories declare their tests and their other programs.
noinst_LIBRARIES += agent/libagent.a
agent_libagent_a_SOURCES = $(c_files.agent)
nodist_agent_libagent_a_SOURCES = $(ingress_lua_c)
libexec_PROGRAMS =

include agent/storage/backups/local.mk
include agent/runtime/cri/local.mk
include agent/storage/csi/local.mk
include agent/pod/devices/local.mk
include agent/network/local.mk
include agent/node/session/local.mk
include agent/node/local.mk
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
include agent/node/usage/local.mk
