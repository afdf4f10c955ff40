/* SPDX-License-Identifier: Apache-2.0 */
/* Workload controllers: from objects to a plan. Objects are JSON with ' instead of ". */
#include <stdio.h>

#include "tests/unit/ctrl/world.h"

#define TEMPLATE(labels, image)                                                                    \
	"'template':{'metadata':{'labels':{" labels "}},'spec':{'containers':[{'name':'c',"        \
	"'image':'" image "'}]}}"
#define OWNED(kind, version, name)                                                                 \
	"'ownerReferences':[{'apiVersion':'" version "','kind':'" kind "','name':'" name           \
	"','uid':'u-" name "','controller':true}]"

#define SET(name, meta, spec, status)                                                              \
	"{'apiVersion':'apps/v1','kind':'ReplicaSet','metadata':{'name':'" name                    \
	"','namespace':'n','uid':'u-" name "','generation':1" meta "},'spec':{" spec               \
	"},'status':{" status "}}\n"
#define SET_R(replicas)                                                                            \
	SET("r", "",                                                                               \
	    "'replicas':" replicas                                                                 \
	    ",'selector':{'matchLabels':{'a':'b'}}," TEMPLATE("'a':'b'", "i"),                     \
	    "'replicas':0")
#define POD(name, meta, spec, status)                                                              \
	"{'apiVersion':'v1','kind':'Pod','metadata':{'name':'" name                                \
	"','namespace':'n','uid':'u-" name "'" meta                                                \
	"},'spec':{'containers':[{'name':'c','image':'i'}]" spec "},'status':{" status "}}\n"
#define OF_R    ",'labels':{'a':'b'}," OWNED("ReplicaSet", "apps/v1", "r")
#define BOUND   ",'nodeName':'x'"
#define RUNNING "'phase':'Running'"
#define READY                                                                                      \
	"'phase':'Running','podIP':'10.0.0.1','conditions':[{'type':'Ready','status':'True',"      \
	"'lastTransitionTime':'2025-12-31T23:59:00Z'}]"
#define READY_NOW                                                                                  \
	"'phase':'Running','conditions':[{'type':'Ready','status':'True',"                         \
	"'lastTransitionTime':'2026-01-01T00:00:00Z'}]"

/* Deployment d with its ReplicaSets: d-1 with image i, d-2 with image j. */
#define DEPLOYMENT(meta, spec, image, status)                                                      \
	"{'apiVersion':'apps/"                                                                     \
	"v1','kind':'Deployment','metadata':{'name':'d','namespace':'n','uid':"                    \
	"'u-d','generation':1" meta "},'spec':{" spec                                              \
	",'selector':{'matchLabels':{'a':'b'}}," TEMPLATE("'a':'b'", image) "},'status':{" status  \
									    "}}\n"
#define OF_D_AT(observed, name, image, replicas, meta, status)                                     \
	SET(name,                                                                                  \
	    "," OWNED("Deployment", "apps/v1",                                                     \
		      "d") ",'labels':{'a':'b','pod-template-hash':'" name                         \
			   "'},'creationTimestamp':'2025-12-31T00:00:00Z','annotations':{" meta    \
			   "}",                                                                    \
	    "'replicas':" replicas                                                                 \
	    ",'selector':{'matchLabels':{'a':'b','pod-template-hash':'" name                       \
	    "'}}," TEMPLATE("'a':'b','pod-template-hash':'" name "'", image),                      \
	    status ",'observedGeneration':" observed ",'terminatingReplicas':0")
#define OF_D(name, image, replicas, meta, status) OF_D_AT("1", name, image, replicas, meta, status)
#define SIZES(revision, desired, max)                                                              \
	"'deployment.kubernetes.io/revision':'" revision                                           \
	"','deployment.kubernetes.io/desired-replicas'"                                            \
	":'" desired "','deployment.kubernetes.io/max-replicas':'" max "'"
/* As printed, with sorted keys. */
#define SIZES_SHOWN(desired, max, revision)                                                        \
	"'deployment.kubernetes.io/desired-replicas':'" desired                                    \
	"','deployment.kubernetes.io/max-replicas':'" max                                          \
	"','deployment.kubernetes.io/revision':'" revision "'"
#define ROLLING(surge, unavailable)                                                                \
	",'strategy':{'type':'RollingUpdate','rollingUpdate':{'maxSurge':" surge                   \
	",'maxUnavailable':" unavailable "}}"
#define REVISION(n) ",'annotations':{'deployment.kubernetes.io/revision':'" n "'}"

#define TIMES "'lastUpdateTime':'2026-01-01T00:00:00Z','lastTransitionTime':'2026-01-01T00:00:00Z'"
#define AVAILABLE                                                                                  \
	"{'type':'Available','status':'True','reason':'MinimumReplicasAvailable','message':"       \
	"'Deployment has minimum availability.'," TIMES "}"
#define UNAVAILABLE                                                                                \
	"{'type':'Available','status':'False','reason':'MinimumReplicasUnavailable','message':"    \
	"'Deployment does not have minimum availability.'," TIMES "}"
#define PROGRESSING(status, reason, message)                                                       \
	"{'type':'Progressing','status':'" status "','reason':'" reason "','message':'" message    \
	"'," TIMES "}"

#define THINGS(subresources)                                                                       \
	"{'apiVersion':'apiextensions.k8s.io/v1','kind':'CustomResourceDefinition','metadata':{"   \
	"'name':'things.example.com'},'spec':{'group':'example.com','scope':'Namespaced','names':" \
	"{'plural':'things','kind':'Thing'},'versions':[{'name':'v1','served':true,'storage':"     \
	"true" subresources "}]},'status':{'acceptedNames':{'plural':'things','kind':'Thing'},"    \
	"'conditions':[{'type':'Established','status':'True'}]}}\n"
#define BUDGET(spec)                                                                               \
	"{'apiVersion':'policy/"                                                                   \
	"v1','kind':'PodDisruptionBudget','metadata':{'name':'p','namespace':"                     \
	"'n','uid':'u-p','generation':1},'spec':{'selector':{'matchLabels':{'a':'b'}}," spec       \
	"}}\n"

#define SERVICE(spec)                                                                              \
	"{'apiVersion':'v1','kind':'Service','metadata':{'name':'s','namespace':'n','uid':'u-s',"  \
	"'creationTimestamp':'2025-12-31T00:00:00Z'},'spec':{'clusterIP':'10.1.1.1','ipFamilies':" \
	"["                                                                                        \
	"'IPv4'],'selector':{'a':'b'}," spec "}}\n"
#define P2                                                                                         \
	"{'ip':'10.0.0.2','targetRef':{'kind':'Pod','namespace':'n','name':'p2','uid':'u-p2'},"    \
	"'nodeName':'x'}"
#define PORT "'ports':[{'name':'h','port':80,'targetPort':8080,'protocol':'TCP'}]"
#define NODE_X                                                                                     \
	"{'apiVersion':'v1','kind':'Node','metadata':{'name':'x','uid':'u-x','labels':{'topology." \
	"kubernetes.io/zone':'z'}}}\n"

