/* SPDX-License-Identifier: Apache-2.0 */
/* step: findings about volumes and claims. A blamed claim explains its pods. [fields: unchecked] */
#include "api/machinery/quantity.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/node_unreachable.h"
#include "api/machinery/tripod/volume_tasks.h"
#include "api/machinery/tripod/volumes/default_class.h"
#include "health/judge.h"
#include "health/storage/volume_facts.h"

#define COMPARED_MAX    64 /* With more Available volumes, none is named for a pending claim. */
#define DAMAGE_SHOWN_MS (INT64_C(3) * 86400000) /* It outlasts a weekend. */
#define CLAIMS          "persistentvolumeclaims"
#define GUIDE           "docs/repair/volumes.md"

/* `name` is NAMESPACE/NAME. */
static const struct value *find_claim(const struct judge *j, const char *name)
{
	return value_get(&j->names, arena_printf(j->a, "persistentvolumeclaims %s", name));
}

const char *judge_name_claims(const struct judge *j, const char *claim)
{
	return find_claim(j, claim) != NULL ? CLAIMS : NULL;
}

static struct explanation explain_dispute(const struct replicated_record *r)
{
	COPIES_FOR(c, r)
		if (c->state == COPY_CURRENT && !replicated_is_present(c))
			return (struct explanation){
				"a copy may be damaged, and another one is away",
				"start its node, or give it up if it will not return; see " GUIDE
				"#the-copies-differ"
			};
	return (struct explanation){
		"the copies differ, and each may have data that the others lack",
		"save a copy before you replace it or repair the volume; see " GUIDE
		"#the-copies-differ"
	};
}

static void judge_volume_limits(struct judge *j, const struct replicated_record *r)
{
	if (r->own_connection == CONNECTION_LOOP)
		JUDGE(j, VolumeLimited, WARNING, r->claim,
		      "if the disk of the pod's node stalls, the pod cannot continue there",
		      "if this lasts while all copies are current, look for 'loop device' in the "
		      "agent's log",
		      .resource = judge_name_claims(j, r->claim));
}

static void judge_bad_blocks(struct judge *j, const struct replicated_record *r)
{
	COPIES_FOR(c, r)
		if (c->state != COPY_REMOVED && c->damaged_s != 0 &&
		    j->now_ms < c->damaged_s * 1000 + DAMAGE_SHOWN_MS)
			JUDGE(j, CopyDamaged, WARNING, r->claim,
			      arena_printf(j->a, "bad blocks were found in the copy on node %s",
					   c->node),
			      "Tripod rewrites them from another copy; examine the disk and the "
			      "memory of that node",
			      arena_time_text(j->a, c->damaged_s * 1000), .part = c->node,
			      .resource = judge_name_claims(j, r->claim));
}

/* A restore or a move gives the claim a new volume, and keeps the old one with the claim's name. */
static bool is_replaced(const struct judge *j, const struct value *volume, const char *claim)
{
	const struct value *bound = value_path(find_claim(j, claim), "spec.volumeName");

	return !value_empty(bound) && !bytes_eq(value_bytes(bound), metadata_name_bytes(volume));
}

/* "; it has no backup", or "" if the claim is not known. */
static const char *mention_backup(const struct judge *j, const struct volume_index *index,
				  const char *name)
{
	const struct value *claim = find_claim(j, name);
	struct volume_risk risk;

	if (claim == NULL)
		return "";
	risk = volume_risk_assess(j->a, index, claim);
	return arena_printf(j->a, "; %s", volume_risk_describe_backup(j->a, &risk));
}

