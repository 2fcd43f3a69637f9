import {
  checkBoolean,
  checkNumber,
  checkOptionKeys,
  systemSeed,
  type Channel,
  type NodeId,
  type ReportOptions,
} from '../../core/index.js';
import type { Member, NodeOptions } from '../../host/index.js';
import { checkReporting, resolveNodeOptions as resolveCommon } from '../../host/internal.js';
import { resolveOptions, type PaxosOptions, type ResolvedPaxosOptions } from './options.js';

/** Options of a {@link PaxosNode}. */
export interface PaxosNodeOptions extends NodeOptions, ReportOptions, Omit<PaxosOptions, 'id' | 'members'> {
  /**
   * All nodes of the decree, by id, with the addresses at which the others reach them (`null` when the transport knows them
   * already). The same on each, at every start: who the members are does not change, or two values could be chosen.
   */
  readonly members: Readonly<Record<NodeId, string | null>>;
  /**
   * Whether this is the first start of nodes of which none has ever run. One with a blank journal else takes part
   * once all others have noted which journal is its own: one that lost its journal has forgotten what it promised, and must
   * not vote as if it were new. For that all members must be up once. With `true` it does not wait. Use it on the first
   * start only, where not all members can be up; whoever sets it answers for it that nothing was lost.
   * @defaultValue `false`
   */
  readonly newCluster?: boolean;
  /**
   * How long a proposal may stay undecided before it is given up with outcome `unknown`.
   * @defaultValue 10000: a hundred times `attemptMs`, time for several attempts with a member that is slow
   */
  readonly callTimeoutMs?: number;
  /**
   * How many calls may wait for the value at once; further ones are refused as `overloaded`.
   * @defaultValue 10000: each takes a few hundred bytes
   */
  readonly maxPendingCalls?: number;
}

const KEYS = `transport journal clock group onError log members newCluster callTimeoutMs maxPendingCalls quorums
  attemptMs inquiryMs seed`;

/** {@link PaxosNodeOptions}, checked and complete. */
export interface ResolvedNodeOptions extends Required<NodeOptions>, ReportOptions {
  readonly members: readonly Member[];
  readonly paxos: ResolvedPaxosOptions;
  readonly channel: Channel;
  readonly newCluster: boolean;
  readonly callTimeoutMs: number;
  readonly maxPendingCalls: number;
}

/**
 * Checks options and fills in the defaults.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 * @throws DisjointQuorumsError when a quorum of phase 1 and one of phase 2 have no common member
 */
export function resolveNodeOptions(options: PaxosNodeOptions): ResolvedNodeOptions {
  checkOptionKeys('PaxosNode.open', options, KEYS);
  const node = resolveCommon(options, 'paxos');
  const { newCluster = false, callTimeoutMs = 10_000, maxPendingCalls = 10_000, seed = systemSeed() } = options;
  const { id } = node.transport;
  return {
    ...node,
    ...checkReporting(options),
    paxos: resolveOptions({ ...options, id, members: node.members.map((member) => member.id), seed }),
    channel: node.transport.channel(node.group),
    newCluster: checkBoolean('newCluster', newCluster),
    callTimeoutMs: checkNumber('callTimeoutMs', callTimeoutMs, { min: 1, integer: false }),
    maxPendingCalls: checkNumber('maxPendingCalls', maxPendingCalls, { min: 1 }),
  };
}