static const struct {
	const char *name;
	const struct controller *controller;
	const char *objects, *key, *show, *want;
} cases[] = {
	/* ---- ReplicaSets ---- */
	{ "what is missing is made by slow start", &replica_set_controller, SET_R("2"), "r",
	  "metadata.ownerReferences",
	  "2 in parallel, slow start:\n"
	  "create pods n/r-hvls4\n"
	  "  then Normal SuccessfulCreate: Created pod: r-hvls4\n"
	  "create pods n/r-8vcx9\n"
	  "  then Normal SuccessfulCreate: Created pod: r-8vcx9\n"
	  "rerun with results\n"
	  "  pods r-hvls4: "
	  "[{'kind':'ReplicaSet','name':'r','uid':'u-r','apiVersion':'apps/"
	  "v1','controller':true,'blockOwnerDeletion':true}]\n"
	  "  pods r-8vcx9: "
	  "[{'kind':'ReplicaSet','name':'r','uid':'u-r','apiVersion':'apps/"
	  "v1','controller':true,'blockOwnerDeletion':true}]\n" },
	{ "not bound before not running before not ready", &replica_set_controller,
	  SET_R("1") POD("ready", OF_R, BOUND, READY) POD("running", OF_R, BOUND, RUNNING)
		  POD("pending", OF_R, BOUND, "'phase':'Pending'")
			  POD("unbound", OF_R, "", "'phase':'Pending'"),
	  "r", "",
	  "3 in parallel:\n"
	  "delete pods n/unbound\n"
	  "  then Normal SuccessfulDelete: Deleted pod: unbound\n"
	  "delete pods n/pending\n"
	  "  then Normal SuccessfulDelete: Deleted pod: pending\n"
	  "delete pods n/running\n"
	  "  then Normal SuccessfulDelete: Deleted pod: running\n"
	  "rerun with results\n" },
	{ "the cheaper before the dearer, the doubled before the single", &replica_set_controller,
	  SET_R("2") POD("dear",
			 ",'annotations':{'controller.kubernetes.io/pod-deletion-cost':'5'}" OF_R,
			 BOUND, READY) POD("alone", OF_R, ",'nodeName':'y'",
					   READY) POD("double", OF_R, BOUND, READY)
		  POD("cheap",
		      ",'annotations':{'controller.kubernetes.io/pod-deletion-cost':'-5'}" OF_R,
		      ",'nodeName':'z'", READY),
	  "r", "",
	  "2 in parallel:\n"
	  "delete pods n/cheap\n"
	  "  then Normal SuccessfulDelete: Deleted pod: cheap\n"
	  "delete pods n/double\n"
	  "  then Normal SuccessfulDelete: Deleted pod: double\n"
	  "rerun with results\n" },
	{ "an adopted Pod counts as a neighbour on its node", &replica_set_controller,
	  SET("r", "," OWNED("Deployment", "apps/v1", "d"),
	      "'replicas':2,'selector':{'matchLabels':{'a':'b'}}," TEMPLATE("'a':'b'", "i"), "")
		  POD("alone", OF_R, ",'nodeName':'y'", READY_NOW) POD("double", OF_R, BOUND, READY)
			  POD("orphan",
			      ",'labels':{'a':'b'},'annotations':{"
			      "'controller.kubernetes.io/pod-deletion-cost':'5'}",
			      BOUND, READY),
	  "r", "",
	  "check replicasets n/r\n"
	  "patch pods n/orphan "
	  "{'metadata':{'ownerReferences':[{'apiVersion':'apps/v1','kind':'ReplicaSet','name':'r',"
	  "'uid':'u-r','controller':true,'blockOwnerDeletion':true}],'uid':'u-orphan'}}\n"
	  "delete pods n/double\n"
	  "  then Normal SuccessfulDelete: Deleted pod: double\n"
	  "rerun with results\n" },
	{ "an orphan that fits is adopted, a child that fits no more released",
	  &replica_set_controller,
	  SET_R("1") POD("orphan", ",'labels':{'a':'b'}", BOUND, READY) POD(
		  "lost", ",'labels':{'a':'x'}," OWNED("ReplicaSet", "apps/v1", "r"), BOUND, READY),
	  "r", "",
	  "patch pods n/lost "
	  "{'metadata':{'ownerReferences':[{'$patch':'delete','uid':'u-r'}],'uid':'u-lost'}}\n"
	  "check replicasets n/r\n"
	  "patch pods n/orphan "
	  "{'metadata':{'ownerReferences':[{'apiVersion':'apps/"
	  "v1','kind':'ReplicaSet','name':'r','uid':'u-r','controller':true,'blockOwnerDeletion':"
	  "true}],'uid':'u-orphan'}}\n"
	  "update replicasets/status n/r\n"
	  "  replicasets r: "
	  "{'availableReplicas':1,'fullyLabeledReplicas':1,'observedGeneration':1,'readyReplicas':"
	  "1,'replicas':1,'terminatingReplicas':0}\n" },
	{ "counts, and a Pod that will be available", &replica_set_controller,
	  SET("r", "",
	      "'replicas':2,'minReadySeconds':30,'selector':{'matchLabels':{'a':'b'}}," TEMPLATE(
		      "'a':'b','c':'d'", "i"),
	      "'replicas':0") POD("old", OF_R, BOUND, READY) POD("new", OF_R, BOUND, READY_NOW)
		  POD("going", OF_R ",'deletionTimestamp':'2026-01-01T00:00:00Z'", BOUND, READY)
			  POD("ended", OF_R, BOUND, "'phase':'Failed'"),
	  "r", "",
	  "update replicasets/status n/r\n"
	  "again in 30000 ms\n"
	  "  replicasets r: "
	  "{'availableReplicas':1,'observedGeneration':1,'readyReplicas':2,'replicas':2,'"
	  "terminatingReplicas':1}\n" },
	{ "one that is being deleted makes nothing", &replica_set_controller,
	  SET("r", ",'deletionTimestamp':'2026-01-01T00:00:00Z'",
	      "'replicas':2,'selector':{'matchLabels':{'a':'b'}}," TEMPLATE("'a':'b'", "i"),
	      "'replicas':0,'observedGeneration':1,'terminatingReplicas':0"),
	  "r", "", "" },

	/* ---- Deployments ---- */
	{ "a Deployment makes its ReplicaSet", &deployment_controller,
	  DEPLOYMENT("", "'replicas':3" ROLLING("'25%'", "'25%'"), "i", ""), "d",
	  "metadata.annotations",
	  "create replicasets n/d-7cddbbb749\n"
	  "  then Normal ScalingReplicaSet: Scaled up replica set d-7cddbbb749 from 0 to 3\n"
	  "rerun with results\n"
	  "  replicasets d-7cddbbb749: "
	  "{'deployment.kubernetes.io/desired-replicas':'3','deployment.kubernetes.io/"
	  "max-replicas':'4','deployment.kubernetes.io/revision':'1'}\n" },
	{ "another template: as many as the surge allows", &deployment_controller,
	  DEPLOYMENT(REVISION("1"), "'replicas':4" ROLLING("'25%'", "'25%'"), "j", "")
		  OF_D("d-1", "i", "4", SIZES("1", "4", "5"), "'replicas':4,'availableReplicas':4"),
	  "d", "spec.replicas",
	  "create replicasets n/d-678c86dc9d\n"
	  "  then Normal ScalingReplicaSet: Scaled up replica set d-678c86dc9d from 0 to 1\n"
	  "rerun with results\n"
	  "  replicasets d-678c86dc9d: 1\n" },
	{ "it grows before it shrinks", &deployment_controller,
	  DEPLOYMENT(REVISION("2"), "'replicas':4" ROLLING("2", "1"), "j", "'observedGeneration':1")
		  OF_D("d-1", "i", "4", SIZES("1", "4", "6"), "'replicas':4,'availableReplicas':4")
			  OF_D("d-2", "j", "1", SIZES("2", "4", "6"), "'replicas':1"),
	  "d", "spec.replicas",
	  "update replicasets n/d-2\n"
	  "  then Normal ScalingReplicaSet: Scaled up replica set d-2 from 1 to 2\n"
	  "update deployments/status n/d\n"
	  "again in 601000 ms\n"
	  "  replicasets d-2: 2\n"
	  "  deployments d: {'availableReplicas':4,'conditions':[" AVAILABLE "," PROGRESSING(
		  "True", "ReplicaSetUpdated",
		  "ReplicaSet \\'d-2\\' is progressing.") "],'observedGeneration':1,'replicas':5,'"
							  "terminatingReplicas':0,'"
							  "unavailableReplicas':2,'updatedReplicas'"
							  ":1}\n" },
	{ "old Pods go as far as availability allows", &deployment_controller,
	  DEPLOYMENT(REVISION("2"), "'replicas':4" ROLLING("1", "1"), "j", "'observedGeneration':1")
		  OF_D("d-1", "i", "4", SIZES("1", "4", "5"), "'replicas':4,'availableReplicas':4")
			  OF_D("d-2", "j", "1", SIZES("2", "4", "5"),
			       "'replicas':1,'availableReplicas':1"),
	  "d", "spec.replicas",
	  "update replicasets n/d-1\n"
	  "  then Normal ScalingReplicaSet: Scaled down replica set d-1 from 4 to 2\n"
	  "update deployments/status n/d\n"
	  "again in 601000 ms\n"
	  "  replicasets d-1: 2\n"
	  "  deployments d: {'availableReplicas':5,'conditions':[" AVAILABLE "," PROGRESSING(
		  "True", "ReplicaSetUpdated",
		  "ReplicaSet \\'d-2\\' is progressing.") "],'observedGeneration':1,'replicas':5,'"
							  "terminatingReplicas':0,'updatedReplicas'"
							  ":1}\n" },
	{ "old Pods that are not available go first", &deployment_controller,
	  DEPLOYMENT(REVISION("2"), "'replicas':4" ROLLING("0", "1"), "j", "'observedGeneration':1")
		  OF_D("d-1", "i", "3", SIZES("1", "4", "4"), "'replicas':3,'availableReplicas':2")
			  OF_D("d-2", "j", "1", SIZES("2", "4", "4"),
			       "'replicas':1,'availableReplicas':1"),
	  "d", "spec.replicas",
	  "update replicasets n/d-1\n"
	  "  then Normal ScalingReplicaSet: Scaled down replica set d-1 from 3 to 2\n"
	  "update deployments/status n/d\n"
	  "again in 601000 ms\n"
	  "  replicasets d-1: 2\n"
	  "  deployments d: {'availableReplicas':3,'conditions':[" AVAILABLE "," PROGRESSING(
		  "True", "ReplicaSetUpdated",
		  "ReplicaSet \\'d-2\\' is progressing.") "],'observedGeneration':1,'replicas':4,'"
							  "terminatingReplicas':0,'updatedReplicas'"
							  ":1}\n" },
	{ "Pods that are too many leave no room, and count only once as spare",
	  &deployment_controller,
	  DEPLOYMENT(REVISION("2"), "'replicas':4" ROLLING("1", "1"), "j", "'observedGeneration':1")
		  OF_D("d-1", "i", "3", SIZES("1", "4", "5"), "'replicas':4,'availableReplicas':4")
			  OF_D("d-2", "j", "1", SIZES("2", "4", "5"),
			       "'replicas':1,'availableReplicas':1"),
	  "d", "spec.replicas",
	  "update replicasets n/d-1\n"
	  "  then Normal ScalingReplicaSet: Scaled down replica set d-1 from 3 to 2\n"
	  "update deployments/status n/d\n"
	  "again in 601000 ms\n"
	  "  replicasets d-1: 2\n"
	  "  deployments d: {'availableReplicas':5,'conditions':[" AVAILABLE "," PROGRESSING(
		  "True", "ReplicaSetUpdated",
		  "ReplicaSet \\'d-2\\' is progressing.") "],'observedGeneration':1,'replicas':5,'"
							  "terminatingReplicas':0,'updatedReplicas'"
							  ":1}\n" },
	{ "a ReplicaSet whose controller is behind may be making a Pod", &deployment_controller,
	  DEPLOYMENT(REVISION("2"), "'replicas':4" ROLLING("1", "0"), "j",
		     "'observedGeneration':1") OF_D_AT("0", "d-1", "i", "3", SIZES("1", "4", "5"),
						       "'replicas':3,'availableReplicas':3")
		  OF_D("d-2", "j", "1", SIZES("2", "4", "5"), "'replicas':1,'availableReplicas':1"),
	  "d", "spec.replicas",
	  "update deployments/status n/d\n"
	  "again in 601000 ms\n"
	  "  deployments d: {'availableReplicas':4,'conditions':[" AVAILABLE "," PROGRESSING(
		  "True", "ReplicaSetUpdated",
		  "ReplicaSet \\'d-2\\' is progressing.") "],'observedGeneration':1,'replicas':4,'"
							  "terminatingReplicas':0,'updatedReplicas'"
							  ":1}\n" },
	{ "nothing may be taken away", &deployment_controller,
	  DEPLOYMENT(REVISION("2"), "'replicas':4" ROLLING("1", "0"), "j", "'observedGeneration':1")
		  OF_D("d-1", "i", "4", SIZES("1", "4", "5"), "'replicas':4,'availableReplicas':4")
			  OF_D("d-2", "j", "1", SIZES("2", "4", "5"), "'replicas':1"),
	  "d", "spec.replicas",
	  "update deployments/status n/d\n"
	  "again in 601000 ms\n"
	  "  deployments d: {'availableReplicas':4,'conditions':[" AVAILABLE "," PROGRESSING(
		  "True", "ReplicaSetUpdated",
		  "ReplicaSet \\'d-2\\' is progressing.") "],'observedGeneration':1,'replicas':5,'"
							  "terminatingReplicas':0,'"
							  "unavailableReplicas':1,'updatedReplicas'"
							  ":1}\n" },
	{ "scaled in the middle of it: in proportion", &deployment_controller,
	  DEPLOYMENT(REVISION("2"), "'replicas':20" ROLLING("3", "2"), "j", "") OF_D(
		  "d-1", "i", "8", SIZES("1", "10", "13"), "'replicas':8,'availableReplicas':8")
		  OF_D("d-2", "j", "5", SIZES("2", "10", "13"), "'replicas':5"),
	  "d", "spec.replicas",
	  "update replicasets n/d-1\n"
	  "  then Normal ScalingReplicaSet: Scaled up replica set d-1 from 8 to 14\n"
	  "update replicasets n/d-2\n"
	  "  then Normal ScalingReplicaSet: Scaled up replica set d-2 from 5 to 9\n"
	  "update deployments/status n/d\n"
	  "  replicasets d-1: 14\n"
	  "  replicasets d-2: 9\n"
	  "  deployments d: {'availableReplicas':8,'conditions':[" PROGRESSING(
		  "True", "FoundNewReplicaSet",
		  "Found new replica set \\'d-2\\'") "," UNAVAILABLE
						     "],'observedGeneration':1,'replicas':13,'"
						     "terminatingReplicas':0,'unavailableReplicas':"
						     "15,'updatedReplicas':5}\n" },
	{ "scaled to the size that is there already: that is done, too", &deployment_controller,
	  DEPLOYMENT(REVISION("2"), "'replicas':3" ROLLING("0", "1"), "j", "")
		  OF_D("d-1", "i", "3", SIZES("1", "4", "4"), "'replicas':3,'availableReplicas':3")
			  OF_D("d-2", "j", "0", SIZES("2", "4", "4"), "'replicas':0"),
	  "d", "metadata.annotations",
	  "update replicasets n/d-1\n"
	  "update deployments/status n/d\n"
	  "  replicasets d-1: {" SIZES_SHOWN(
		  "3", "3",
		  "1") "}\n"
		       "  deployments d: {'availableReplicas':3,'conditions':[" PROGRESSING(
			       "True", "FoundNewReplicaSet",
			       "Found new replica set \\'d-2\\'") "," AVAILABLE
								  "],'observedGeneration':1,'"
								  "replicas':3,'"
								  "terminatingReplicas':0}\n" },
	{ "scaled in the middle of it, when somebody changed max-replicas", &deployment_controller,
	  DEPLOYMENT(REVISION("2"), "'replicas':20" ROLLING("3", "2"), "j", "'replicas':13") OF_D(
		  "d-1", "i", "8", SIZES("1", "10", "-5"), "'replicas':8,'availableReplicas':8")
		  OF_D("d-2", "j", "5", SIZES("2", "10", "99999999999999999999"), "'replicas':5"),
	  "d", "spec.replicas",
	  "update replicasets n/d-1\n"
	  "  then Normal ScalingReplicaSet: Scaled up replica set d-1 from 8 to 14\n"
	  "update replicasets n/d-2\n"
	  "  then Normal ScalingReplicaSet: Scaled up replica set d-2 from 5 to 9\n"
	  "update deployments/status n/d\n"
	  "  replicasets d-1: 14\n"
	  "  replicasets d-2: 9\n"
	  "  deployments d: {'availableReplicas':8,'conditions':[" PROGRESSING(
		  "True", "FoundNewReplicaSet",
		  "Found new replica set \\'d-2\\'") "," UNAVAILABLE
						     "],'observedGeneration':1,'replicas':13,'"
						     "terminatingReplicas':0,'unavailableReplicas':"
						     "15,'updatedReplicas':5}\n" },
	{ "Recreate: scaled while several have Pods", &deployment_controller,
	  DEPLOYMENT(REVISION("2"), "'replicas':3,'strategy':{'type':'Recreate'}", "j", "")
		  OF_D("d-1", "i", "2", SIZES("1", "4", "4"), "'replicas':2,'availableReplicas':2")
			  OF_D("d-2", "j", "1", SIZES("2", "4", "4"), "'replicas':1"),
	  "d", "metadata.annotations",
	  "update replicasets n/d-1\n"
	  "update replicasets n/d-2\n"
	  "update deployments/status n/d\n"
	  "  replicasets d-1: {" SIZES_SHOWN(
		  "3", "3",
		  "1") "}\n"
		       "  replicasets d-2: {" SIZES_SHOWN(
			       "3", "3",
			       "2") "}\n"
				    "  deployments d: "
				    "{'availableReplicas':2,'conditions':[" PROGRESSING(
					    "True", "FoundNewReplicaSet",
					    "Found new replica set \\'d-2\\'") "," UNAVAILABLE "],'"
									       "observedGeneration'"
									       ":1,'replicas':3,'"
									       "terminatingReplicas"
									       "':0,'"
									       "unavailableReplicas"
									       "':"
									       "1,'updatedReplicas'"
									       ":1}\n" },
	{ "a Pod that fails after the rollout is no reason to look again", &deployment_controller,
	  DEPLOYMENT(REVISION("1"), "'replicas':1,'progressDeadlineSeconds':60" ROLLING("1", "0"),
		     "i",
		     "'observedGeneration':1,'replicas':1,'updatedReplicas':1,"
		     "'conditions':[{'type':'Progressing','status':'True','reason':"
		     "'NewReplicaSetAvailable','lastUpdateTime':'2025-12-31T23:00:00Z',"
		     "'lastTransitionTime':'2025-12-31T23:00:00Z'}]")
		  OF_D("d-1", "i", "1", SIZES("1", "1", "2"), "'replicas':1"),
	  "d", "",
	  "update deployments/status n/d\n"
	  "  deployments d: {'conditions':[{'type':'Progressing','status':'True','reason':"
	  "'NewReplicaSetAvailable','lastUpdateTime':'2025-12-31T23:00:00Z',"
	  "'lastTransitionTime':'2025-12-31T23:00:00Z'}," UNAVAILABLE
	  "],'observedGeneration':1,'replicas':1,'terminatingReplicas':0,'unavailableReplicas':1,"
	  "'updatedReplicas':1}\n" },
	{ "Recreate: first nothing", &deployment_controller,
	  DEPLOYMENT(REVISION("1"), "'replicas':4,'strategy':{'type':'Recreate'}", "j", "")
		  OF_D("d-1", "i", "4", SIZES("1", "4", "4"), "'replicas':4,'availableReplicas':4"),
	  "d", "spec.replicas",
	  "update replicasets n/d-1\n"
	  "  then Normal ScalingReplicaSet: Scaled down replica set d-1 from 4 to 0\n"
	  "update deployments/status n/d\n"
	  "again in 601000 ms\n"
	  "  replicasets d-1: 0\n"
	  "  deployments d: {'availableReplicas':4,'conditions':[" AVAILABLE "," PROGRESSING(
		  "True", "ReplicaSetUpdated",
		  "Deployment \\'d\\' is progressing.") "],'observedGeneration':1,'replicas':4,'"
							"terminatingReplicas':0}\n" },
	{ "Recreate: then wait for the last Pod", &deployment_controller,
	  DEPLOYMENT(REVISION("1"), "'replicas':4,'strategy':{'type':'Recreate'}", "j", "")
		  OF_D("d-1", "i", "0", SIZES("1", "4", "4"), "'replicas':0")
			  POD("p",
			      ",'labels':{'a':'b','pod-template-hash':'d-1'},'deletionTimestamp':"
			      "'2026-01-01T00:00:00Z'," OWNED("ReplicaSet", "apps/v1", "d-1"),
			      BOUND, READY),
	  "d", "spec.replicas",
	  "update deployments/status n/d\n"
	  "  deployments d: {'conditions':[" UNAVAILABLE
	  "],'observedGeneration':1,'terminatingReplicas':0}\n" },
	{ "Recreate: then all at once", &deployment_controller,
	  DEPLOYMENT(REVISION("1"), "'replicas':4,'strategy':{'type':'Recreate'}", "j", "")
		  OF_D("d-1", "i", "0", SIZES("1", "4", "4"), "'replicas':0"),
	  "d", "spec.replicas",
	  "create replicasets n/d-678c86dc9d\n"
	  "  then Normal ScalingReplicaSet: Scaled up replica set d-678c86dc9d from 0 to 4\n"
	  "rerun with results\n"
	  "  replicasets d-678c86dc9d: 4\n" },
	{ "paused: no other template, but scaled", &deployment_controller,
	  DEPLOYMENT(REVISION("1"),
		     "'replicas':5,'paused':true,'progressDeadlineSeconds':600" ROLLING("1", "1"),
		     "j", "")
		  OF_D("d-1", "i", "4", SIZES("1", "4", "5"), "'replicas':4,'availableReplicas':4"),
	  "d", "spec.replicas",
	  "update replicasets n/d-1\n"
	  "  then Normal ScalingReplicaSet: Scaled up replica set d-1 from 4 to 5\n"
	  "update deployments/status n/d\n"
	  "  replicasets d-1: 5\n"
	  "  deployments d: {'availableReplicas':4,'conditions':[" PROGRESSING(
		  "Unknown", "DeploymentPaused",
		  "Deployment is paused") "," AVAILABLE "],'observedGeneration':1,'replicas':4,'"
					  "terminatingReplicas':0,'unavailableReplicas':1}\n" },
	{ "paused: another maxSurge does not touch the only ReplicaSet", &deployment_controller,
	  DEPLOYMENT(REVISION("1"),
		     "'replicas':4,'paused':true,'progressDeadlineSeconds':600" ROLLING("3", "1"),
		     "j", "")
		  OF_D("d-1", "i", "4", SIZES("1", "4", "5"), "'replicas':4,'availableReplicas':4"),
	  "d", "spec.replicas",
	  "update deployments/status n/d\n"
	  "  deployments d: {'availableReplicas':4,'conditions':[" PROGRESSING(
		  "Unknown", "DeploymentPaused",
		  "Deployment is paused") "," AVAILABLE "],'observedGeneration':1,'replicas':4,'"
					  "terminatingReplicas':0}\n" },
	{ "no progress until the deadline", &deployment_controller,
	  DEPLOYMENT(
		  REVISION("1"), "'replicas':1,'progressDeadlineSeconds':60" ROLLING("1", "0"), "i",
		  "'observedGeneration':1,'replicas':1,'updatedReplicas':1,'unavailableReplicas':1,"
		  "'conditions':[{'type':'Progressing','status':'True','reason':'ReplicaSetUpdated'"
		  ","
		  "'lastUpdateTime':'2025-12-31T23:58:00Z','lastTransitionTime':"
		  "'2025-12-31T23:58:00Z'}]")
		  OF_D("d-1", "i", "1", SIZES("1", "1", "2"), "'replicas':1"),
	  "d", "",
	  "update deployments/status n/d\n"
	  "  deployments d: {'conditions':[" UNAVAILABLE "," PROGRESSING(
		  "False", "ProgressDeadlineExceeded",
		  "ReplicaSet \\'d-1\\' has timed out progressing.") "],'observedGeneration':1,'"
								     "replicas':1,'"
								     "terminatingReplicas':0,'"
								     "unavailableReplicas':1,'"
								     "updatedReplicas':1}\n" },
	{ "an old template again: its ReplicaSet takes the highest revision",
	  &deployment_controller,
	  DEPLOYMENT(REVISION("2"), "'replicas':2" ROLLING("1", "0"), "i", "'observedGeneration':1")
		  OF_D("d-1", "i", "0", SIZES("1", "2", "3"), "'replicas':0")
			  OF_D("d-2", "j", "2", SIZES("2", "2", "3"),
			       "'replicas':2,'availableReplicas':2"),
	  "d", "metadata.annotations",
	  "update replicasets n/d-1\n"
	  "  then Normal ScalingReplicaSet: Scaled up replica set d-1 from 0 to 1\n"
	  "update deployments/status n/d\n"
	  "again in 601000 ms\n"
	  "  replicasets d-1: "
	  "{'deployment.kubernetes.io/desired-replicas':'2','deployment.kubernetes.io/"
	  "max-replicas':'3','deployment.kubernetes.io/revision':'3','deployment.kubernetes.io/"
	  "revision-history':'1'}\n"
	  "  deployments d: {'availableReplicas':2,'conditions':[" AVAILABLE "," PROGRESSING(
		  "True", "ReplicaSetUpdated",
		  "ReplicaSet \\'d-1\\' is progressing.") "],'observedGeneration':1,'replicas':2,'"
							  "terminatingReplicas':0,'"
							  "unavailableReplicas':1}\n" },
	{ "complete: history beyond the limit goes", &deployment_controller,
	  DEPLOYMENT(REVISION("2"),
		     "'replicas':1,'revisionHistoryLimit':0,'progressDeadlineSeconds':600" ROLLING(
			     "1", "0"),
		     "j",
		     "'observedGeneration':1,'replicas':1,'updatedReplicas':1,'readyReplicas':1,"
		     "'availableReplicas':1")
		  OF_D("d-1", "i", "0", SIZES("1", "1", "2"), "'replicas':0")
			  OF_D("d-2", "j", "1", SIZES("2", "1", "2"),
			       "'replicas':1,'readyReplicas':1,'availableReplicas':1"),
	  "d", "",
	  "delete replicasets n/d-1\n"
	  "update deployments/status n/d\n"
	  "  deployments d: {'availableReplicas':1,'conditions':[" AVAILABLE "," PROGRESSING(
		  "True", "NewReplicaSetAvailable",
		  "ReplicaSet \\'d-2\\' has successfully progressed.") "],'observedGeneration':1,'"
								       "readyReplicas':1,'replicas'"
								       ":1,'terminatingReplicas':0,"
								       "'updatedReplicas':1}\n" },

	/* ---- disruption budgets ---- */
	{ "a number", &disruption_controller,
	  BUDGET("'minAvailable':1") POD("p1", OF_R, BOUND, READY) POD("p2", OF_R, BOUND, READY)
		  POD("p3", OF_R, BOUND, RUNNING),
	  "p", "",
	  "update poddisruptionbudgets/status n/p\n"
	  "  poddisruptionbudgets p: "
	  "{'conditions':[{'type':'DisruptionAllowed','status':'True','observedGeneration':1,'"
	  "lastTransitionTime':'2026-01-01T00:00:00Z','reason':'SufficientPods'}],'currentHealthy':"
	  "2,'desiredHealthy':1,'disruptionsAllowed':1,'expectedPods':3,'observedGeneration':1}"
	  "\n" },
	{ "a percentage of what the controller wants", &disruption_controller,
	  BUDGET("'maxUnavailable':'25%'") SET_R("4") POD("p1", OF_R, BOUND, READY)
		  POD("p2", OF_R, BOUND, READY) POD("p3", OF_R, BOUND, READY)
			  POD("p4", OF_R, BOUND, RUNNING),
	  "p", "",
	  "update poddisruptionbudgets/status n/p\n"
	  "  poddisruptionbudgets p: "
	  "{'conditions':[{'type':'DisruptionAllowed','status':'False','observedGeneration':1,'"
	  "lastTransitionTime':'2026-01-01T00:00:00Z','reason':'InsufficientPods'}],'"
	  "currentHealthy':3,'desiredHealthy':3,'expectedPods':4,'observedGeneration':1}\n" },
	{ "it cannot be known: it fails safe", &disruption_controller,
	  BUDGET("'maxUnavailable':1")
		  POD("p1", ",'labels':{'a':'b'}," OWNED("Job", "batch/v1", "j"), BOUND, READY),
	  "p", "",
	  "event Warning CalculateExpectedPodCountFailed PodDisruptionBudget/p: Failed to "
	  "calculate the number of expected pods: jobs.batch does not implement the scale "
	  "subresource\n"
	  "update poddisruptionbudgets/status n/p\n"
	  "  poddisruptionbudgets p: "
	  "{'conditions':[{'type':'DisruptionAllowed','status':'False','"
	  "lastTransitionTime':'2026-01-01T00:00:00Z','reason':'SyncFailed','message':'jobs.batch "
	  "does not implement the scale subresource'}]}\n" },
	{ "of a custom kind the scale is asked for", &disruption_controller,
	  BUDGET("'maxUnavailable':1")
		  THINGS(",'subresources':{'scale':{'specReplicasPath':'.spec.n'}}")
			  POD("p1", ",'labels':{'a':'b'}," OWNED("Thing", "example.com/v1", "t"),
			      BOUND, READY),
	  "p", "", "get things/scale n/t\nrerun with results\n" },
	{ "of a custom kind without one it is known", &disruption_controller,
	  BUDGET("'maxUnavailable':1") THINGS("") POD(
		  "p1", ",'labels':{'a':'b'}," OWNED("Thing", "example.com/v1", "t"), BOUND, READY),
	  "p", "",
	  "event Warning CalculateExpectedPodCountFailed PodDisruptionBudget/p: Failed to "
	  "calculate the number of expected pods: things.example.com does not implement the scale "
	  "subresource\n"
	  "update poddisruptionbudgets/status n/p\n"
	  "  poddisruptionbudgets p: "
	  "{'conditions':[{'type':'DisruptionAllowed','status':'False','"
	  "lastTransitionTime':'2026-01-01T00:00:00Z','reason':'SyncFailed','message':'"
	  "things.example.com does not implement the scale subresource'}]}\n" },
	{ "of a kind that nobody knows it is not", &disruption_controller,
	  BUDGET("'maxUnavailable':1") POD(
		  "p1", ",'labels':{'a':'b'}," OWNED("Thing", "example.com/v1", "t"), BOUND, READY),
	  "p", "",
	  "event Warning CalculateExpectedPodCountFailed PodDisruptionBudget/p: Failed to "
	  "calculate the number of expected pods: no matches for kind 'Thing' in version "
	  "'example.com/v1'\n"
	  "update poddisruptionbudgets/status n/p\n"
	  "  poddisruptionbudgets p: "
	  "{'conditions':[{'type':'DisruptionAllowed','status':'False','"
	  "lastTransitionTime':'2026-01-01T00:00:00Z','reason':'SyncFailed','message':'no matches "
	  "for kind \\'Thing\\' in version \\'example.com/v1\\''}]}\n" },
	{ "no Pods", &disruption_controller, BUDGET("'minAvailable':1"), "p", "",
	  "event Normal NoPods PodDisruptionBudget/p: No matching pods found\n"
	  "update poddisruptionbudgets/status n/p\n"
	  "  poddisruptionbudgets p: "
	  "{'conditions':[{'type':'DisruptionAllowed','status':'False','observedGeneration':1,'"
	  "lastTransitionTime':'2026-01-01T00:00:00Z','reason':'InsufficientPods'}],'"
	  "desiredHealthy':1,'observedGeneration':1}\n" },

	/* ---- Endpoints, EndpointSlices ---- */
	{ "ready and not ready addresses", &endpoints_controller,
	  SERVICE(PORT) POD("p1", OF_R, BOUND, READY)
		  POD("p2", OF_R, BOUND, RUNNING ",'podIP':'10.0.0.2'") POD("p3", OF_R, "", "")
			  POD("p4", ",'labels':{'a':'x'}", BOUND, READY),
	  "s", "subsets",
	  "create endpoints n/s\n"
	  "  endpoints s: "
	  "[{'addresses':[{'ip':'10.0.0.1','targetRef':{'kind':'Pod','namespace':'n','name':'p1','"
	  "uid':'u-p1'},'nodeName':'x'}],'notReadyAddresses':[{'ip':'10.0.0.2','targetRef':{'kind':"
	  "'Pod','namespace':'n','name':'p2','uid':'u-p2'},'nodeName':'x'}],'ports':[{'name':'h','"
	  "port':8080,'protocol':'TCP'}]}]\n" },
	{ "ports in Kubernetes' order, apart when not every Pod has them", &endpoints_controller,
	  SERVICE("'ports':[{'name':'dns','port':53,'targetPort':53,'protocol':'UDP'},"
		  "{'name':'dns-tcp','port':53,'targetPort':53,'protocol':'TCP'},"
		  "{'name':'metrics','port':9153,'targetPort':9153,'protocol':'TCP'},"
		  "{'name':'own','port':1,'targetPort':'own','protocol':'TCP'}]")
		  POD("p1", OF_R, BOUND, READY)
			  POD("p2", OF_R,
			      BOUND ",'initContainers':[{'name':'i','restartPolicy':'Always',"
				    "'ports':[{'name':'own','containerPort':7,'protocol':'TCP'}]}]",
			      RUNNING ",'podIP':'10.0.0.2'"),
	  "s", "subsets",
	  "create endpoints n/s\n  endpoints s: ["
	  "{'notReadyAddresses':[" P2 "],'ports':[{'name':'own','port':7,'protocol':'TCP'}]},"
	  "{'addresses':[{'ip':'10.0.0.1','targetRef':{'kind':'Pod','namespace':'n','name':'p1',"
	  "'uid':'u-p1'},'nodeName':'x'}],'notReadyAddresses':[" P2 "],'ports':["
	  "{'name':'metrics','port':9153,'protocol':'TCP'},"
	  "{'name':'dns-tcp','port':53,'protocol':'TCP'},"
	  "{'name':'dns','port':53,'protocol':'UDP'}]}]\n" },
	{ "Endpoints of a Service that is gone", &endpoints_controller,
	  "{'apiVersion':'v1','kind':'Endpoints','metadata':{'name':'s','namespace':'n','uid':'u-s'"
	  ","
	  "'labels':{'endpoints.kubernetes.io/managed-by':'endpoint-controller'}}}\n",
	  "gone/s", "", "delete endpoints n/s\n" },
	{ "Endpoints made by hand stay", &endpoints_controller,
	  "{'apiVersion':'v1','kind':'Endpoints','metadata':{'name':'s','namespace':'n','uid':'u-s'"
	  "}}\n",
	  "s", "", "" },
	{ "a slice of what is ready", &endpoint_slice_controller,
	  SERVICE(PORT) NODE_X POD("p1", OF_R, BOUND, READY), "s", "endpoints",
	  "create endpointslices n/s-hvls4\n"
	  "  endpointslices s-hvls4: "
	  "[{'addresses':['10.0.0.1'],'conditions':{'ready':true,'serving':true,'terminating':"
	  "false},'targetRef':{'kind':'Pod','namespace':'n','name':'p1','uid':'u-p1'},'nodeName':'"
	  "x','zone':'z'}]\n" },
	{ "ports of a slice in Kubernetes' order", &endpoint_slice_controller,
	  SERVICE("'ports':[{'name':'web','port':80,'targetPort':8080,'protocol':'TCP',"
		  "'appProtocol':'h2c'},{'name':'num','port':1,'targetPort':1,'protocol':'TCP'},"
		  "{'name':'dns','port':53,'targetPort':53,'protocol':'UDP'}]")
		  NODE_X POD("p1", OF_R, BOUND, READY),
	  "s", "ports",
	  "create endpointslices n/s-hvls4\n  endpointslices s-hvls4: "
	  "[{'name':'dns','protocol':'UDP','port':53},"
	  "{'name':'web','protocol':'TCP','port':8080,'appProtocol':'h2c'},"
	  "{'name':'num','protocol':'TCP','port':1}]\n" },
	{ "no Pods: one empty slice", &endpoint_slice_controller, SERVICE(PORT), "s",
	  "metadata.labels",
	  "create endpointslices n/s-hvls4\n"
	  "  endpointslices s-hvls4: "
	  "{'endpointslice.kubernetes.io/"
	  "managed-by':'endpointslice-controller.k8s.io','kubernetes.io/service-name':'s'}\n" },
	{ "its Pod is gone: the slice becomes the empty one", &endpoint_slice_controller,
	  SERVICE(PORT) "{'apiVersion':'discovery.k8s.io/"
			"v1','kind':'EndpointSlice','metadata':{'name':'s-1',"
			"'namespace':'n','uid':'u-1','labels':{'kubernetes.io/"
			"service-name':'s','endpointslice."
			"kubernetes.io/managed-by':'endpointslice-controller.k8s.io'}," OWNED(
				"Service", "v1",
				"s") "},'addressType':'IPv4','ports':[{'name':'h','port':8080,'"
				     "protocol':'TCP'}],'endpoints':[{"
				     "'addresses':['10.0.0.1'],'targetRef':{'uid':'u-p1'}}]}\n",
	  "s", "endpoints",
	  "update endpointslices n/s-1\n"
	  "  endpointslices s-1: \n" },
};

