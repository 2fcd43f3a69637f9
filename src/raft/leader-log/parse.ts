/** Validates the messages that arrive from other servers, before the protocol sees them. */
import { isBytes } from '../../core/bytes.ts';
import { bytes, count, identity, parseKind, parseList, bool, type ParsersByType } from '../../core/fields.ts';
import { isCount } from '../../core/parsing.ts';
import { parseMembers } from '../../host/driver/members.ts';
import { parseMembership } from '../../host/log/membership.ts';
import { areConsecutive, type Configuration, type Entry } from './entry.ts';
import type { AppendEntries, AppendEntriesReply, InstallSnapshotReply, LeaderLogMessage } from './messages.ts';

/** The most entries that one message may carry. This library's senders stay far below the limit. */
const MAX_ENTRIES = 1 << 20;

type RawObject = Readonly<Record<string, unknown>>;
type InfrequentMessage =
  | Exclude<LeaderLogMessage, AppendEntries | AppendEntriesReply | InstallSnapshotReply>
  | Omit<InstallSnapshotReply, 'pipelined'>;

/**
 * The fields of the less frequent messages. AppendEntries and its reply have dedicated parsers, for speed. An
 * `introduction` announces the identity of a member's journal, and `ask` is the sequence number of a read request.
 */
const PARSERS: ParsersByType<InfrequentMessage> = {
  introduction: { identity },
  introductionReply: { identity, known: identity },
  installSnapshot: {
    term: count,
    lastIncludedIndex: count,
    lastIncludedTerm: count,
    configuration: parseConfiguration,
    offset: count,
    data: bytes,
    done: bool,
  },
  installSnapshotReply: { term: count, lastIncludedIndex: count, offset: count, installed: bool },
  timeoutNow: { term: count },
  removed: { term: count, index: count },
  readIndex: { term: count, incarnation: count, ask: count },
  readIndexReply: { term: count, incarnation: count, ask: count, index: count },
};

/**
 * Parses an untrusted value into a new message object, without unknown fields. Returns `undefined` if it is not a valid
 * message.
 *
 * @param protocolParsers - the protocol-specific messages
 */
export function parseLogMessage<ProtocolMessage extends { readonly type: string }>(
  value: unknown,
  protocolParsers: ParsersByType<ProtocolMessage>,
): LeaderLogMessage | ProtocolMessage | undefined {
  const raw = Object(value) as RawObject;
  if (raw.type === 'appendEntries') return parseAppendEntries(raw);
  if (raw.type === 'appendEntriesReply') return parseAppendEntriesReply(raw);
  const message = parseKind<InfrequentMessage>(value, PARSERS);
  if (message?.type === 'installSnapshotReply' && raw.pipelined === true) return { ...message, pipelined: true };
  if (message?.type !== 'installSnapshot') return message ?? parseKind<ProtocolMessage>(value, protocolParsers);
  return message.lastIncludedIndex > 0 && message.lastIncludedTerm <= message.term ? message : undefined;
}

function parseAppendEntries(raw: RawObject): AppendEntries | undefined {
  const { term, prevLogIndex, prevLogTerm, leaderCommit, round } = raw;
  if (!isCount(term) || !isCount(prevLogIndex) || !isCount(prevLogTerm)) return undefined;
  if (!isCount(leaderCommit) || !isCount(round)) return undefined;
  const entries = parseList(raw.entries, parseEntry, MAX_ENTRIES);
  if (entries === undefined || !areConsecutive(entries, prevLogIndex, prevLogTerm)) return undefined;
  if (entries.length > 0 && entries.at(-1)!.term > term) return undefined;
  return { type: 'appendEntries', term, prevLogIndex, prevLogTerm, entries, leaderCommit, round };
}

function parseAppendEntriesReply(raw: RawObject): AppendEntriesReply | undefined {
  const { success, term, matchIndex, round, appliedIndex, prevLogIndex, conflictTerm, conflictIndex } = raw;
  if (!isCount(term) || !isCount(round)) return undefined;
  const type = 'appendEntriesReply';
  if (success === true && isCount(matchIndex)) {
    const accepted = { type, success, term, matchIndex, round } as const;
    return isCount(appliedIndex) ? { ...accepted, appliedIndex } : accepted;
  }
  if (success !== false || !isCount(prevLogIndex) || !isCount(conflictTerm) || !isCount(conflictIndex))
    return undefined;
  return { type, success, term, prevLogIndex, conflictTerm, conflictIndex, round };
}

function parseEntry(value: unknown): Entry | undefined {
  const { type, index, term, data } = Object(value) as RawObject;
  if (!isCount(index) || !isCount(term) || term === 0) return undefined;
  switch (type) {
    case 'command':
      return isBytes(data) ? { type, index, term, data } : undefined;
    case 'noop':
      return { type, index, term, data: null };
    case 'configuration': {
      const configuration = parseConfiguration(data);
      return configuration && { type, index, term, data: configuration };
    }
    default:
      return undefined;
  }
}

/** Parses an untrusted value. Returns `undefined` if it is not a valid configuration. */
export function parseConfiguration(value: unknown): Configuration | undefined {
  const { voters, outgoing, learners } = Object(value) as RawObject;
  const membership = parseMembership({ voters, learners: learners ?? [] });
  const oldVoters = parseMembers(outgoing ?? []);
  return membership && oldVoters && { voters: membership.voters, outgoing: oldVoters, learners: membership.learners };
}
