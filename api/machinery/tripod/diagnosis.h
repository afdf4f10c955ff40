/* SPDX-License-Identifier: Apache-2.0 */
/* What `tripod doctor` and the agents agree on; see docs/internals/master/doctor.md. */
#ifndef API_MACHINERY_TRIPOD_DIAGNOSIS_H
#define API_MACHINERY_TRIPOD_DIAGNOSIS_H

#define DIAGNOSIS_PATH     "diagnosis"
#define DIAGNOSIS_COMMAND  "__diagnosis"
#define DIAGNOSIS_NETNS_FD 3 /* Of that command: the network namespace of the probe pod. */

/* Name, namespace and uid of the probe pod. No real namespace has a dot. */
#define DIAGNOSIS_POD "tripod.doctor"
/* The probe pod accepts TCP here, and returns datagrams with the first byte replaced. */
#define DIAGNOSIS_PORT     10254
#define DIAGNOSIS_QUESTION 'Q'
#define DIAGNOSIS_ANSWER   'A'
#define DIAGNOSIS_ECHOES   20 /* Datagrams of a probe for packet loss. */

#endif
