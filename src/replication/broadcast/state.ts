import type { VersionVector } from '../../clock/vector.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { BroadcastValue } from './messages.ts';

/** What the host asks of a {@link CausalBroadcastMachine}. @group Machine */
export type BroadcastCommand =
  /** Send a value to all members. */
  | { readonly type: 'send'; readonly value: unknown }
  /** These are the members from now on. */
  | { readonly type: 'members'; readonly members: readonly NodeId[] };

/** A value from another member. All values that precede it were delivered. */
export interface Delivered {
  readonly type: 'delivered';
  readonly sender: NodeId;
  readonly value: unknown;
}

/** Values of a sender that will not be delivered here: no member that answers still has them. */
export interface Lost {
  readonly type: 'lost';
  readonly sender: NodeId;
  /** How many values are lost. */
  readonly count: number;
}

/**
 * A member restarted, had removed this member for a while, or has not answered since this member started. Its earlier
 * values that are still missing are skipped.
 *
 * @group Machine
 */
export interface Resumed {
  readonly type: 'resumed';
  readonly sender: NodeId;
}

/** What a {@link CausalBroadcastMachine} tells its host. @group Machine */
export type BroadcastOutput = Delivered | Lost | Resumed;

/** Values that a member waits for. */
export interface Gap {
  /** The number of the last value before the gap. */
  after: number;
  /** When the gap was noticed. */
  since: number;
  /** Which member to ask next for the missing values, as a position in the list of members that can be asked. */
  next: number;
}

/** What a member knows about another member. */
export interface BroadcastPeer {
  /** Identifies the peer's current process: a number that rises with each restart; `null` before the first contact. */
  run: number | null;
  /** The values that this peer has reported as seen. */
  known: VersionVector;
  /** Outgoing: the sequence number of this member's first value for the peer. Sent in the handshake. */
  first: number;
  /** Incoming: the sequence number of the peer's first value for this member. Unset until its handshake arrives. */
  offered?: number;
  /**
   * A fallback until the peer's handshake arrives: deliver its values that follow sequence number `after`, which comes
   * from another member or from the peer's previous `run`. `since` is the time at which the fallback was set.
   */
  start?: { readonly after: number; readonly since: number };
}

/** The complete state of a {@link CausalBroadcastMachine}, as plain data. @group Machine */
export interface BroadcastState {
  readonly id: NodeId;
  /** This member's incarnation number, which is higher after each restart. */
  run: number;
  /** The other members. */
  peers: Record<NodeId, BroadcastPeer>;
  /**
   * For each sender, the sequence number of the last delivered value; for this member, of the last value that it sent.
   * A sender has no entry before the first contact.
   */
  seen: Record<NodeId, number>;
  /** For each sender, the values that arrived too early, in order. */
  early: Record<NodeId, BroadcastValue[]>;
  /** For each sender, the values that some member may still lack, in order. */
  kept: Record<NodeId, BroadcastValue[]>;
  /** For each sender, the values that are missing. */
  gaps: Record<NodeId, Gap>;
  timers: { exchange: number };
}

/**
 * Returns the initial state of a member.
 *
 * @param run - a number above every run number and value number of this member's earlier runs, such as the time in
 * microseconds. Values are numbered from there on. 0 for a member that never ran before. If the number is too low,
 * other members report that, and this member picks a higher number; values sent until then are lost
 * @group Machine
 */
export function initialState(id: NodeId, run = 0): BroadcastState {
  const timers = { exchange: -Infinity };
  return { id, run, peers: {}, seen: { [id]: run }, early: {}, kept: {}, gaps: {}, timers };
}
