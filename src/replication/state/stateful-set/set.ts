import type { NodeId } from '../../../core/node-id.ts';
import { MAX_MEMBERS, type Member } from '../../../host/driver/members.ts';

/** The settings shared by all pods of a StatefulSet. */
export interface PodSet {
  /** The name of the StatefulSet: its pods are `NAME-0`, `NAME-1` and so on. */
  readonly name: string;
  /** The DNS name of its headless Service. */
  readonly domain: string;
  readonly port: number;
  /** The number of initial members. */
  readonly initialMemberCount: number;
  /** How long a pod that is not an initial member may be silent before it is removed, in milliseconds. */
  readonly removeAfterMs: number;
}

/** The DNS name length limit, minus the longest pod name and its dot. */
export const MAX_DOMAIN_LENGTH = 189;

/** The ids of the pods with the lowest ordinals. */
export function firstPods({ name }: PodSet, count: number): NodeId[] {
  return Array.from({ length: count }, (_, ordinal) => `${name}-${ordinal}`);
}

/** A pod's ordinal; `null` if the id is not a pod of this set, such as a client's id. */
export function ordinalOf({ name }: Pick<PodSet, 'name'>, id: NodeId): number | null {
  const [, prefix, digits] = /^(.+)-(0|[1-9]\d?)$/.exec(id) ?? [];
  return prefix === name && Number(digits) < MAX_MEMBERS ? Number(digits) : null;
}

/** A pod's address. Always a DNS name, since its IP address changes on each start. */
export function addressOf({ domain, port }: PodSet, id: NodeId): string {
  return `${id}.${domain}:${port}`;
}

/**
 * Whether a pod's address in the log differs from its address in this set, because the volumes were moved or cloned.
 */
export function hasMoved(set: PodSet, { id, address }: Member): boolean {
  return ordinalOf(set, id) !== null && address !== addressOf(set, id);
}

/**
 * Rewrites the stored addresses after the volumes were moved or cloned. Pods get their addresses in this set's domain.
 * Other members get no address, since they may belong to the original cluster.
 */
export function withinDomain(set: PodSet, stored: readonly Member[]): readonly Member[] {
  if (!stored.some((member) => hasMoved(set, member))) return stored;
  return stored.map(({ id }) => ({ id, address: ordinalOf(set, id) === null ? null : addressOf(set, id) }));
}

/** Whether a pod is an initial member. Scaling down never stops these. */
export function isInitialMember(set: PodSet, id: NodeId): boolean {
  return (ordinalOf(set, id) ?? Infinity) < set.initialMemberCount;
}

/**
 * Whether a pod should vote. Initial members outnumber the other voters, so they keep a quorum if all other pods stop
 * at once.
 */
export function shouldVote(set: PodSet, id: NodeId): boolean {
  return (ordinalOf(set, id) ?? Infinity) < 2 * set.initialMemberCount - 1;
}
