/** The election and discovery messages of Zab, ZooKeeper's atomic broadcast protocol. They keep ZooKeeper's names. */
import { count, nodeId, bool, type ParsersByType } from '../../core/fields.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { LeaderLogMessage } from '../../raft/leader-log/messages.ts';
import { parseLogMessage } from '../../raft/leader-log/parse.ts';

/**
 * What Zab servers send each other. Synchronisation and broadcast use the messages of the log, whose `term` is the
 * epoch.
 *
 * @group Machine
 */
export type ZabMessage = ElectionMessage | LeaderLogMessage;

/** The messages of election and discovery. */
export type ElectionMessage = Notification | FollowerInfo | LeaderInfo | AckEpoch | ObserverInfo;

/**
 * The position of the last entry in a server's history. The epoch of that entry is the server's `currentEpoch`.
 *
 * @group Machine
 */
export interface Zxid {
  readonly epoch: number;
  readonly index: number;
}

/** A vote for a leader: the id of the candidate, and the last zxid of its history. @group Machine */
export interface Vote extends Zxid {
  readonly leader: NodeId;
}

/** A vote in fast leader election. */
export interface Notification extends Vote {
  readonly type: 'notification';
  readonly round: number;
  /** Whether the sender is still looking for a leader, follows `leader`, or was elected itself. */
  readonly state: 'looking' | 'following' | 'leading';
}

/** FOLLOWERINFO: tells the elected server the last epoch that the sender has promised. */
export interface FollowerInfo {
  readonly type: 'followerInfo';
  readonly acceptedEpoch: number;
}

/** LEADERINFO: proposes a new epoch, and says where the sender's history ends. */
export interface LeaderInfo extends Zxid {
  readonly type: 'leaderInfo';
  readonly newEpoch: number;
  /**
   * Whether the leader asked the sender to take over. If so, the receiver does not refuse just because it knows a
   * leader.
   */
  readonly isHandover: boolean;
}

/**
 * ACKEPOCH: the sender has durably promised the new epoch to the receiver, and says where its history ends.
 *
 * @group Machine
 */
export interface AckEpoch extends Zxid {
  readonly type: 'ackEpoch';
  readonly newEpoch: number;
}

/**
 * Sent by a server that cannot lead and knows no leader. If it was removed, the receiver tells it so.
 *
 * @group Machine
 */
export interface ObserverInfo {
  readonly type: 'observerInfo';
}

const STATES = ['looking', 'following', 'leading'] as const;

const PARSERS: ParsersByType<ElectionMessage> = {
  notification: {
    round: count,
    state: (value) => STATES.find((state) => state === value),
    leader: nodeId,
    epoch: count,
    index: count,
  },
  followerInfo: { acceptedEpoch: count },
  leaderInfo: { newEpoch: count, isHandover: bool, epoch: count, index: count },
  ackEpoch: { newEpoch: count, epoch: count, index: count },
  observerInfo: {},
};

/**
 * Parses an untrusted value into a new message object, without unknown fields. Returns `undefined` if it is not a valid
 * message.
 *
 * @group Machine
 */
export function parseMessage(value: unknown): ZabMessage | undefined {
  return parseLogMessage<ElectionMessage>(value, PARSERS);
}
