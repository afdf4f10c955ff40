# SPDX-License-Identifier: Apache-2.0
# The kinds of Kubernetes' snapshot API, from which ctrl/definitions.c makes CustomResourceDefinitions.
# Raise the revision of each kind whose schema changes.
group: snapshot.storage.k8s.io
annotations:
  api-approved.kubernetes.io: https://github.com/kubernetes-csi/external-snapshotter/pull/814

parts:
- &text {type: string}
- &flag {type: boolean}
- &int {type: integer, format: int64}
- &time {type: string, format: date-time}
- &policy {type: string, enum: [Delete, Retain]}
- &error {type: object, properties: {message: *text, time: *time}}
- &fixed {rule: self == oldSelf, message: cannot be changed}
- &source {type: object, minProperties: 1, maxProperties: 1, x-kubernetes-validations: [*fixed]}
- &ready {name: ReadyToUse, type: boolean, jsonPath: .status.readyToUse}
- &age {name: Age, type: date, jsonPath: .metadata.creationTimestamp}

kinds:
- names: {kind: VolumeSnapshotClass, plural: volumesnapshotclasses, shortNames: [vsclass, vsclasses]}
  revision: 1
  scope: Cluster
  versions: [v1]
  additionalPrinterColumns:
  - {name: Driver, type: string, jsonPath: .driver}
  - {name: DeletionPolicy, type: string, jsonPath: .deletionPolicy}
  - *age
  schema:
    required: [deletionPolicy, driver]
    properties:
      driver: *text
      deletionPolicy: *policy
      parameters: {type: object, additionalProperties: *text}

- names: {kind: VolumeSnapshotContent, plural: volumesnapshotcontents, shortNames: [vsc, vscs]}
  revision: 1
  scope: Cluster
  versions: [v1]
  additionalPrinterColumns:
  - *ready
  - {name: RestoreSize, type: integer, jsonPath: .status.restoreSize}
  - {name: DeletionPolicy, type: string, jsonPath: .spec.deletionPolicy}
  - {name: Driver, type: string, jsonPath: .spec.driver}
  - {name: VolumeSnapshotClass, type: string, jsonPath: .spec.volumeSnapshotClassName}
  - {name: VolumeSnapshot, type: string, jsonPath: .spec.volumeSnapshotRef.name}
  - {name: VolumeSnapshotNamespace, type: string, jsonPath: .spec.volumeSnapshotRef.namespace}
  - *age
  spec:
    type: object
    required: [deletionPolicy, driver, source, volumeSnapshotRef]
    x-kubernetes-validations:
    - message: sourceVolumeMode cannot be removed
      rule: has(self.sourceVolumeMode) || !has(oldSelf.sourceVolumeMode)
    properties:
      driver: *text
      deletionPolicy: *policy
      source: {<<: *source, properties: {volumeHandle: *text, snapshotHandle: *text}}
      sourceVolumeMode: {type: string, x-kubernetes-validations: [*fixed]}
      volumeSnapshotClassName: *text
      volumeSnapshotRef:
        type: object
        x-kubernetes-map-type: atomic
        required: [name, namespace]
        properties:
          {apiVersion: *text, kind: *text, namespace: *text, name: *text, uid: *text,
           resourceVersion: *text, fieldPath: *text}
  status:
    type: object
    properties:
      snapshotHandle: *text
      creationTime: *int
      restoreSize: {<<: *int, minimum: 0}
      readyToUse: *flag
      error: *error
      volumeGroupSnapshotHandle: *text

- names: {kind: VolumeSnapshot, plural: volumesnapshots, shortNames: [vs]}
  revision: 1
  versions: [v1]
  additionalPrinterColumns:
  - *ready
  - {name: SourcePVC, type: string, jsonPath: .spec.source.persistentVolumeClaimName}
  - {name: SourceSnapshotContent, type: string, jsonPath: .spec.source.volumeSnapshotContentName}
  - {name: RestoreSize, type: string, jsonPath: .status.restoreSize}
  - {name: SnapshotClass, type: string, jsonPath: .spec.volumeSnapshotClassName}
  - {name: SnapshotContent, type: string, jsonPath: .status.boundVolumeSnapshotContentName}
  - {name: CreationTime, type: date, jsonPath: .status.creationTime}
  - *age
  spec:
    type: object
    required: [source]
    properties:
      source:
        <<: *source
        properties: {persistentVolumeClaimName: *text, volumeSnapshotContentName: *text}
      volumeSnapshotClassName: {type: string, minLength: 1}
  status:
    type: object
    properties:
      boundVolumeSnapshotContentName: *text
      creationTime: *time
      restoreSize: {x-kubernetes-int-or-string: true}
      readyToUse: *flag
      error: *error
      volumeGroupSnapshotName: *text
