# SPDX-License-Identifier: Apache-2.0
# Alerting rules for the /metrics of masters (6443) and nodes (10250); see docs/reference/metrics.md.
groups:
- name: tripod
  rules:
  - alert: TripodNoMajority
    expr: max by (cluster) (tripod_master_ready) == 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "No master reaches a majority of the members."
  - alert: TripodMastersNotScraped
    expr: absent(tripod_master_ready)
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: "Prometheus reaches no master."
  - alert: TripodMemberLost
    expr: |
      min by (cluster, member) (tripod_member_reachable
      and ignoring (member) tripod_master_ready == 1) == 0
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: "The master or witness {{ $labels.member }} does not answer."
  - alert: TripodNodeNotReady
    expr: max by (cluster, node) (tripod_node_problem{problem="NotReady"})
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.node }} is not ready."
  - alert: TripodNodeDiskFilling
    expr: max by (cluster, node) (tripod_node_problem{problem="DiskPressure"})
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.node }} has little disk space left, and evicts pods."
  - alert: TripodMasterDiskFilling
    expr: |
      (tripod_store_disk_free_bytes < 2^30
      or predict_linear(tripod_store_disk_free_bytes[6h], 24 * 3600) < 0)
      and tripod_master_ready
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} has less than 1 GiB for its store, or will have nothing in a day."
  - alert: TripodStoreFilling
    expr: max by (cluster) (tripod_store_used_bytes / (tripod_store_quota_bytes > 0)) > 0.8
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "The store uses more than 80 % of quotaBytes."
  - alert: TripodStoreFull
    expr: max by (cluster) (tripod_store_alarm_nospace) == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "The store refuses writes for lack of space."
  - alert: TripodLeaderChanges
    expr: sum by (cluster) (increase(tripod_raft_leader_terms_total[15m])) > 4
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "The leader changes often. Look at the disks and the network of the masters."
  - alert: TripodBackupOld
    expr: |
      tripod_backup_failing == 1
      or time() - (tripod_backup_local_timestamp_seconds > 0) > 600
      or time() - (tripod_backup_s3_timestamp_seconds > 0) > 600
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} has no complete backup of recent changes. See 'tripod status'."
  - alert: TripodVolumeBackupOld
    expr: max by (cluster, namespace, persistentvolumeclaim) (tripod_volume_backup_overdue) == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.namespace }}/{{ $labels.persistentvolumeclaim }} has no recent backup."
  - alert: TripodVolumeDegraded
    expr: max by (cluster) (tripod_replicated_unhealthy_volumes) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "A replicated volume lacks a copy. See 'kubectl get replicatedvolumes'."
  - alert: TripodCertificateExpires
    expr: (tripod_certificate_expiration_timestamp_seconds > 0) - time() < 30 * 24 * 3600
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} has a certificate that ends within 30 days."
  - alert: TripodStoreRepaired
    expr: tripod_store_repairs > 0
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} had damaged files. See 'tripod doctor'."
  - alert: TripodStoreDisputed
    expr: tripod_store_disputed == 1
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }} differs from another master. See 'tripod doctor'."
  - alert: TripodSafeMode
    expr: tripod_safe_mode == 1
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }} kept crashing, and runs no controllers. See 'tripod doctor'."
  - alert: TripodWorkSetAside
    expr: max(tripod_work_set_aside) > 0
    labels: {severity: warning}
    annotations:
      summary: "Masters skip objects or requests that have crashed them. See 'tripod doctor'."
  - alert: TripodPodsSetAside
    expr: tripod_pods_set_aside > 0
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} skips pods that have crashed its agent. See 'tripod doctor'."
  - alert: TripodEncryptionFailing
    expr: tripod_encryption_failing == 1
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.instance }} may be unable to restart. See 'tripod encryption status'."
