import { isVersionVector, type VersionVector } from '../../clock/vector.ts';
import { isNodeId, type NodeId } from '../../core/node-id.ts';
import { isCount } from '../../core/parsing.ts';

/** A value that one member sent to all. Any member may forward it to a member that lacks it. */
export interface BroadcastValue {
  readonly type: 'value';
  /** The member that first sent the value. */
  readonly sender: NodeId;
  /** The sender's sequence number. These numbers have no gaps until the sender restarts. */
  readonly number: number;
  /** The values of other members that the sender had received. They are delivered before this one. */
  readonly after: VersionVector;
  readonly value: unknown;
}

/** A member reports which values it has seen. */
export interface BroadcastSeen {
  readonly type: 'seen';
  /** For each sender, including the reporting member, the sequence number of the last value seen. */
  readonly seen: VersionVector;
  /** The sender's run: its incarnation number, which is higher after each restart. */
  readonly run: number;
  /** The receiver's run, as far as the sender knows; `null` before the first contact. */
  readonly knows: number | null;
  /** The sequence number of the first of the sender's values that the receiver should get in its current run. */
  readonly first: number;
  /** Whether the receiver should reply with what it has seen. */
  readonly asks: boolean;
  /** Set while the sender closes, so that no burst waits for it afterwards. */
  readonly closing?: true;
}

/** A member asks for values that it lacks. */
export interface BroadcastMissing {
  readonly type: 'missing';
  readonly sender: NodeId;
  readonly first: number;
  readonly last: number;
}

/** What the members of a causal broadcast send each other. @group Machine */
export type BroadcastMessage = BroadcastValue | BroadcastSeen | BroadcastMissing;

/**
 * Parses an untrusted value into a message, without unknown fields. Returns `undefined` if it is not a valid message.
 *
 * @group Machine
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

function parseSeen({ seen, run, knows, first, asks, closing }: Partial<BroadcastSeen>): BroadcastSeen | undefined {
  if (!isVersionVector(seen) || !isCount(run) || !(knows === null || isCount(knows))) return undefined;
  if (!isCount(first) || first === 0 || typeof asks !== 'boolean') return undefined; // values are numbered from 1
  return { type: 'seen', seen, run, knows, first, asks, ...(closing === true && { closing }) };
}
