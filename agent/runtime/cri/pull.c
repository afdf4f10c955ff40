/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: makes an image available in the runtime.
 *
 *   status -> credentials -> pull with each of them in turn -> status
 *
 * Runtimes do not know who may use an image (KEP-2535). So <dir>/cri-access/<repository> is made before
 * the first pull with a pod's credentials. From then on an image of that repository needs a file
 * there, <image id>-<hash of credentials>, <image id>-<key of their Secret> or <image id>-all,
 * or the registry decides again.
 *
 * An image without any such file was imported, and is open to all pods as with kubelet. But it may also stem from a
 * pull that is under way or was interrupted, as a file pulling* shows. It then needs credentials that have
 * pulled another image of the repository.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/runtime/cri/cri_impl.h"
#include "agent/runtime/runtime_adapter.h"

#define INTENT "pulling"

struct pull {
	struct cri_task *task;
	struct pod_image_request *request;
	const char *name; /* That of the request, unless that is an id. */
	struct image_ref ref;
	const char *access_dir;
	const char *intent;        /* The file that shows this pull; NULL = none. */
	const Cri__Image *present; /* Before the pull; NULL = none. */
	struct pod_image_request lookup;
	struct image_auths auths;
	size_t attempt; /* Index of the credentials in use. */
	bool canceled;
};

/* The result of the pull is unknown. One file stands for all such pulls. */
static void keep_intent(struct pull *p)
{
	if (p->intent != NULL)
		rename(p->intent, arena_printf(&p->task->a, "%s/" INTENT, p->access_dir));
	p->intent = NULL;
}

static void finish_pull(struct pull *p, const char *reason, struct err *e)
{
	keep_intent(p);
	p->request->reason = reason;
	p->request->internal = NULL;
	p->request->done(p->request, e);
	cri_task_end(p->task, NULL, NULL);
}

/* Ends the request and returns true if it has failed or was canceled. */
static bool end_on_error(struct pull *p, const char *reason, struct err *e)
{
	if (e == NULL && !p->canceled)
		return false;
	finish_pull(p, reason, e != NULL ? e : err_new(ERR_CANCELED, "canceled"));
	return true;
}

static void report_image(struct pull *p, const Cri__Image *image)
{
	struct pod_image_request *r = p->request;

	cri_note_use(p->task->cri, image->id);
	r->image_ref = p->ref.name;
	r->image_id = image->n_repo_digests > 0 ? image->repo_digests[0] : image->id;
	r->runtime_id = image->id;
	r->user = image->uid != NULL
			  ? arena_printf(&p->task->a, "%lld", (long long)image->uid->value)
			  : image->username;
	r->size_bytes = (int64_t)image->size;
	finish_pull(p, "", NULL);
}

/* ---- Access ---- */

static char *escape_slashes(char *text)
{
	for (char *slash = strchr(text, '/'); slash != NULL; slash = strchr(slash, '/'))
		*slash = '%';
	return text;
}

static bool is_of_pod(const struct image_auth *auth)
{
	return auth != NULL && !auth->of_node;
}

static const char *name_file(struct pull *p, const Cri__Image *image, const char *key)
{
	struct arena *a = &p->task->a;

	return arena_printf(a, "%s/%s", p->access_dir,
			    escape_slashes(arena_printf(a, "%s-%s", image->id, key)));
}

static const char *name_grant(struct pull *p, const Cri__Image *image,
			      const struct image_auth *auth)
{
	char key[IMAGE_DIGEST_MAX] = "all";

	if (is_of_pod(auth))
		image_auth_key(auth, key);
	return name_file(p, image, key);
}

static struct err *grant_to_secret(struct pull *p, const Cri__Image *image,
				   const struct image_auth *auth)
{
	if (auth == NULL || auth->of_node || auth->secret == NULL)
		return NULL;
	return file_write(name_file(p, image, auth->secret), BYTES(NULL, 0), 0600);
}

static struct err *set_name(struct pull *p, const char *name)
{
	struct arena *a = &p->task->a;

	p->name = name;
	TRY(image_ref_parse(a, name, &p->ref));
	p->access_dir = arena_printf(
		a, "%s/cri-access/%.255s", p->task->cri->config.dir,
		escape_slashes(arena_printf(a, "%s/%s", p->ref.registry, p->ref.repository)));
	return NULL;
}

static bool is_restricted(const struct pull *p)
{
	return access(p->access_dir, F_OK) == 0 || errno != ENOENT;
}

static bool is_grant_of_pod(const struct pull *p, const char *file)
{
	const char *owner = strchr(file, '-');

	for (size_t i = 0; owner != NULL && i < p->auths.count; i++) {
		char key[IMAGE_DIGEST_MAX];

		image_auth_key(&p->auths.items[i], key);
		if (strcmp(owner + 1, key) == 0)
			return true;
	}
	return false;
}

