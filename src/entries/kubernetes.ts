/**
 * Discovers servers from EndpointSlices and runs leader elections on Lease objects, through the Kubernetes API server.
 * Needs Node.js.
 *
 * @module kubernetes
 */
export { LeaseElection } from '../services/kubernetes/election.ts';
export type { LeaseHolder } from '../services/kubernetes/lease.ts';
export { LeaseMutex } from '../services/kubernetes/mutex.ts';
export type { LeaseOptions } from '../services/kubernetes/options.ts';
export type { KubernetesClient } from '../traffic/kubernetes/client.ts';
export { kubernetesEndpoints } from '../traffic/kubernetes/endpoints.ts';
export type { KubernetesEndpoints, KubernetesEndpointsOptions } from '../traffic/kubernetes/endpoints.ts';
export { KubernetesError } from '../traffic/kubernetes/errors.ts';
export { connectKubernetes, type KubernetesOptions } from '../traffic/kubernetes/node/connect.ts';
