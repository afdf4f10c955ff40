# several validation errors of each workload kind, in order
rc $K create --validate=false -f - <<E
{apiVersion: apps/v1, kind: Deployment, metadata: {name: d}, spec: {replicas: -1, minReadySeconds: -1, progressDeadlineSeconds: 0, revisionHistoryLimit: -1, selector: {matchLabels: {a: b}}, strategy: {type: Odd}, template: {metadata: {labels: {a: c}}, spec: {restartPolicy: Never, containers: [{name: C, image: ""}]}}}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: d}, spec: {selector: {matchLabels: {a: b}}, strategy: {type: Recreate, rollingUpdate: {maxSurge: 1}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: i}]}}}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: d}, spec: {selector: {matchLabels: {a: b}}, strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 0}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: i}]}}}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: d}, spec: {selector: {matchLabels: {a: b}}, strategy: {rollingUpdate: {maxSurge: "10", maxUnavailable: "200%"}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: i}]}}}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: d}, spec: {minReadySeconds: 700, selector: {}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: i}, {name: c, image: i}]}}}}
---
{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: s}, spec: {replicas: -1, podManagementPolicy: Odd, updateStrategy: {type: Odd}, selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: c}}, spec: {restartPolicy: Never, activeDeadlineSeconds: 3, containers: [{name: c, image: i}]}}}}
---
{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: s}, spec: {serviceName: "A_b", minReadySeconds: -1, ordinals: {start: -1}, persistentVolumeClaimRetentionPolicy: {whenDeleted: Odd}, updateStrategy: {type: OnDelete, rollingUpdate: {partition: 1}}, selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: i}]}}}}
---
{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: s}}
---
{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: s}, spec: {minReadySeconds: -1, revisionHistoryLimit: -1, updateStrategy: {type: Odd}, selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: c}}, spec: {restartPolicy: OnFailure, containers: [{name: c, image: i}]}}}}
---
{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: s}, spec: {updateStrategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 1}}, selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: i, ports: [{containerPort: 80, hostPort: 80}]}]}}}}
---
{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: s}}
---
{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: s}, spec: {replicas: -2, minReadySeconds: -1}}
---
{apiVersion: v1, kind: ReplicationController, metadata: {name: s}, spec: {replicas: -2, selector: {a: b}, template: {metadata: {labels: {a: c}}, spec: {restartPolicy: Never, containers: []}}}}
---
{apiVersion: v1, kind: ReplicationController, metadata: {name: s}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: j}, spec: {template: {spec: {containers: [{name: c, image: i}]}}}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: j}, spec: {parallelism: -1, completions: -1, backoffLimit: -1, activeDeadlineSeconds: -1, ttlSecondsAfterFinished: -1, completionMode: Odd, template: {spec: {restartPolicy: Always, containers: [{name: c, image: i}]}}}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: j}, spec: {completionMode: Indexed, backoffLimitPerIndex: 1, maxFailedIndexes: 5, template: {spec: {restartPolicy: OnFailure, containers: [{name: c, image: i}]}}}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: j}, spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {restartPolicy: OnFailure, containers: [{name: c, image: i}]}}}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: j}, spec: {podFailurePolicy: {rules: [{action: Odd, onExitCodes: {containerName: x, operator: In, values: [0, 3, 1]}}, {action: Ignore}]}, template: {spec: {restartPolicy: OnFailure, containers: [{name: c, image: i}]}}}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: j}, spec: {successPolicy: {rules: [{succeededCount: 1}]}, podReplacementPolicy: Odd, managedBy: "x", template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}
---
{apiVersion: batch/v1, kind: CronJob, metadata: {name: c}, spec: {schedule: "61 * * * *", concurrencyPolicy: Odd, timeZone: "Mars/Base", startingDeadlineSeconds: -1, successfulJobsHistoryLimit: -1, failedJobsHistoryLimit: -1, jobTemplate: {spec: {template: {spec: {containers: [{name: c, image: i}]}}}}}}
---
{apiVersion: batch/v1, kind: CronJob, metadata: {name: c}, spec: {schedule: "", timeZone: "", jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}}}
---
{apiVersion: batch/v1, kind: CronJob, metadata: {name: c}, spec: {schedule: "TZ=UTC 1 * * * *", timeZone: "UTC", jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}}}
---
{apiVersion: batch/v1, kind: CronJob, metadata: {name: c}, spec: {schedule: "* * *", timeZone: "Local", jobTemplate: {spec: {manualSelector: true, template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}}}
---
{apiVersion: batch/v1, kind: CronJob, metadata: {name: c-23456789-123456789-123456789-123456789-123456789-abc}, spec: {schedule: "@daily", jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}}}
E
