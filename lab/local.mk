# lab: test clusters on one machine. The table of commands names their functions, and they use the
# client of the commands, so both are one library.
cli_libcli_a_SOURCES += \
	lab/damaged_disk.c \
	lab/damaged_disk.h \
	lab/dev/dev.c \
	lab/dev/dev_cluster.c \
	lab/dev/dev_cluster.h \
	lab/down.c \
	lab/drill/application.c \
	lab/drill/application.h \
	lab/drill/drill.c \
	lab/drill/drill_impl.h \
	lab/drill/h2_client.c \
	lab/drill/h2_client.h \
	lab/drill/lease_holder.c \
	lab/drill/lease_holder.h \
	lab/drill/pods.c \
	lab/drill/pods.h \
	lab/drill/renewal.c \
	lab/drill/renewal.h \
	lab/drill/report.c \
	lab/drill/report.h \
	lab/drill/samples.c \
	lab/drill/samples.h \
	lab/drill/scene.c \
	lab/drill/steps.c \
	lab/drill/steps.h \
	lab/drill/traffic.c \
	lab/drill/traffic.h \
	lab/drill/trial.c \
	lab/drill/waiters.c \
	lab/drill/waiters.h \
	lab/fault.c \
	lab/fault.h \
	lab/grey_network.c \
	lab/grey_network.h \
	lab/images.c \
	lab/images.h \
	lab/network.c \
	lab/network.h \
	lab/throttle.c \
	lab/throttle.h \
	lab/traced_disk.c \
	lab/traced_disk.h \
	lab/up.c