static void judge_copies(struct judge *j, const struct volume_index *index,
			 const struct value *volume)
{
	const struct value *phase = value_path(volume, "status.phase");
	const char *claim = judge_text(j, volume, "status.claim");
	struct finding f = { CHECK_VolumeDegraded, .where = metadata_name(j->a, volume),
			     .detail = judge_text(j, volume, "status.message"), .instance = claim };
	const struct replicated_record r = replicated_read(j->a, volume);

	judge_volume_limits(j, &r);
	judge_bad_blocks(j, &r);
	if (value_is(phase, "Unavailable") && is_replaced(j, volume, claim)) {
		f.level = FINDING_WARNING;
		f.text = arena_printf(j->a,
				      "no node with a current copy works; the claim %s has another "
				      "volume now",
				      claim);
		f.advice = "if nobody needs its data, delete its PersistentVolume and then this "
			   "volume";
		claim = "";
	} else if (value_is(phase, "Unavailable")) {
		f.level = FINDING_ERROR;
		f.text = arena_printf(j->a, "no node with a current copy works%s",
				      mention_backup(j, index, claim));
		f.advice = "start one of those nodes";
		judge_blame(j, "claim", claim);
	} else if (value_is(phase, "Degraded") && replicated_is_disputed(&r)) {
		const struct explanation why = explain_dispute(&r);

		f.level = FINDING_WARNING;
		f.text = why.text;
		f.advice = why.advice;
	} else if (value_is(phase, "Degraded") && judge_is_settled(j, volume)) {
		f.level = FINDING_WARNING;
		f.text = "a copy is missing or stale";
		f.advice = "start its node, or make room on another one";
		if (r.writer_problem[0] != '\0') {
			f.text = "the node that uses the volume reports a failure";
			f.advice = "remove the cause; see " GUIDE;
		}
	} else {
		return;
	}
	if (claim[0] != '\0')
		f.where = claim;
	f.resource = judge_name_claims(j, claim);
	f.advice = judge_describe(j, f.advice, "replicatedvolume", volume);
	judge_add(j, f);
}

/* ---- PersistentVolumes ---- */

static void judge_volume(struct judge *j, const struct value *volume)
{
	const struct value *phase = value_path(volume, "status.phase");

	if (value_is(phase, "Failed") && judge_is_settled(j, volume))
		JUDGE_ABOUT(j, "persistentvolumes", volume, VolumeFailed, WARNING,
			    "the PersistentVolume could not be reclaimed",
			    judge_describe(j,
					   "if nobody needs its data, remove that, and delete it",
					   "pv", volume),
			    judge_text(j, volume, "status.message"));
}

/* ---- what would be lost ---- */

static bool has_long_been_silent(const struct judge *j, const char *name)
{
	const struct value *node = judge_find(j, "nodes", "", name);

	return judge_is_old(
		j, node_unreachable(node) ?: condition_find(value_get(node, "status"), "Ready"),
		"lastTransitionTime");
}

static const char *describe_giving_up(const struct volume_risk *r)
{
	if (r->has_backup_elsewhere)
		return "'tripod volumes restore --lost' then loses what was written since the "
		       "backup";
	if (r->is_backup_in_directory)
		return "mount the directory with its backups on another node, and run 'tripod "
		       "backup "
		       "configure --directory' and 'tripod volumes restore --lost'";
	/* A claim that was moved or restored has the backups of its predecessor. */
	if (r->backup_age_s >= 0 || metadata_annotation(r->claim, VOLUME_FILLED_NOTE) != NULL)
		return "the data is then lost, unless 'tripod volumes backups' lists an earlier "
		       "backup in another place";
	return "the data is then lost, and deleting the claim gives an empty volume";
}

static void judge_outage(struct judge *j, const struct volume_risk *r, const char *outage)
{
	const char *name = health_name_object(j->a, r->claim);
	const char *next = describe_giving_up(r);

	if (r->copies[0].reach == REACH_GONE)
		JUDGE_ABOUT(j, CLAIMS, r->claim, VolumeWithoutNode, WARNING, outage,
			    judge_describe(
				    j,
				    arena_printf(j->a,
						 "let that machine join under this name again, or "
						 "give it up: %s",
						 next),
				    "pvc", r->claim));
	else if (has_long_been_silent(j, r->machine))
		JUDGE_ABOUT(
			j, CLAIMS, r->claim, VolumeOnLostNode, WARNING, outage,
			arena_printf(
				j->a,
				"start that machine, or give it up with 'tripod machines remove "
				"%s --abandon-volumes': %s",
				r->machine, next));
	else
		return;
	judge_blame(j, "claim", name);
}