static const char *quoted(struct arena *a, const char *text)
{
	char *s = arena_strdup(a, text);

	for (char *c = s; *c != '\0'; c++)
		if (*c == '\'')
			*c = '"';
	return s;
}

TEST(workloads, plans_for_given_objects)
{
	size_t failed = 0;

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct world w;
		const char *got;

		world_init(&w);
		got = world_plan(&w, cases[i].controller, quoted(&w.arena, cases[i].objects), "n",
				 cases[i].key, cases[i].show);
		if (strcmp(got, quoted(&w.arena, cases[i].want)) != 0) {
			fprintf(stderr, "%s:\n%s", cases[i].name, got);
			failed++;
		}
		world_deinit(&w);
	}
	CHECK_INT(failed, 0);
}

/*
 * Pods p1.. of a Service with topology-mode Auto. Each letter of `pods` is the zone of the Pod's
 * node ('-' for a node without a zone). Returns the zones in the hints as letters, '.' for none.
 */
static void read_hints(const char *plan, size_t count, char *ret)
{
	for (size_t i = 0; i < count; i++) {
		char uid[32];
		const char *at, *end, *hint;

		snprintf(uid, sizeof(uid), "\"uid\":\"u-p%zu\"", i + 1);
		at = strstr(plan, uid);
		end = at == NULL ? NULL : strstr(at, "\"addresses\"");
		hint = at == NULL ? NULL : strstr(at, "\"forZones\":[{\"name\":\"");
		ret[i] = hint != NULL && (end == NULL || hint < end) ? hint[21] : '.';
	}
	ret[count] = '\0';
}

