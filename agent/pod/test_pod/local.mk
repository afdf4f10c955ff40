# agent/pod/test_pod: the pod with which a node proves that it can run pods. It is a static pod, so
# it is in their library.
agent_pod_static_libstatic_a_SOURCES += \
	agent/pod/test_pod/test_pod.c \
	agent/pod/test_pod/test_pod.h \
	agent/pod/test_pod/test_pod_step.c \
	agent/pod/test_pod/test_pod_step.h