/* `overdue`: the claims that get another finding for their backups. */
static void judge_risk(struct judge *j, const struct volume_risk *r, const struct value *overdue)
{
	const char *outage = volume_risk_describe_outage(j->a, r),
		   *name = health_name_object(j->a, r->claim);

	if (outage != NULL)
		judge_outage(j, r, outage);
	else if (r->is_neglected && !r->is_replicated && value_get(overdue, name) == NULL)
		JUDGE_ABOUT(
			j, CLAIMS, r->claim, VolumeUnprotected, WARNING,
			arena_printf(j->a,
				     "all data of the claim would be lost with the node %s: %s",
				     r->machine, volume_risk_describe_backup(j->a, r)),
			r->backup_obstacle[0] != '\0'
				? "remove the cause, or annotate the claim with "
				  "tripod.io/backup=off if its data needs no backup"
				: "annotate the claim or its class with tripod.io/backup=24h, or "
				  "with 'off' if the data needs no backup",
			r->backup_obstacle);
}

/* ---- claims ---- */

const struct value *judge_find_user(const struct judge *j, const struct value *claim)
{
	VALUE_FOR(pod, judge_list_in(j, "pods", metadata_namespace(j->a, claim)))
		VALUE_FOR(volume, value_path(pod, "spec.volumes"))
			if (bytes_eq(value_bytes(
					     value_path(volume, "persistentVolumeClaim.claimName")),
				     metadata_name_bytes(claim)))
				return pod;
	return NULL;
}

static bool has_released_volume(const struct judge *j, const struct value *claim)
{
	VALUE_FOR(volume, judge_list(j, "persistentvolumes"))
		if (value_is(value_path(volume, "status.phase"), "Released") &&
		    value_same_text(value_get(volume, "spec"), value_get(claim, "spec"),
				    "storageClassName"))
			return true;
	return false;
}

static bool is_too_small(const struct value *volume, const struct value *claim)
{
	struct quantity size, wanted;
	scoped_err struct err *e =
		quantity_parse(value_bytes(value_path(volume, "spec.capacity.storage")), &size);

	if (e == NULL)
		e = quantity_parse(
			value_bytes(value_path(claim, "spec.resources.requests.storage")), &wanted);
	return e == NULL && quantity_cmp(&size, &wanted) < 0;
}

static bool lacks_access_mode(const struct value *volume, const struct value *claim)
{
	VALUE_FOR(mode, value_path(claim, "spec.accessModes"))
		if (!value_list_has(value_path(volume, "spec.accessModes"), value_bytes(mode)))
			return true;
	return false;
}

static bool is_reserved_for_another(const struct value *volume, const struct value *claim)
{
	const struct value *owner = value_path(volume, "spec.claimRef"),
			   *own = value_get(claim, "metadata");

	return owner != NULL &&
	       !(value_same_text(owner, own, "namespace") && value_same_text(owner, own, "name"));
}

/* What keeps the volume from the claim, as a list of phrases. A claim that names it needs no labels. */
static struct value list_mismatches(const struct judge *j, const struct value *volume,
				    const struct value *claim)
{
	const struct value *offered = value_get(volume, "spec"), *wanted = value_get(claim, "spec");
	const struct value *selector = value_get(wanted, "selector");
	struct value list = value_list();

	if (is_reserved_for_another(volume, claim))
		value_append(j->a, &list, value_str("is reserved for another claim"));
	if (!volume_class_suits(value_get_bytes(offered, "storageClassName"),
				value_get_bytes(wanted, "storageClassName")))
		value_append(j->a, &list, value_str("has another storageClassName"));
	if (selector != NULL && value_empty(value_get(wanted, "volumeName")) &&
	    !judge_selects(j, selector, volume))
		value_append(j->a, &list, value_str("lacks the labels of the claim's selector"));
	if (is_too_small(volume, claim))
		value_append(j->a, &list, value_str("is too small"));
	if (lacks_access_mode(volume, claim))
		value_append(j->a, &list, value_str("lacks an access mode of the claim"));
	if (!value_same_text(offered, wanted, "volumeMode"))
		value_append(j->a, &list, value_str("has another volumeMode"));
	return list;
}

/* By a volume that would fit if it were free. No text: there is none among the first of the class. */
static struct explanation explain_taken_volume(const struct judge *j, const struct value *claim)
{
	size_t compared = 0;

