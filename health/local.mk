# health: collects facts about a cluster, and judges them.
noinst_LIBRARIES += health/libhealth.a
health_libhealth_a_CPPFLAGS = $(daemon_libdaemon_a_CPPFLAGS)
health_libhealth_a_SOURCES = \
	health/checks.tbl \
	health/examine/examination.c \
	health/examine/examination.h \
	health/examine/examination_requests.c \
	health/examine/objects.c \
	health/examine/plan.c \
	health/examine/plan.h \
	health/examine/plan_requests.c \
	health/examine/protocol.c \
	health/examine/protocol.h \
	health/examine/sockets.c \
	health/examine/sockets.h \
	health/explain.c \
	health/explain.h \
	health/finding.c \
	health/finding.h \
	health/health.h \
	health/ingress/judge_acme.c \
	health/ingress/judge_ingresses.c \
	health/ingress/judge_routing.c \
	health/judge.c \
	health/judge.h \
	health/judge_likeness.c \
	health/judge_work.c \
	health/masters/judge_clocks.c \
	health/masters/judge_events.c \
	health/masters/judge_extensions.c \
	health/masters/judge_masters.c \
	health/masters/judge_store.c \
	health/network/destination.c \
	health/network/destination.h \
	health/network/judge_addresses.c \
	health/network/judge_destinations.c \
	health/network/judge_exposure.c \
	health/network/judge_firewall.c \
	health/network/judge_firewall.h \
	health/network/judge_network.c \
	health/network/judge_node_services.c \
	health/network/judge_policies.c \
	health/network/judge_services.c \
	health/network/judge_sockets.c \
	health/network/pod_paths.c \
	health/network/pod_paths.h \
	health/nodes/judge_crashes.c \
	health/nodes/judge_local.c \
	health/nodes/judge_local.h \
	health/nodes/judge_machines.c \
	health/nodes/judge_nodes.c \
	health/process/attempt.c \
	health/process/child.c \
	health/process/confine.c \
	health/process/confine.h \
	health/process/coverage.c \
	health/process/coverage.h \
	health/process/frame.h \
	health/process/judgement.c \
	health/process/judgement.h \
	health/process/launch.c \
	health/process/launch.h \
	health/process/steps.c \
	health/process/steps.h \
	health/storage/judge_storage_use.c \
	health/storage/judge_volumes.c \
	health/workloads/judge_access.c \
	health/workloads/judge_clients.c \
	health/workloads/judge_containers.c \
	health/workloads/judge_pods.c \
	health/workloads/judge_references.c \
	health/workloads/judge_scheduling.c \
	health/workloads/judge_setup.c \
	health/workloads/judge_workloads.c \
	health/workloads/references.c
$(health_libhealth_a_OBJECTS): proto/out/k8s.stamp | $(pb_c_h)
EXTRA_DIST += health/README.md