static bool may_use_imported(const struct pull *p)
{
	const char *id = escape_slashes(arena_strdup(&p->task->a, p->present->id));
	bool pulled = false, in_doubt = false, has_credentials = false;
	struct dirent **files;
	const int count = scandir(p->access_dir, &files, NULL, NULL);

	if (count < 0)
		return false;
	for (int i = 0; i < count; i++) {
		const char *file = files[i]->d_name;

		pulled |= bytes_has_prefix(BYTES_STR(file), BYTES_STR(id));
		in_doubt |= bytes_has_prefix(BYTES_STR(file), BYTES_STR(INTENT));
		has_credentials |= is_grant_of_pod(p, file);
		free(files[i]);
	}
	free(files);
	return !pulled && (!in_doubt || has_credentials);
}

static bool may_use_present(struct pull *p)
{
	if (p->present == NULL || strcmp(p->request->policy, "Always") == 0)
		return false;
	for (size_t i = 0; i < p->auths.count; i++) {
		const struct image_auth *auth = &p->auths.items[i];

		if (auth->secret != NULL &&
		    access(name_file(p, p->present, auth->secret), F_OK) == 0)
			return true;
		if (access(name_grant(p, p->present, auth), F_OK) == 0) {
			err_free(grant_to_secret(p, p->present, auth));
			return true;
		}
	}
	return !is_restricted(p) || access(name_grant(p, p->present, NULL), F_OK) == 0 ||
	       may_use_imported(p);
}

static struct err *grant_access(struct pull *p, const Cri__Image *image,
				const struct image_auth *auth)
{
	TRY(dir_make(p->access_dir, 0700));
	TRY(grant_to_secret(p, image, auth));
	return file_write(name_grant(p, image, auth), BYTES(NULL, 0), 0600);
}

/* An image that all pods could use so far stays open. */
static struct err *restrict_repository(struct pull *p)
{
	char *intent = arena_printf(&p->task->a, "%s/" INTENT ".XXXXXX", p->access_dir);
	scoped_fd fd = -1;

	if (p->present != NULL && !is_restricted(p))
		TRY(grant_access(p, p->present, NULL));
	TRY(dir_make(p->access_dir, 0700));
	fd = mkostemp(intent, O_CLOEXEC);
	if (fd < 0)
		return err_errno(errno, "cannot create '%s'", intent);
	p->intent = intent;
	return NULL;
}

static void remove_intent(struct pull *p)
{
	if (p->intent != NULL)
		unlink(p->intent);
	p->intent = NULL;
}

/* ---- Steps ---- */

static const struct image_auth *current_auth(const struct pull *p)
{
	return p->attempt < p->auths.count ? &p->auths.items[p->attempt] : NULL;
}

static void ask_status(struct pull *p, const char *name, cri_step *next)
{
	Cri__ImageRequest request = CRI__IMAGE_REQUEST__INIT;

	request.image = CRI_NEW(&p->task->a, image_spec);
	request.image->image = (char *)name;
	cri_ask(p->task, CRI_IMAGE_STATUS, &request, next);
}

static void on_pulled_status(struct cri_task *t, void *response, struct err *e)
{
	const Cri__ImageStatusResponse *r = response;
	struct pull *p = t->data;

	if (e == NULL && r->image == NULL)
		e = err_new(ERR_NOT_FOUND, "the image was removed again");
	else if (e == NULL && is_restricted(p))
		e = grant_access(p, r->image, current_auth(p));
	if (e == NULL)
		remove_intent(p);
	if (end_on_error(p, "ErrImagePull", e))
		return;
	p->request->pulled = true;
	cri_refresh_images(t->cri);
	report_image(p, r->image);
}

static void start_attempt(struct pull *p);

static void on_pulled(struct cri_task *t, void *response, struct err *e)
{
	struct pull *p = t->data;

	if (e != NULL)
		e = err_because(runtime_pull_cause(e->message), e);
	/* Without an answer, the runtime may have stored the image all the same. */
	if (e != NULL && (p->canceled || e->code == ERR_UNAVAILABLE || e->code == ERR_TIMEOUT))
		keep_intent(p);
	else if (e != NULL)
		remove_intent(p);
	if (e != NULL && !p->canceled && ++p->attempt < p->auths.count) {
		err_free(e);
		start_attempt(p);
	} else if (!end_on_error(p, "ErrImagePull", e)) {
		ask_status(p, ((Cri__Id *)response)->id, on_pulled_status);
	}
}

