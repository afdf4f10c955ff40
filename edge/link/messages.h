/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The messages between the agent and the processes of edge/. Both run the same program file, so the
 * format has no versions. Pure. Reading accepts arbitrary bytes, and a message that was read is within
 * the bounds that are stated here.
 */
#ifndef EDGE_LINK_MESSAGES_H
#define EDGE_LINK_MESSAGES_H

#include "api/machinery/tripod/traffic.h"
#include "base/fields.h"
#include "base/ip.h"
#include "edge/announce/election.h"
#include "net/tls/tls_keeper.h"

#define EDGE_COMMAND    "__edge" /* Its argument is one of the next. */
#define EDGE_SERVICES   "services"
#define EDGE_LOGINS     "logins"
#define EDGE_LISTENER   "listener"
#define EDGE_TRAFFIC    "traffic"
#define EDGE_PROBES     "probes"
#define EDGE_ANNOUNCE   "announce"
#define EDGE_CHANNEL_FD 3
#define EDGE_EXIT_MS    2000 /* From the end of the channel to SIGKILL. */

#define EDGE_COUNTS       45 /* See metrics.h. */
#define EDGE_UPSTREAMS    3
#define EDGE_WORD_BYTES   32
#define EDGE_TOKEN_BYTES  ((size_t)64 * 1024)
#define EDGE_REASON_BYTES ((size_t)1024) /* An event of a pod holds no more. */

/* "Up" is towards the agent. All others go down. The union's member is named after the colon. */
enum edge_type {
	EDGE_PING,
	EDGE_PONG, /* Up: counts. */

	EDGE_DNS_ZONE,  /* zone; before the other messages of DNS. */
	EDGE_DNS_BEGIN, /* The rows until EDGE_DNS_END replace all earlier ones. */
	EDGE_DNS_END,
	EDGE_DNS_ROW,        /* text: a line of dns_text.h. */
	EDGE_DNS_NO_SERVICE, /* text: "namespace/name". */
	EDGE_DNS_NO_SLICE,   /* The same. */
	EDGE_DNS_SETTINGS,   /* text: the ConfigMap in JSON; empty = none. */
	EDGE_DNS_NODES,      /* clients: nodes and their ranges. */
	EDGE_DNS_PODS,       /* clients: pods of this node. */
	EDGE_DNS_UPSTREAMS,  /* upstreams */
	EDGE_DNS_UDP,        /* With a socket. */
	EDGE_DNS_TCP,        /* With a socket. */

	EDGE_HEALTH_OPEN,     /* port, with a socket. */
	EDGE_HEALTH_CLOSE,    /* port */
	EDGE_HEALTH_QUESTION, /* Up: question. */
	EDGE_HEALTH_ANSWER,   /* answer */

	EDGE_LOGIN_USERS,     /* users; they replace those of the same name. */
	EDGE_LOGIN_INGRESSES, /* ingresses; users that none of them names are dropped. */
	EDGE_LOGIN_SOCKET,    /* With a socket. */

	EDGE_PORT_SOCKET,   /* With a socket that listens. */
	EDGE_PORT_CLIENT,   /* Up: client. The listener waits for EDGE_PORT_SERVE or _DROP. */
	EDGE_PORT_IDENTITY, /* identity, for all further connections. */
	EDGE_PORT_SERVE,    /* process, with the socket of its own channel. */
	EDGE_PORT_DROP,
	EDGE_PORT_KILL,       /* process; it may have ended. */
	EDGE_PORT_NO_PROCESS, /* Up: a fork has failed. */

	/* On the channel of one connection. */
	EDGE_SIGN,      /* Up: signing. */
	EDGE_SIGNATURE, /* text */
	EDGE_PROOF,     /* Up: text, the handshake of a client with a certificate. */
	EDGE_ANONYMOUS, /* Up: the handshake is complete, without one. */
	EDGE_REQUEST,   /* Up: request. */
	EDGE_ADMITTED,  /* With a socket to the agent's HTTP server. */
	EDGE_REFUSED,   /* answer */

	EDGE_TRAFFIC_PIPE,   /* With the pipe of HAProxy's log. */
	EDGE_TRAFFIC_COUNTS, /* Up: traffic, since the last one for its route. */

	EDGE_PROBE_START,  /* probe */
	EDGE_PROBE_CANCEL, /* probe_id; it may have ended. */
	EDGE_PROBE_RESULT, /* Up: result. */

	EDGE_ANNOUNCE_ADDRESSES, /* addresses; the first message. An empty list ends the process. */
	EDGE_ANNOUNCE_RESUME,    /* claim: the previous process held this address. */
	EDGE_ANNOUNCE_ARP,       /* interface, with a packet socket; before the next three. */
	EDGE_ANNOUNCE_CLAIMS,    /* With the socket of the claims. */
	EDGE_ANNOUNCE_GROUPS,    /* With a socket to join multicast groups; before the next. */
	EDGE_ANNOUNCE_NDP,       /* With a packet socket. */
	EDGE_ANNOUNCE_CHANGE,    /* Up: claim; the node has taken or lost an address. */
	EDGE_ANNOUNCE_NO_LINK,   /* Up: the interface went down, and the sockets are closed. */

