import { isVersionVector, type VersionVector } from '../../base/clock/vector.js';
import { isNodeId, type NodeId } from '../../base/core/node-id.js';
import { isCount } from '../../base/core/parsing.js';

/** A value that one member sent to all. Others pass it on to those that lack it. */
export interface BroadcastValue {
  readonly type: 'value';
  /** Who sent it first. */
  readonly sender: NodeId;
  /** Its number among the values of its sender, which have no gaps within a run. */
  readonly number: number;
  /** What its sender had seen of the other members: this value comes after all that. */
  readonly after: VersionVector;
  readonly value: unknown;
}

/** What a member has seen. */
export interface BroadcastSeen {
  readonly type: 'seen';
  /** By sender, the number of the last value; its own, too. */
  readonly seen: VersionVector;
  /** Tells the runs of this member apart: later ones have greater numbers. */
  readonly run: number;
  /** The run of the receiver that it knows; `null` before the first contact. */
  readonly knows: number | null;
  /** The number of the first of its own values that this run of the receiver is to get. */
  readonly first: number;
  /** Whether it wants to know what the receiver has seen. */
  readonly asks: boolean;
}

/** A member asks for values that it lacks. */
export interface BroadcastMissing {
  readonly type: 'missing';
  readonly sender: NodeId;
  readonly first: number;
  readonly last: number;
}

/** What the members of a causal broadcast send each other. */
export type BroadcastMessage = BroadcastValue | BroadcastSeen | BroadcastMissing;

/**
 * Parses an untrusted value into a message, without unknown fields. Returns `undefined` if it is not a valid message.
 */
export function parseMessage(value: unknown): BroadcastMessage | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  const message = value as Partial<BroadcastMessage>;
  switch (message.type) {
    case 'value':
      return parseValue(message);
    case 'seen':
      return parseSeen(message);
    case 'missing': {
      const { type, sender, first, last } = message;
      return isNodeId(sender) && isCount(first) && isCount(last) ? { type, sender, first, last } : undefined;
    }
    default:
      return undefined;
  }
}

function parseValue(message: Partial<BroadcastValue>): BroadcastValue | undefined {
  const { sender, number, after, value } = message;
  if (!isNodeId(sender) || !isCount(number) || !isVersionVector(after) || !('value' in message)) return undefined;
  return { type: 'value', sender, number, after, value };
}

function parseSeen({ seen, run, knows, first, asks }: Partial<BroadcastSeen>): BroadcastSeen | undefined {
  if (!isVersionVector(seen) || !isCount(run) || !(knows === null || isCount(knows))) return undefined;
  if (!isCount(first) || first === 0 || typeof asks !== 'boolean') return undefined; // values are numbered from 1
  return { type: 'seen', seen, run, knows, first, asks };
}
