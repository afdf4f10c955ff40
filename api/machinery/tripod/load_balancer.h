/* SPDX-License-Identifier: Apache-2.0 */
/* Names by which the controller of load balancers and the agents recognize their Services. */
#ifndef API_MACHINERY_TRIPOD_LOAD_BALANCER_H
#define API_MACHINERY_TRIPOD_LOAD_BALANCER_H

/* spec.loadBalancerClass of Services that Tripod serves. Those without a class are served too when
 * there is a LoadBalancerPool. */
#define LOAD_BALANCER_CLASS "tripod.io/load-balancer"
/* Finalizer of Services whose addresses were assigned from a LoadBalancerPool. Agents announce only
 * these addresses. */
#define LOAD_BALANCER_FINALIZER "tripod.io/load-balancer"
/* Finalizer of Services with a load balancer of a cloud. Those without a class that have an address
 * of a pool get it too, since clients expect it. */
#define LOAD_BALANCER_CLEANUP "service.kubernetes.io/load-balancer-cleanup"

#endif