	VALUE_FOR(volume, judge_list(j, "persistentvolumes")) {
		if (!value_is(value_path(volume, "status.phase"), "Bound") ||
		    !value_same_text(value_get(volume, "spec"), value_get(claim, "spec"),
				     "storageClassName") ||
		    metadata_annotation(volume, "pv.kubernetes.io/provisioned-by") != NULL)
			continue;
		if (++compared > COMPARED_MAX)
			break;
		if (is_reserved_for_another(volume, claim) &&
		    list_mismatches(j, volume, claim).len == 1)
			return (struct explanation){
				arena_printf(j->a,
					     "the PersistentVolume %s would fit the claim, but is "
					     "bound to %s/%s",
					     metadata_name(j->a, volume),
					     judge_text(j, volume, "spec.claimRef.namespace"),
					     judge_text(j, volume, "spec.claimRef.name")),
				"a volume serves one claim: create another volume, or let the pods "
				"share that claim",
				QUOTES_CLUSTER
			};
	}
	return (struct explanation){ NULL, NULL };
}

/* By the Available volume of the claim's class that differs least, or one that differs only in its
 * class. Without either, by one that is taken. No text: there is none, or it fits. */
static struct explanation explain_nearest_volume(const struct judge *j, const struct value *claim)
{
	const struct value *nearest = NULL;
	struct value fewest = value_list();
	size_t compared = 0;

	VALUE_FOR(volume, judge_list(j, "persistentvolumes")) {
		struct value mismatches;

		if (!value_is(value_path(volume, "status.phase"), "Available"))
			continue;
		if (++compared > COMPARED_MAX)
			return (struct explanation){ NULL, NULL };
		mismatches = list_mismatches(j, volume, claim);
		if (mismatches.len > 1 &&
		    !value_same_text(value_get(volume, "spec"), value_get(claim, "spec"),
				     "storageClassName"))
			continue;
		if (nearest == NULL || mismatches.len < fewest.len) {
			nearest = volume;
			fewest = mismatches;
		}
	}
	if (nearest == NULL)
		return explain_taken_volume(j, claim);
	if (fewest.len == 0)
		return (struct explanation){ NULL, NULL };
	return (struct explanation){
		arena_printf(j->a, "no PersistentVolume fits the claim: the nearest, %s, %s",
			     metadata_name(j->a, nearest), health_join_names(j->a, &fewest)),
		"correct that volume or the claim, or create a volume that fits", QUOTES_CLUSTER
	};
}

static struct explanation explain_wanted_volume(const struct judge *j, const struct value *claim,
						const char *name)
{
	const struct value *volume = judge_find(j, "persistentvolumes", "", name);
	const struct value mismatches = list_mismatches(j, volume, claim);
	const char *state = "is not bound to it";

	if (volume == NULL)
		return EXPLAINED(j,
				 "create that volume, or create the claim again without volumeName",
				 "the claim's PersistentVolume %s does not exist", name);
	if (value_path(volume, "spec.claimRef") != NULL)
		return EXPLAINED_FROM(
			j, QUOTES_CLUSTER,
			"name another volume; removing its claimRef frees a Released one",
			"the claim's PersistentVolume %s still belongs to another or an "
			"earlier claim",
			name);
	if (mismatches.len > 0)
		state = health_join_names(j->a, &mismatches);
	return (struct explanation){ arena_printf(j->a, "the claim's PersistentVolume %s %s", name,
						  state),
				     "correct either one", QUOTES_CLUSTER };
}

static bool has_no_provisioner(const struct value *class)
{
	return value_is(value_get(class, "provisioner"), "kubernetes.io/no-provisioner");
}

bool judge_is_default_class(const struct value *class)
{
	return value_is(metadata_annotation(class, "storageclass.kubernetes.io/is-default-class"),
			"true");
}

/* What is unusual about a claim that its provisioner leaves pending, or "". */
static const char *mention_demands(const struct judge *j, const struct value *claim,
				   const struct value *class)
{
	size_t defaults = 0;

	if (value_list_has(value_path(claim, "spec.accessModes"), BYTES_STR("ReadWriteMany")))
		return "; it asks for ReadWriteMany, which local and block storage lack";
	if (value_is(value_path(claim, "spec.volumeMode"), "Block"))
		return "; it asks for the volumeMode Block";
	if (value_path(claim, "spec.selector") != NULL)
		return "; it has a selector, which provisioners refuse";
	VALUE_FOR(other, judge_list(j, "storageclasses"))
		defaults += judge_is_default_class(other);
	if (defaults > 1 && judge_is_default_class(class))
		return "; several StorageClasses are marked as the default";
	return judge_event(j, claim) == NULL ? ", which has not reacted and may not be installed"
					     : "";
}