TEST(workloads, zones_get_endpoints_in_proportion_to_their_cpus)
{
	static const struct {
		const char *zones[3]; /* "a4": a ready node in zone a with 4 CPUs. */
		const char *pods, *want, *event;
	} spreads[] = {
		{ { "a4", "b4" }, "aabb", "aabb", "TopologyAwareHintsEnabled" },
		{ { "a4", "b4" }, "aaaa", "bbaa", "TopologyAwareHintsEnabled" },
		{ { "a2", "b6" }, "aabb", "babb", "TopologyAwareHintsEnabled" },
		{ { "a4", "b4", "c4" }, "aaaaabb", "ccaaabb", "TopologyAwareHintsEnabled" },
		/* Together 2^63 thousandths of a CPU. */
		{ { "a4611686018427387904m", "b4611686018427387904m" },
		  "aaaa",
		  "bbaa",
		  "TopologyAwareHintsEnabled" },
		{ { "a4", "b4" }, "a", ".", "(1 endpoints, 2 zones)" },
		{ { "a4" }, "aaa", "...", "Nodes only ready in one zone" },
		{ { "a4", "b4", "-4" }, "aabb", "....", "allocatable CPU or zone not specified" },
		/*
		 * With two of three endpoints in one half of the CPUs, the other half has too few.
		 */
		{ { "a4", "b4" },
		  "aab",
		  "...",
		  "exceeding overload threshold (3 endpoints, 2 zones)" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(spreads); i++) {
		scoped_buf objects = { 0 };
		struct world w;
		const char *plan;
		char got[16];

		buf_add_str(&objects,
			    "{'apiVersion':'v1','kind':'Service','metadata':{'name':'s',"
			    "'namespace':'n','uid':'u-s','annotations':{'service."
			    "kubernetes.io/topology-mode':'Auto'}},'spec':{'clusterIP':"
			    "'10.1.1.1','ipFamilies':['IPv4'],'selector':{'a':'b'}," PORT "}}\n");
		for (size_t k = 0; k < 3 && spreads[i].zones[k] != NULL; k++)
			buf_printf(&objects,
				   "{'apiVersion':'v1','kind':'Node','metadata':{'name':'%c',"
				   "'labels':{'%s':'%c'}},'status':{"
				   "'allocatable':{'memory':'1Gi','cpu':'%s'},'conditions':["
				   "{'type':'Ready','status':'True'}]}}\n",
				   spreads[i].zones[k][0],
				   spreads[i].zones[k][0] == '-' ? "x"
								 : "topology.kubernetes.io/zone",
				   spreads[i].zones[k][0], spreads[i].zones[k] + 1);
		for (size_t k = 0; spreads[i].pods[k] != '\0'; k++)
			buf_printf(&objects,
				   "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p%zu',"
				   "'namespace':'n','uid':'u-p%zu','labels':{'a':'b'}},'spec':{"
				   "'nodeName':'%c','containers':[{'name':'c','image':'i'}]},"
				   "'status':{'phase':'Running','podIP':'10.0.0.%zu',"
				   "'conditions':[{'type':'Ready','status':'True'}]}}\n",
				   k + 1, k + 1, spreads[i].pods[k], k + 1);
		buf_add_byte(&objects, 0);
		world_init(&w);
		plan = world_plan(&w, &endpoint_slice_controller,
				  quoted(&w.arena, (const char *)objects.data), "n", "s",
				  "endpoints");
		read_hints(plan, strlen(spreads[i].pods), got);
		if (strcmp(got, spreads[i].want) != 0 || strstr(plan, spreads[i].event) == NULL)
			test_fail(__FILE__, __LINE__, "case %zu: %s, want %s\n%s", i, got,
				  spreads[i].want, plan);
		world_deinit(&w);
	}
}

TEST(workloads, traffic_distribution_gives_hints_to_ready_endpoints)
{
	static const struct {
		const char *distribution, *want;
	} services[] = {
		{ "", NULL },
		{ "'trafficDistribution':'PreferClose',",
		  "'hints':{'forZones':[{'name':'east'}]}" },
		{ "'trafficDistribution':'PreferSameZone',",
		  "'hints':{'forZones':[{'name':'east'}]}" },
		{ "'trafficDistribution':'PreferSameNode',",
		  "'hints':{'forZones':[{'name':'east'}],'forNodes':[{'name':'n1'}]}" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(services); i++) {
		scoped_buf objects = { 0 };
		struct world w;
		const char *plan, *first;

		buf_printf(&objects,
			   "{'apiVersion':'v1','kind':'Service','metadata':{'name':'s',"
			   "'namespace':'n','uid':'u-s'},'spec':{%s'clusterIP':'10.1.1.1',"
			   "'ipFamilies':['IPv4'],'selector':{'a':'b'}," PORT "}}\n"
			   "{'apiVersion':'v1','kind':'Node','metadata':{'name':'n1','labels':{"
			   "'topology.kubernetes.io/zone':'east'}}}\n",
			   services[i].distribution);
		for (int k = 1; k <= 2; k++)
			buf_printf(&objects,
				   "{'apiVersion':'v1','kind':'Pod','metadata':{'name':'p%d',"
				   "'namespace':'n','uid':'u-p%d','labels':{'a':'b'}},'spec':{"
				   "'nodeName':'n1','containers':[{'name':'c','image':'i'}]},"
				   "'status':{'phase':'Running','podIP':'10.0.0.%d',"
				   "'conditions':[{'type':'Ready','status':'%s'}]}}\n",
				   k, k, k, k == 1 ? "True" : "False");
		buf_add_byte(&objects, 0);
		world_init(&w);
		plan = world_plan(&w, &endpoint_slice_controller,
				  quoted(&w.arena, (const char *)objects.data), "n", "s",
				  "endpoints");
		first = strstr(plan, "\"hints\"");
		if (services[i].want == NULL)
			CHECK(strstr(plan, "10.0.0.1") != NULL && first == NULL);
		else if (first == NULL || strstr(first + 1, "\"hints\"") != NULL ||
			 !bytes_has_prefix(BYTES_STR(first),
					   BYTES_STR(quoted(&w.arena, services[i].want))))
			test_fail(__FILE__, __LINE__, "case %zu: %s", i, plan);
		world_deinit(&w);
	}
}

static const char *make_large_workload(struct world *w, const char *type, const char *spec)
{
	return arena_printf(&w->arena,
			    "{%s,'metadata':{'name':'w','namespace':'n','uid':'u'},'spec':{%s,"
			    "'selector':{'matchLabels':{'a':'b'}},'template':{'metadata':{"
			    "'labels':{'a':'b'}},'spec':{'containers':[{'name':'c','image':'i',"
			    "'args':['%*s']}]}}}}",
			    type, spec, 1000000, "");
}

TEST(workloads, pods_of_a_large_template_are_created_in_several_runs)
{
	static const char *const kinds[][2] = {
		{ "'apiVersion':'apps/v1','kind':'ReplicaSet'", "'replicas':7" },
		{ "'apiVersion':'batch/v1','kind':'Job'", "'parallelism':7" },
		{ "'apiVersion':'apps/v1','kind':'StatefulSet'",
		  "'replicas':7,'podManagementPolicy':'Parallel'" },
	};
	struct world w;
	const char *at;
	int creates = 0;

	world_init(&w);
	at = quoted(&w.arena, make_large_workload(&w, kinds[0][0], "'replicas':500"));
	at = world_plan(&w, &replica_set_controller, at, "n", "w", "metadata.labels");
	for (; (at = strstr(at, "create pods")) != NULL; at++)
		creates++;
	CHECK_INT(creates, 4);
	world_deinit(&w);
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		world_start(&w);
		world_put(&w, "%s", make_large_workload(&w, kinds[i][0], kinds[i][1]));
		world_run(&w, 5000);
		CHECK_INT(fake_client_count(&w.client, "pods"), 7);
		world_deinit(&w);
	}
}
