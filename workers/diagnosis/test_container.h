/* SPDX-License-Identifier: Apache-2.0 */
/* The program in the container of the test pod. */
#ifndef WORKERS_DIAGNOSIS_TEST_CONTAINER_H
#define WORKERS_DIAGNOSIS_TEST_CONTAINER_H

/* The argument, if there is one, is the name or address of the Service `kubernetes`. */
int test_container_main(char **args);

#endif
