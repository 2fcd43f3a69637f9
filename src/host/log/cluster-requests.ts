/**
 * Cluster id checks for requests and responses, so that a caller never talks to a different cluster that reuses the
 * same addresses.
 */
import type { Clock } from '../../core/clock.ts';
import { isInstance } from '../../core/copies.ts';
import { QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Report } from '../../core/report.ts';
import type { CalledCluster } from '../requests/request-envelope.ts';
import { ChannelRequests, type Requests } from '../requests/request.ts';
import { formatClusterId } from './cluster-id.ts';
import { seeRecoveryGuide } from './log-errors.ts';
import { internalsOf } from './node-internals.ts';

/**
 * Makes a request server include its cluster id in each response, and reject requests that expect a different cluster
 * id.
 */
export function serveOwnCluster(requests: Requests, node: object): void {
  const id = internalsOf(node).clusterId;
  if (id === undefined || !isInstance(requests, ChannelRequests)) return;
  requests.servedCluster = {
    reportedId: () => id.advertised,
    refusalReason: (expected) => (id.matches(expected) ? null : mismatchMessage('this member', id.final, expected)),
  };
}

/** Like {@link serveOwnCluster}, for a channel on which the member also calls the other members. */
export function restrictToOwnCluster(requests: Requests, node: object): void {
  const id = internalsOf(node).clusterId;
  if (id === undefined || !isInstance(requests, ChannelRequests)) return;
  serveOwnCluster(requests, node);
  requests.calledCluster = { expectedId: () => id.final };
}

/**
 * How long a client that knows only one member waits before accepting that member's new cluster id, in milliseconds.
 * The member may have lost its data and bootstrapped again, while the old cluster lives on in members unknown to the
 * client. The delay gives the old cluster's next leader time to stop that member.
 */
const SINGLE_MEMBER_DELAY_MS = 3000;

/**
 * Pins a client to the first cluster id that it receives. Switches only when all known members report the same new id,
 * which means that the cluster was bootstrapped again. Reports a mismatch once, not at each retry.
 */
export class ClientCluster implements CalledCluster {
  report: Report | undefined;
  readonly #members: ReadonlySet<NodeId>;
  readonly #clock: Clock;
  #expectedId: number | undefined;
  #candidate: { readonly id: number; readonly since: number; readonly members: Set<NodeId> } | undefined;

  constructor(members: ReadonlySet<NodeId>, clock: Clock) {
    this.#members = members;
    this.#clock = clock;
  }

  expectedId(to: NodeId): number | undefined {
    return this.#members.has(to) ? this.#expectedId : undefined;
  }

  /** Records the cluster id that a member reported in a response. */
  onClusterId(from: NodeId, actualId: number): void {
    if (!this.#members.has(from)) return;
    this.#expectedId ??= actualId;
    if (actualId === this.#expectedId) return void this.#candidate?.members.delete(from);
    if (actualId !== this.#candidate?.id) {
      this.#candidate = { id: actualId, since: this.#clock.now(), members: new Set() };
      this.report?.(new QuorateError('wrong-cluster', mismatchMessage(from, actualId, this.#expectedId)));
    }
    const { since, members } = this.#candidate;
    members.add(from);
    if (this.#members.size === 1 && this.#clock.now() - since < SINGLE_MEMBER_DELAY_MS) return;
    if (this.#members.isSubsetOf(members)) this.#expectedId = actualId;
  }
}

function mismatchMessage(member: string, actualId: number | undefined, expected: number): string {
  const actual =
    actualId === undefined ? 'has no cluster id yet' : `belongs to the cluster ${formatClusterId(actualId)}`;
  const remedy = 'check its directory and address; a client follows a new cluster only if all members belong to it';
  return `${member} ${actual}, but the caller uses the cluster ${formatClusterId(expected)}; ${remedy} ${seeRecoveryGuide('other-cluster')}`;
}
