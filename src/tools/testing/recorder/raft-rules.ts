import { groupChannelName } from '../../../host/driver/group.ts';
import type { AppendAccepted, InstallSnapshotReply } from '../../../raft/leader-log/messages.ts';
import { raftCodec } from '../../../raft/message-codec.ts';
import type { RaftMessage } from '../../../raft/messages.ts';
import type { ReplayRules } from './rules.ts';

/**
 * Returns the rules for replaying the recording of a Raft follower against a new server that has its own clock and
 * disk. Use them with `pace: 'both'`. The server's answers to votes, appends and snapshots must match the recording.
 * These may differ:
 *
 * - the messages that it sends when its election timer fires; the answers to those are not replayed;
 * - the identity of its journal. Open it with `newCluster: true`, since no peer answers its introductions;
 * - how much of its log is durable when it answers a heartbeat;
 * - how it batches acknowledgements, and the order of answers when some of them wait for the disk.
 *
 * Not for a leader: its messages depend on its clock and on proposals, which are not recorded. Such a replay reports
 * that the expected appends are missing.
 *
 * @param group - the group of the server, which is the name of its channel; messages on other channels are compared
 * unchanged
 */
export function raftReplayRules(group = 'raft'): ReplayRules {
  return followerRules(group, ['preVote', 'requestVote'], []);
}

/**
 * Like {@link raftReplayRules}, for a Zab follower. Elections depend on timers, so they are neither replayed nor
 * compared. The follower's epoch promises and its answers to appends and snapshots must match the recording.
 *
 * @param group - the group of the server
 */
export function zabReplayRules(group = 'zab'): ReplayRules {
  const election = ['notification', 'followerInfo', 'observerInfo'];
  return followerRules(groupChannelName(group, 'zab'), [...election, 'leaderInfo'], [...election, 'ackEpoch']);
}

/**
 * Builds the rules for replaying a follower's recording while ignoring differences that are due to timing.
 *
 * @param name - the channel's name
 * @param electionTypes - the types of election messages, which are not compared because the server's own timers trigger
 *   them
 * @param skippedTypes - the peers' message types that are not replayed, in addition to replies
 */
function followerRules(name: string, electionTypes: readonly string[], skippedTypes: readonly string[]): ReplayRules {
  const codec = raftCodec();
  return {
    codec: (channel) => (channel === name ? codec : undefined),
    normalise: (message, channel) => (channel === name ? toComparable(message as RaftMessage, electionTypes) : message),
    stream: (message, channel) => (channel === name ? kindOf(message as RaftMessage) : ''),
    covers: (later, earlier) => isBeyond(Object(later) as Acknowledgement, Object(earlier) as Acknowledgement),
    plays: (message, channel) => channel !== name || !isReplyOrSkipped(message as RaftMessage, skippedTypes),
  };
}

/**
 * Normalizes a message for comparison, dropping timing-dependent fields. Election messages are ignored. So are
 * `introduction` messages, which identify the sender's journal, since a fresh server has a different journal. All other
 * messages are compared, so a server that becomes leader is detected.
 */
function toComparable(message: RaftMessage, electionTypes: readonly string[]): unknown {
  if (electionTypes.includes(message.type) || message.type === 'introduction') return undefined;
  if (message.type === 'installSnapshotReply' && !message.installed) {
    // Stored format: a recording of version 0.4 has only these fields.
    const { type, term, lastIncludedIndex, offset, installed } = message;
    return { type, term, lastIncludedIndex, offset, installed };
  }
  if (message.type !== 'appendEntriesReply' || message.round === 0) return message;
  const { type, term, round } = message; // its other fields depend on disk timing
  return { type, term, round };
}

function isReplyOrSkipped({ type }: RaftMessage, others: readonly string[]): boolean {
  return type.endsWith('Reply') || others.includes(type);
}

/**
 * Classifies a message. Order is compared only within each kind, because replies that wait for a disk write can be
 * overtaken by other kinds.
 */
function kindOf(message: RaftMessage): string {
  if (message.type !== 'appendEntriesReply') return message.type;
  if (message.round > 0) return 'heartbeat';
  return message.success ? 'acknowledgement' : 'rejection';
}

/** The fields of an acknowledgement of entries or of snapshot chunks. Other messages lack them. */
type Acknowledgement = Partial<Omit<AppendAccepted, 'type'> & Omit<InstallSnapshotReply, 'type'>>;

/** Whether `later` acknowledges more of the same log or snapshot than `earlier`, which makes `earlier` redundant. */
function isBeyond(later: Acknowledgement, earlier: Acknowledgement): boolean {
  const positionOf = ({ matchIndex, offset = NaN, installed }: Acknowledgement): number =>
    installed === true ? Infinity : (matchIndex ?? offset);
  const isSameTransfer = later.term === earlier.term && later.lastIncludedIndex === earlier.lastIncludedIndex;
  return isSameTransfer && positionOf(later) > positionOf(earlier);
}
