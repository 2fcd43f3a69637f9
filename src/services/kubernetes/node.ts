import { hostname } from 'node:os';

/** Returns the name of this pod. Kubernetes sets the host name to it, unless the pod uses `hostNetwork`. */
export function podName(): string {
  return hostname();
}