static struct explanation explain_pending(const struct judge *j, const struct value *claim,
					  const struct value *class)
{
	const char *wanted = judge_text(j, claim, "spec.storageClassName"),
		   *volume = judge_text(j, claim, "spec.volumeName"),
		   *provisioner = judge_text(j, class, "provisioner");
	const bool is_static = class == NULL || has_no_provisioner(class);
	struct explanation nearest;

	if (volume[0] != '\0')
		return explain_wanted_volume(j, claim, volume);
	if (!is_static)
		return (struct explanation){
			arena_printf(j->a, "the claim gets no volume from the provisioner %s%s",
				     provisioner, mention_demands(j, claim, class)),
			"install or repair the provisioner, or ask for access modes that it has"
		};
	if (has_released_volume(j, claim))
		return (struct explanation){
			"no PersistentVolume fits the claim: one of its class is Released, and "
			"still belongs to an earlier claim",
			"remove that volume's claimRef, if the claim may have its data",
			QUOTES_CLUSTER
		};
	nearest = explain_nearest_volume(j, claim);
	if (nearest.text != NULL && class == NULL && wanted[0] != '\0')
		nearest.text =
			arena_printf(j->a, "%s; and the claim's StorageClass %s does not exist",
				     nearest.text, wanted);
	if (nearest.text != NULL)
		return nearest;
	if (class != NULL)
		return (struct explanation){
			"no PersistentVolume fits the claim, and its class has no provisioner",
			"create one with the claim's class, size and access modes"
		};
	if (wanted[0] != '\0')
		return (struct explanation){
			arena_printf(j->a,
				     "the claim's StorageClass %s does not exist, and no "
				     "PersistentVolume fits",
				     wanted),
			"create the class, or create the claim with another"
		};
	return (struct explanation){ "the claim has no StorageClass, and no PersistentVolume fits",
				     "make a class the default, or create the claim with one" };
}

/* For a claim that waits for its first consumer. No text: nothing is wrong with the claim. */
static struct explanation explain_waiting(const struct judge *j, const struct value *claim,
					  const struct value *class)
{
	const struct value *pod = judge_find_user(j, claim);

	if (pod == NULL || !judge_is_settled(j, pod))
		return (struct explanation){ NULL, NULL };
	if (!value_empty(value_path(pod, "spec.nodeName")))
		return (struct explanation){
			"the claim waits for the scheduler, which its pod bypasses with nodeName",
			"give the pod a nodeSelector for kubernetes.io/hostname instead"
		};
	if (has_no_provisioner(class))
		return explain_nearest_volume(j, claim);
	return (struct explanation){ NULL, NULL };
}

static void judge_pending(struct judge *j, const struct value *claim)
{
	const char *name = health_name_object(j->a, claim);
	const struct value *record =
		judge_find(j, "replicatedvolumes", "",
			   arena_printf(j->a, "pvc-%s", metadata_uid(j->a, claim)));
	const char *detail = judge_text(j, judge_event(j, claim), "message");
	const struct value *class =
		judge_find(j, "storageclasses", "", judge_text(j, claim, "spec.storageClassName"));
	struct explanation why;

	if (judge_list(j, "storageclasses") == NULL || !judge_is_settled(j, claim))
		return;
	if (value_is(value_get(class, "volumeBindingMode"), "WaitForFirstConsumer") &&
	    value_empty(value_path(claim, "spec.volumeName")) &&
	    metadata_annotation(claim, "volume.kubernetes.io/selected-node") == NULL) {
		why = explain_waiting(j, claim, class);
	} else if (value_is(value_path(record, "status.phase"), "Pending") &&
		   value_empty(value_path(record, "spec.source"))) {
		why = (struct explanation){
			"the claim waits until two nodes have a copy of its volume",
			"make room on two nodes that can have replicated volumes"
		};
		detail = judge_text(j, record, "status.message");
	} else {
		why = explain_pending(j, claim, class);
	}
	if (why.text == NULL)
		return;
	JUDGE_ABOUT(j, CLAIMS, claim, ClaimPending, WARNING, why.text,
		    judge_describe(j, why.advice, "pvc", claim), detail, .quotes = why.quotes);
	judge_blame(j, "claim", name);
}

