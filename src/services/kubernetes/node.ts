import { hostname } from 'node:os';

/** Kubernetes gives a pod its own name as the host name, unless it uses the network of its node. */
export function podName(): string {
  return hostname();
}
