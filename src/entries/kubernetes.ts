/**
 * Discovers servers from EndpointSlices and runs leader elections on Lease objects, through the Kubernetes API server.
 * Needs Node.js.
 *
 * @module kubernetes
 */
export { LeaseElection } from '../services/kubernetes/election.js';
export type { LeaseHolder } from '../services/kubernetes/lease.js';
export { LeaseMutex } from '../services/kubernetes/mutex.js';
export type { LeaseOptions } from '../services/kubernetes/options.js';
export type { KubernetesClient } from '../traffic/kubernetes/client.js';
export { kubernetesEndpoints } from '../traffic/kubernetes/endpoints.js';
export type { KubernetesEndpoints, KubernetesEndpointsOptions } from '../traffic/kubernetes/endpoints.js';
export { KubernetesError } from '../traffic/kubernetes/errors.js';
export { connectKubernetes, type KubernetesOptions } from '../traffic/kubernetes/node/connect.js';