	EDGE_NO_AGENT,        /* The sender is a standby, and answers no questions. */
	EDGE_HEALTH_FALLBACK, /* answer, for the time without an agent. Its id is the port. */

	EDGE_DNS_NODE_NAME, /* node */

	EDGE_TYPE_COUNT,
};
/* Sets of types. */
#define EDGE_TYPE(type) (UINT64_C(1) << (type))
#define EDGE_ANY_TYPE   UINT64_MAX

enum edge_health_path {
	EDGE_PATH_OTHER,
	EDGE_PATH_HEALTHZ,
	EDGE_PATH_LIVEZ,
	EDGE_PATH_METRICS,
	EDGE_PATH_PROXY_MODE,
};

struct edge_question {
	uint64_t id;
	uint16_t port;
	enum edge_health_path path;
	bool prefers_protobuf;
};
struct edge_answer {
	uint64_t id;
	uint16_t status;
	const char *content_type;
	const char *weight; /* For load balancers; NULL = none. */
	struct bytes body;
};

struct edge_upstream {
	struct ip ip;
	uint32_t zone; /* Index of an interface; 0 = none. */
};

/* The users of a Secret: a file of htpasswd, or else a hash for each name. */
struct edge_users {
	const char *name;   /* Unique. */
	const char *secret; /* "namespace/name" */
	bool is_known;      /* The Secret, or its absence. */
	bool is_usable;     /* A user can log in. */
	struct bytes file;
	struct edge_user {
		const char *name;
		struct bytes hash;
	} * items;
	size_t count;
};
struct edge_ingress {
	const char *key; /* "namespace/name" */
	const char *realm;
	const char *users; /* Their name. */
};

/* What decides whether a client with a token may make its first request. All texts are edge_is_word. */
struct edge_request {
	const char *method,
		*route;    /* The first component of the path. At most EDGE_WORD_BYTES each. */
	size_t part_count; /* Components of the path. */
	const char *token; /* Not empty; at most EDGE_TOKEN_BYTES. */
};
/* Printable ASCII without blanks, of at most `max` bytes. */
bool edge_is_word(struct bytes text, size_t max);

enum edge_probe_kind {
	EDGE_HTTP_PROBE,
	EDGE_HTTP_HOOK,
	EDGE_GRPC_PROBE,
};
struct edge_probe {
	uint64_t id;
	enum edge_probe_kind kind;
	const char *address; /* Numeric, with the port. */
	uint64_t timeout_ms; /* 0 = no limit. */
	const char *service; /* Only for gRPC. The others but user_agent are only for HTTP. */
	bool tls;
	const char *host; /* As the pod names it. */
	uint16_t port;
	const char *path, *user_agent;
	struct edge_header {
		const char *name;
		struct bytes value;
	} * headers;
	size_t header_count;
};

enum edge_verdict {
	EDGE_SUCCESS,
	EDGE_WARNING, /* A success with a reason. */
	EDGE_FAILURE,
	EDGE_UNKNOWN,   /* The request could not be made. */
	EDGE_UNREACHED, /* A failure before any request was sent: another address may be tried. */
};
struct edge_result {
	uint64_t id;
	enum edge_verdict verdict;
	struct bytes reason;       /* Any bytes, at most EDGE_REASON_BYTES. */
	const struct cause *cause; /* One of those of probes, or NULL. */
};

struct edge_message {
	enum edge_type type;
	int fd; /* Only for types with a socket. The sender keeps its own, the receiver owns this one. */
	union {
		int64_t counts[EDGE_COUNTS];
		struct bytes text;
		struct {
			const char *domain;
			struct ip address;
		} zone;
		struct {
			const char *name;
			struct ip addresses[2]; /* Both empty: the node is gone. */
		} node;
		struct {
			struct cidr *items;
			const char **namespaces; /* Of each item, for pods; else NULL. */
			size_t count;
		} clients;
		struct {
			struct edge_upstream items[EDGE_UPSTREAMS];
			size_t count;
			uint32_t cache_s; /* The key dnsCacheSeconds. */
		} upstreams;
		uint16_t port;
		struct edge_question question;
		struct edge_answer answer;
		struct edge_users users;
		struct {
			struct edge_ingress *items;
			size_t count;
		} ingresses;
		struct {
			struct ip ip; /* Not empty. */
			uint16_t port;
		} client;
		struct {
			struct bytes chain, authorities;
		} identity;
		struct {
			uint64_t id;
			const char *nonce;
		} process;
		struct tls_signing signing;
		struct edge_request request;
		struct route_traffic traffic; /* The route is "" or passes traffic_parse_route. */
		struct edge_probe probe;
		uint64_t probe_id;
		struct edge_result result;
		struct {
			struct ip node;
			struct election_address *items; /* Sorted; only `ip` and `rank`. */
			size_t count;
			struct link_neighbours neighbours;
		} addresses;
		struct {
			int index;
			uint8_t mac[6];
		} interface;
		struct election_claim claim;
	};
};

bool edge_type_has_socket(enum edge_type type);
void edge_message_write(const struct edge_message *m, struct buf *out);
/* PROTOCOL unless it is a valid message of one of these types. The result is in the arena, without its socket. */
struct err *edge_message_read(struct arena *a, struct bytes in, uint64_t types,
			      struct edge_message *ret) MUST_CHECK;

#endif
