# edge: the confined processes of a node. They share messages and tables with the agent's network, so
# they are in that library.
agent_network_libnetwork_a_SOURCES += \
	edge/dns/dns.h \
	edge/dns/dns_forward.c \
	edge/dns/dns_forward.h \
	edge/dns/dns_records.c \
	edge/dns/dns_server.c \
	edge/dns/dns_server.h \
	edge/dns/dns_tables.c \
	edge/dns/dns_tables.h \
	edge/dns/dns_wire.c \
	edge/health/health_server.c \
	edge/health/health_server.h \
	edge/link/channel.c \
	edge/link/channel.h \
	edge/link/link.c \
	edge/link/link.h \
	edge/link/messages.c \
	edge/link/messages.h \
	edge/link/metrics.c \
	edge/link/metrics.h \
	edge/logins/login_server.c \
	edge/logins/login_server.h \
	edge/logins/password.c \
	edge/logins/password.h \
	edge/main.c \
	edge/main.h
EXTRA_DIST += edge/README.md