/* A resizer that works on it sets a condition. */
static bool awaits_resizer(const struct judge *j, const struct value *claim)
{
	const struct value *volume =
		judge_find(j, "persistentvolumes", "", judge_text(j, claim, "spec.volumeName"));

	VALUE_FOR(entry, value_path(claim, "metadata.managedFields"))
		if (!judge_is_old(j, entry, "time"))
			return false;
	return volume != NULL && value_empty(value_path(claim, "status.conditions")) &&
	       is_too_small(volume, claim);
}

static void judge_claim(struct judge *j, const struct value *claim)
{
	const struct value *phase = value_path(claim, "status.phase"),
			   *event = judge_event(j, claim);
	const char *name = health_name_object(j->a, claim);

	if (value_is(phase, "Pending")) {
		judge_pending(j, claim);
	} else if (value_is(phase, "Lost")) {
		JUDGE_ABOUT(j, CLAIMS, claim, ClaimLost, ERROR,
			    "the claim has lost its PersistentVolume",
			    judge_describe(j,
					   "run 'tripod undo pv/NAME' or 'tripod volumes restore'",
					   "pvc", claim));
		judge_blame(j, "claim", name);
	} else if (value_is(value_get(event, "reason"), "VolumeResizeFailed") &&
		   !value_same_text(value_path(claim, "spec.resources.requests"),
				    value_path(claim, "status.capacity"), "storage")) {
		JUDGE_ABOUT(j, CLAIMS, claim, ClaimNotResized, WARNING,
			    "the claim's volume cannot be enlarged",
			    judge_describe(j, "remove the cause", "pvc", claim),
			    judge_text(j, event, "message"));
	} else if (awaits_resizer(j, claim)) {
		JUDGE_ABOUT(
			j, CLAIMS, claim, ClaimNotResized, WARNING,
			"the claim asks for more space, but nothing enlarges volumes of its kind",
			judge_describe(j,
				       "start the resizer of its driver, or copy the data to a "
				       "larger claim",
				       "pvc", claim));
	}
}

static void judge_backup_check(struct judge *j, const struct value *check)
{
	const char *claim = arena_printf(j->a, "%s/%s", judge_text(j, check, "namespace"),
					 judge_text(j, check, "claim"));
	const char *detail = arena_printf(j->a, "%s (Secret %s)", judge_text(j, check, "message"),
					  judge_text(j, check, "secret"));

	if (value_true(value_get(check, "damaged")))
		JUDGE(j, VolumeBackupDamaged, ERROR, claim,
		      "some backups of the claim may not restore",
		      "take a new one with 'tripod volumes backup'; see "
		      "docs/repair/volumes.md#backups-are-damaged",
		      detail, .resource = judge_name_claims(j, claim), .quotes = QUOTES_CLUSTER);
	else
		JUDGE(j, VolumeBackupUnchecked, WARNING, claim,
		      "the backups of the claim cannot be checked",
		      "remove the cause; the check is repeated each hour", detail,
		      .resource = judge_name_claims(j, claim), .quotes = QUOTES_CLUSTER);
}

void judge_volumes(struct judge *j)
{
	const struct volume_index index = health_index_volumes(j->a, j->facts);
	struct value overdue = value_object();

	VALUE_FOR(claim, value_get(j->facts, "overdueBackups"))
		value_set_key(j->a, &overdue, value_bytes(claim), value_bool(true));
	VALUE_FOR(volume, judge_list(j, "replicatedvolumes"))
		judge_copies(j, &index, volume);
	VALUE_FOR(volume, judge_list(j, "persistentvolumes"))
		judge_volume(j, volume);
	JUDGE_FOR(claim, j, "persistentvolumeclaims") {
		const struct volume_risk risk = volume_risk_assess(j->a, &index, claim);

		judge_claim(j, claim);
		judge_risk(j, &risk, &overdue);
	}
	VALUE_FOR(check, value_get(j->facts, "backupChecks"))
		judge_backup_check(j, check);
	VALUE_FOR(claim, value_get(j->facts, "overdueBackups"))
		JUDGE(j, VolumeBackupOld, WARNING, value_cstr(j->a, claim),
		      "the claim has no recent backup", "see 'tripod volumes list'",
		      .resource = judge_name_claims(j, value_cstr(j->a, claim)));
}
