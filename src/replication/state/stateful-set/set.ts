import type { NodeId } from '../../../base/core/node-id.js';
import { MAX_MEMBERS, type Member } from '../../../io/driver/members.js';

/** What all pods of a StatefulSet have in common. */
export interface PodSet {
  /** The name of the StatefulSet: its pods are `NAME-0`, `NAME-1` and so on. */
  readonly name: string;
  /** The DNS name of its headless Service. */
  readonly domain: string;
  readonly port: number;
  readonly founders: number;
  /** How long a pod above the founders may be silent, in milliseconds. */
  readonly removeAfterMs: number;
}

/** What DNS leaves of a name after that of a pod. */
export const MAX_DOMAIN_LENGTH = 189;

/** The ids of the pods with the lowest ordinals. */
export function firstPods({ name }: PodSet, count: number): NodeId[] {
  return Array.from({ length: count }, (_, ordinal) => `${name}-${ordinal}`);
}

/** `null` for an id that is not that of a pod of this set, such as a client's. */
export function ordinalOf({ name }: Pick<PodSet, 'name'>, id: NodeId): number | null {
  const [, prefix, digits] = /^(.+)-(0|[1-9]\d?)$/.exec(id) ?? [];
  return prefix === name && Number(digits) < MAX_MEMBERS ? Number(digits) : null;
}

/** A name, never an IP address: a pod has another one at each start. */
export function addressOf({ domain, port }: PodSet, id: NodeId): string {
  return `${id}.${domain}:${port}`;
}

/** Whether the log has a pod at another address than its set gives it: the volumes were moved or cloned. */
export function hasMoved(set: PodSet, { id, address }: Member): boolean {
  return ordinalOf(set, id) !== null && address !== addressOf(set, id);
}

/** Pods are reached in their own domain. Other members of a moved log are not dialed: they may belong to the original. */
export function withinDomain(set: PodSet, stored: readonly Member[]): readonly Member[] {
  if (!stored.some((member) => hasMoved(set, member))) return stored;
  return stored.map(({ id }) => ({ id, address: ordinalOf(set, id) === null ? null : addressOf(set, id) }));
}

/** Whether a pod is one that scaling never stops. */
export function isFounder(set: PodSet, id: NodeId): boolean {
  return (ordinalOf(set, id) ?? Infinity) < set.founders;
}

/** Fewer other pods vote than founders do, so the founders keep the quorum when all others stop at once. */
export function isMeantToVote(set: PodSet, id: NodeId): boolean {
  return (ordinalOf(set, id) ?? Infinity) < 2 * set.founders - 1;
}
