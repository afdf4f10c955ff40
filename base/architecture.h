/* SPDX-License-Identifier: Apache-2.0 */
/* The architecture of this program by its name in Go, which Kubernetes and OCI images use. */
#ifndef BASE_ARCHITECTURE_H
#define BASE_ARCHITECTURE_H

#if defined(__x86_64__)
#define ARCHITECTURE "amd64"
#elif defined(__aarch64__)
#define ARCHITECTURE "arm64"
#elif defined(__arm__)
#define ARCHITECTURE "arm"
#elif defined(__riscv)
#define ARCHITECTURE "riscv64"
#elif defined(__powerpc64__)
#define ARCHITECTURE "ppc64le"
#elif defined(__s390x__)
#define ARCHITECTURE "s390x"
#else
#define ARCHITECTURE "386"
#endif

#endif
