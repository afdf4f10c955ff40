/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Generated parts of names, as in k8s.io/apimachinery (util/rand): letters that form no words and
 * are not mistaken for each other. Pure.
 */
#ifndef API_MACHINERY_GENERATED_NAME_H
#define API_MACHINERY_GENERATED_NAME_H

#include "base/mem.h"
#include "base/rand.h"

/* For metadata.generateName: the base, shortened if needed, and 5 letters from a random number. */
char *generated_name(struct arena *a, const char *base, uint64_t random);
/* Tries up to 8 such names, as Kubernetes does (RetryGenerateName). Returns the first free one, else
 * the last. */
char *generated_name_find(struct arena *a, const char *base, struct rng *rng,
			  bool (*is_taken)(void *data, const char *name), void *data);
/* The decimal number in such letters (SafeEncodeString), for hashes in names and labels. */
char *generated_hash_text(struct arena *a, uint32_t hash);

#endif
