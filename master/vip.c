/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: answers ARP and neighbour discovery for the virtual IPs. A thread reads the requests that arrive on one
 * interface, and answers them while this master holds the addresses. A takeover sends three announcements of each,
 * 100 ms apart, since one frame may be lost while a switch learns the address. More follow, up to
 * ANNOUNCE_MAX_MS apart: a client that has missed those never asks again while its old master answers TCP.
 *
 * The same thread checks the setup (vip_link.h) every CHECK_MS, and makes it again if a part is gone.
 * Failure: while the setup cannot be made, the master runs without the virtual IP and keeps trying. At
 * a boot with DHCP its own address may come later than the process.
 */
#include "master/vip.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/backoff.h"
#include "base/log.h"
#include "base/progress.h"
#include "base/os/system_clock.h"
#include "master/vip_link.h"

#define LOG_COMPONENT "vip"

#define URGENT          3
#define ANNOUNCE_MS     100
#define ANNOUNCE_MAX_MS 5000
#define PAUSED_MS       200
#define CHECK_MS        2000

struct vip {
	pthread_t thread;
	struct vip_link link; /* The thread's, like the next four. */
	char *failure;        /* Why the setup failed, as it was logged; NULL: it did not. */
	uint64_t check_ms;
	uint64_t announce_ms; /* When the next announcement is due. */
	uint64_t announced;   /* Since the takeover. */
	int wake_fd;
	atomic_bool missing;
	atomic_bool hold;
	atomic_bool suspended;
	atomic_bool announce; /* Set by a takeover: announcements are due. */
	atomic_bool closing;
};

bool vip_is_held(const struct vip *v)
{
	return atomic_load(&v->hold) && !atomic_load(&v->suspended);
}

static void answer_arp(struct vip *v)
{
	struct arp_request request;

	if (arp_read_request(&v->link.arp, &request) &&
	    memcmp(request.target, v->link.v4, 4) == 0 && vip_is_held(v))
		arp_reply(&v->link.arp, &request);
}

static void answer_solicitation(struct vip *v)
{
	struct ndp_solicitation s;

	if (ndp_read_solicitation(&v->link.ndp, &s) && memcmp(s.target, v->link.v6, 16) == 0 &&
	    vip_is_held(v))
		ndp_reply(&v->link.ndp, &s);
}

static void announce_addresses(struct vip *v)
{
	if (v->link.arp.fd >= 0)
		arp_announce(&v->link.arp, v->link.v4);
	if (v->link.ndp.fd >= 0)
		ndp_announce(&v->link.ndp, v->link.v6);
}

static void wake_thread(void *data)
{
	const struct vip *v = data;
	uint64_t one = 1;

	(void)!write(v->wake_fd, &one, sizeof(one));
}

static void set_up(struct vip *v)
{
	scoped_err struct err *e = vip_link_open(&v->link);

	if (e != NULL && (v->failure == NULL || strcmp(v->failure, e->message) != 0))
		log_warn("no virtual IP on this master, trying again", LOG_ERR(e));
	if (e == NULL && atomic_load(&v->missing))
		log_info("the virtual IP is set up");
	free(v->failure);
	v->failure = e != NULL ? mem_strdup(e->message) : NULL;
	atomic_store(&v->missing, e != NULL);
	if (e == NULL)
		atomic_store(&v->announce, true);
}

static void check_setup(struct vip *v)
{
	uint64_t now_ms = system_monotonic_ms();

	if (now_ms < v->check_ms)
		return;
	v->check_ms = now_ms + CHECK_MS;
	if (!atomic_load(&v->missing)) {
		scoped_err struct err *e = vip_link_check(&v->link);

		if (e == NULL)
			return;
		log_warn("the setup of the virtual IP was lost", LOG_ERR(e));
		atomic_store(&v->missing, true);
	}
	set_up(v);
}

/* Returns the time until the next announcement. */
static uint64_t announce_if_due(struct vip *v)
{
	const uint64_t now_ms = system_monotonic_ms();

	if (atomic_exchange(&v->announce, false)) {
		v->announce_ms = now_ms;
		v->announced = 0;
	}
	if (!vip_is_held(v))
		return CHECK_MS;
	if (now_ms < v->announce_ms)
		return v->announce_ms - now_ms;
	/* After a pause of the process, it takes a moment to learn that another master leads. */
	if (now_ms - v->announce_ms < PAUSED_MS)
		announce_addresses(v);
	v->announce_ms = now_ms + backoff_after(max(v->announced++, UINT64_C(1)), ANNOUNCE_MS,
						ANNOUNCE_MAX_MS);
	return v->announce_ms - now_ms;
}

static void *vip_run(void *data)
{
	struct vip *v = data;
	uint64_t wakes;

	pthread_setname_np(pthread_self(), "vip");
	progress_register("vip");
	progress_set_wake(wake_thread, v);
	while (!atomic_load(&v->closing)) {
		struct pollfd fds[] = { { .fd = v->wake_fd, .events = POLLIN },
					{ .fd = v->link.arp.fd, .events = POLLIN },
					{ .fd = v->link.ndp.fd, .events = POLLIN } };
		int n;

		progress_beat();
		n = poll(fds, ARRAY_SIZE(fds), (int)min(announce_if_due(v), (uint64_t)CHECK_MS));
		if (n > 0 && fds[0].revents != 0)
			(void)!read(v->wake_fd, &wakes, sizeof(wakes));
		if (n > 0 && fds[1].revents != 0)
			answer_arp(v);
		if (n > 0 && fds[2].revents != 0)
			answer_solicitation(v);
		/* After a takeover's first announcements, which must not wait. */
		if (!atomic_load(&v->announce) && (!vip_is_held(v) || v->announced >= URGENT)) {
			/* It needs the kernel's RTNL lock, which is held for seconds while many
			 * pods start. That is no reason to give up leadership. */
			progress_slow_begin();
			check_setup(v);
			progress_slow_end();
		}
	}
	progress_unregister();
	return NULL;
}

static void vip_free(struct vip *v)
{
	vip_link_deinit(&v->link);
	if (v->wake_fd >= 0)
		close(v->wake_fd);
	free(v->failure);
	free(v);
}

struct err *vip_open(const struct vip_config *config, struct vip **ret)
{
	struct vip *v = NEW(struct vip);
	struct err *e = vip_link_init(&v->link, config);

	v->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (e == NULL && v->wake_fd < 0)
		e = err_errno(errno, "cannot create an eventfd");
	if (e == NULL)
		set_up(v);
	if (e == NULL && pthread_create(&v->thread, NULL, vip_run, v) != 0)
		e = err_new(ERR_INTERNAL, "cannot start a thread");
	if (e != NULL) {
		vip_free(v);
		return e;
	}
	*ret = v;
	return NULL;
}

const atomic_bool *vip_missing(const struct vip *v)
{
	return &v->missing;
}

static void set_held(struct vip *v, atomic_bool *which, bool value)
{
	if (atomic_exchange(which, value) == value)
		return;
	if (vip_is_held(v))
		atomic_store(&v->announce, true);
	wake_thread(v);
}

void vip_hold(struct vip *v, bool hold)
{
	set_held(v, &v->hold, hold);
}

void vip_suspend(struct vip *v, bool suspended)
{
	set_held(v, &v->suspended, suspended);
}

void vip_close(struct vip *v)
{
	if (v == NULL)
		return;
	atomic_store(&v->closing, true);
	wake_thread(v);
	pthread_join(v->thread, NULL);
	vip_free(v);
}
