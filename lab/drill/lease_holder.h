/* SPDX-License-Identifier: Apache-2.0 */
/* The program of the drill's pod that stands for an operator. */
#ifndef LAB_DRILL_LEASE_HOLDER_H
#define LAB_DRILL_LEASE_HOLDER_H

/* Arguments: the API path of a Lease, and the address of the master to begin with. Exits when the Lease is lost. */
int lease_holder_main(char **args);

#endif