static void start_attempt(struct pull *p)
{
	const struct image_auth *auth = current_auth(p);
	Cri__PullRequest request = CRI__PULL_REQUEST__INIT;
	Cri__Auth login = CRI__AUTH__INIT;

	if (is_of_pod(auth) && end_on_error(p, "ErrImagePull", restrict_repository(p)))
		return;
	request.image = CRI_NEW(&p->task->a, image_spec);
	request.image->image = (char *)p->ref.name;
	request.image->user_specified_image = (char *)p->request->image;
	/* CRI-O has a signature policy for each namespace. */
	request.sandbox_config = CRI_NEW(&p->task->a, sandbox_config);
	request.sandbox_config->metadata = cri_metadata(&p->task->a, p->request->pod);
	request.auth = auth != NULL ? &login : NULL;
	if (auth != NULL && auth->is_token) {
		login.identity_token = (char *)auth->password;
	} else if (auth != NULL) {
		login.username = (char *)auth->username;
		login.password = (char *)auth->password;
	}
	cri_ask(p->task, CRI_PULL, &request, on_pulled);
}

static void on_credentials(struct pod_image_request *lookup, struct err *e)
{
	struct pull *p = container_of(lookup, struct pull, lookup);
	struct pod_image_request *r = p->request;

	if (end_on_error(p, lookup->reason, e))
		return;
	if (may_use_present(p)) {
		report_image(p, p->present);
	} else if (strcmp(r->policy, "Never") == 0) {
		finish_pull(
			p, "ErrImageNeverPull",
			err_new(ERR_NOT_FOUND,
				"Container image \"%s\" is not present with pull policy of Never%s",
				r->image,
				p->present != NULL ? ", or the pod lacks the credentials for it"
						   : ""));
	} else {
		if (r->on_pulling != NULL)
			r->on_pulling(r);
		start_attempt(p);
	}
}

static void find_credentials(struct pull *p)
{
	p->lookup = (struct pod_image_request){ .done = on_credentials,
						.pod = p->request->pod,
						.image = p->name };
	p->task->cri->find_credentials(p->task->cri->store, &p->lookup, &p->task->a, &p->auths);
}

static bool is_image_id(const char *name)
{
	return bytes_has_prefix(BYTES_STR(name), BYTES_STR("sha256:")) &&
	       runtime_is_id(name + strlen("sha256:"));
}

/* An id gives no more access than the names of its image: it stands for one that is open, if any is. */
static void replace_id(struct pull *p)
{
	const Cri__Image *image = p->present;
	const size_t digests = image->n_repo_digests;
	bool has_name = false;

	for (size_t i = digests + image->n_repo_tags; i-- > 0;) {
		scoped_err struct err *e = set_name(p, i < digests ? image->repo_digests[i]
								   : image->repo_tags[i - digests]);

		has_name = e == NULL;
		if (has_name && may_use_present(p))
			return;
	}
	if (!has_name &&
	    access(arena_printf(&p->task->a, "%s/cri-access", p->task->cri->config.dir), F_OK) == 0)
		p->present = NULL; /* It may have come from a restricted repository. */
	if (!has_name)
		err_free(set_name(p, p->request->image));
}

static void on_status(struct cri_task *t, void *response, struct err *e)
{
	const Cri__ImageStatusResponse *r = response;
	struct pull *p = t->data;

	if (end_on_error(p, "ImageInspectError", e))
		return;
	p->present = r->image != NULL ? cri_message_copy(&t->a, r->image) : NULL;
	if (p->present != NULL && is_image_id(p->name))
		replace_id(p);
	if (may_use_present(p))
		report_image(p, p->present);
	else if (p->request->only_present)
		finish_pull(p, "ErrImageNeverPull", err_new(ERR_NOT_FOUND, "not present"));
	else
		find_credentials(p);
}

void cri_ensure_image(struct pod_images *i, struct pod_image_request *r)
{
	struct cri_task *t = cri_task_new(container_of(i, struct cri, images), NULL, NULL);
	struct pull *p = arena_zalloc(&t->a, sizeof(*p));
	scoped_err struct err *e = NULL;

	p->task = t;
	p->request = r;
	t->data = r->internal = p;
	e = set_name(p, r->image);
	if (e != NULL) {
		find_credentials(p); /* It fails with InvalidImageName. */
		return;
	}
	ask_status(p, is_image_id(p->name) ? p->name : p->ref.name, on_status);
}

void cri_cancel_image(struct pod_images *i, struct pod_image_request *r)
{
	struct pod_images *store = container_of(i, struct cri, images)->store;
	struct pull *p = r->internal;

	if (p == NULL)
		return;
	p->canceled = true;
	store->ops->cancel(store, &p->lookup);
	cri_task_cancel(p->task);
}
