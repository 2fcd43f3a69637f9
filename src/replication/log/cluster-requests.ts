import { QuorateError } from '../../base/core/errors.js';
import type { NodeId } from '../../base/core/node-id.js';
import type { Report } from '../../base/core/report.js';
import type { CalledCluster } from '../../io/requests/request-envelope.js';
import { ChannelRequests, type Requests } from '../../io/requests/request.js';
import { showClusterId, type ClusterId } from './cluster-id.js';
import { seePage } from './log-errors.js';

/** The cluster id of each node of this library. A user's own log has none. */
export const clusterIds: WeakMap<object, ClusterId> = /* @__PURE__ */ new WeakMap();

/** Makes a member tell its cluster's id in answers, and refuse requests that are meant for another cluster. */
export function serveOwnCluster(requests: Requests, node: object): void {
  const id = clusterIds.get(node);
  if (id === undefined || !(requests instanceof ChannelRequests)) return;
  requests.servedCluster = {
    told: () => id.told,
    refusal: (expected) => (id.matches(expected) ? null : mismatch('this member', id.final, expected)),
  };
}

/** As {@link serveOwnCluster}, for a channel on which the member also calls the other members. */
export function keepInCluster(requests: Requests, node: object): void {
  const id = clusterIds.get(node);
  if (id === undefined || !(requests instanceof ChannelRequests)) return;
  serveOwnCluster(requests, node);
  requests.calledCluster = { expected: () => id.final };
}

/** Binds a client to the first cluster that tells its id. Reports a member of another cluster, but not at each retry. */
export function firstCluster(isMember: (id: NodeId) => boolean, report?: Report): CalledCluster {
  let expected: number | undefined;
  let reported: number | undefined;
  return {
    expected: (to) => (isMember(to) ? expected : undefined),
    told(from, found) {
      if (!isMember(from)) return;
      expected ??= found;
      if (found === expected || found === reported) return;
      reported = found;
      report?.(new QuorateError('wrong-cluster', mismatch(from, found, expected)));
    },
  };
}

function mismatch(member: string, found: number | undefined, expected: number): string {
  const has = found === undefined ? 'has no cluster id yet' : `belongs to the cluster ${showClusterId(found)}`;
  const remedy = 'check its directory and address; if the cluster was replaced on purpose, open a new client';
  return `${member} ${has}, but the caller uses the cluster ${showClusterId(expected)}; ${remedy} ${seePage('other-cluster')}`;
}
