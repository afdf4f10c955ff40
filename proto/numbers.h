/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Names for the numbers of fields, for code that reads encoded protobuf without decoding all of it.
 * Include proto/out/SET_numbers.h, where SET is one of number_sets in proto/local.mk.
 */
#ifndef PROTO_NUMBERS_H
#define PROTO_NUMBERS_H

/*
 * A constant, such as NUMBER_OF(PodSpec, nodeName). If two files of a set have a message of that name,
 * the file comes first: NUMBER_OF(runtime_TypeMeta, kind).
 */
#define NUMBER_OF(message, field) NUMBER_##message##_##field

/* Of every kind of Kubernetes, and of every list. */
#define NUMBER_OF_METADATA NUMBER_OF(PartialObjectMetadata, metadata)
#define NUMBER_OF_ITEMS    NUMBER_OF(PartialObjectMetadataList, items)

/* Protobuf encodes an entry of a map as a message with these fields. */
#define NUMBER_OF_KEY   1
#define NUMBER_OF_VALUE 2

#endif
