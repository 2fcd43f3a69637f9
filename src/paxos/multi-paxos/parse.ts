/** Validates the Multi-Paxos messages that arrive from other nodes, before the protocol sees them. */
import { isBytes } from '../../core/bytes.ts';
import { count, identity, parseKind, parseList, type ParsersByType } from '../../core/fields.ts';
import { isCount } from '../../core/parsing.ts';
import { parseOrigin } from '../../host/consensus/history.ts';
import { parseMembership } from '../../host/log/membership.ts';
import { compareBallots, parseBallot, type Ballot } from '../ballot.ts';
import type { LogEntry, Vote } from './entry.ts';
import type { Accept, Accepted, MultiPaxosMessage, Prepare, Promised } from './messages.ts';

/** The maximum number of entries or votes in one message. This library's senders stay far below the limit. */
const MAX_ENTRIES = 1 << 20;

type RawObject = Readonly<Record<string, unknown>>;

/** The fields of each message type, except those of phase 2, which are frequent enough to have their own parsers. */
const PARSERS: ParsersByType<Exclude<MultiPaxosMessage, Accept | Accepted | Prepare> | Omit<Prepare, 'preVote'>> = {
  introduction: { identity },
  introductionReply: { identity, known: identity },
  prepare: { ballot: parseBallot, from: logIndex },
  promised: {
    ballot: parseBallot,
    from: logIndex,
    votes: (value) => parseList(value, parseVote, MAX_ENTRIES),
    next: (value) => (value === null ? null : logIndex(value)),
  },
  refused: { ballot: parseBallot, promised: parseBallot },
  truncated: { ballot: parseBallot, snapshotIndex: logIndex },
  // `ask` is the read request's sequence number, and must be at least 1. Queued reads use 0 for "no request sent yet",
  // so a reply must never carry 0.
  readIndex: { ask: logIndex, incarnation: count },
  readIndexReply: { ask: logIndex, incarnation: count, index: count },
};

/**
 * Parses an untrusted value into a new message object, without unknown fields. Returns `undefined` if it is not a valid
 * message.
 *
 * @group Machine
 */
export function parseMultiPaxosMessage(value: unknown): MultiPaxosMessage | undefined {
  const raw = Object(value) as RawObject;
  if (raw.type === 'accept') return parseAccept(raw);
  if (raw.type === 'accepted') return parseAccepted(raw);
  const message = parseKind(value, PARSERS);
  const { preVote } = raw;
  if (message?.type === 'prepare' && (preVote === 'request' || preVote === 'granted')) return { ...message, preVote };
  if (message?.type === 'promised' && !isConsistent(message)) return undefined;
  if (message?.type === 'refused' && compareBallots(message.promised, message.ballot) <= 0) return undefined;
  return message;
}

function parseAccept({
  ballot: rawBallot,
  chosenIndex,
  round,
  entries: rawEntries,
  origin: rawOrigin,
}: RawObject): Accept | undefined {
  const ballot = parseBallot(rawBallot);
  if (ballot === undefined || !isCount(chosenIndex) || !isCount(round)) return undefined;
  const entries = parseList(rawEntries, (item) => parseEntry(item, rawBallot, ballot), MAX_ENTRIES);
  if (entries === undefined || entries.some(({ index }, i) => index !== entries[0]!.index + i)) return undefined;
  const message = { type: 'accept', ballot, entries, chosenIndex, round } as const;
  const origin = rawOrigin === undefined ? undefined : parseOrigin(rawOrigin);
  return origin === undefined ? message : { ...message, origin };
}

function parseAccepted({ ballot: rawBallot, acceptedIndex, round }: RawObject): Accepted | undefined {
  const ballot = parseBallot(rawBallot);
  if (ballot === undefined || !isCount(acceptedIndex) || !isCount(round)) return undefined;
  return { type: 'accepted', ballot, acceptedIndex, round };
}

/**
 * Whether a promise is well formed. Its votes must ascend from `from`, with at most one vote per index, and no vote
 * above the promised ballot. Only the last page may be empty, or the candidate could request pages forever.
 */
function isConsistent({ ballot, from, votes, next }: Promised): boolean {
  let end = from;
  for (const vote of votes) {
    if (vote.entry.index < end || compareBallots(vote.ballot, ballot) > 0) return false;
    end = vote.entry.index + 1;
  }
  return next === null || (votes.length > 0 && next >= end);
}

/** Parses an untrusted value. Returns `undefined` if it is not a valid vote. */
export function parseVote(value: unknown): Vote | undefined {
  const raw = Object(value) as RawObject;
  const ballot = parseBallot(raw.ballot);
  const entry = ballot && parseEntry(raw.entry, raw.ballot, ballot);
  return entry && { ballot, entry };
}

/**
 * Parses an entry accepted in the ballot `acceptedIn`. The entry's own ballot must not be higher. Usually the two are
 * equal, and the codecs then use one object for both, so the ballot need not be parsed again.
 */
function parseEntry(value: unknown, rawAcceptedIn: unknown, acceptedIn: Ballot): LogEntry | undefined {
  const { type, index, data, ballot: rawBallot } = Object(value) as RawObject;
  const ballot = rawBallot === rawAcceptedIn ? acceptedIn : parseBallot(rawBallot);
  if (!isLogIndex(index) || ballot === undefined || compareBallots(ballot, acceptedIn) > 0) return undefined;
  switch (type) {
    case 'command':
      return isBytes(data) ? { type, index, ballot, data } : undefined;
    case 'noop':
      return { type, index, ballot, data: null };
    case 'membership': {
      const membership = parseMembership(data);
      // Without voters, no entry could ever be chosen again, not even a new membership.
      return membership && membership.voters.length > 0 ? { type, index, ballot, data: membership } : undefined;
    }
    default:
      return undefined;
  }
}

/** Whether a value is a log index: at least 1, and small enough that the next index is a safe integer. */
function isLogIndex(value: unknown): value is number {
  return isCount(value) && value > 0 && value < Number.MAX_SAFE_INTEGER;
}

/** Parses an untrusted value. Returns `undefined` if it is not a valid log index. */
export function logIndex(value: unknown): number | undefined {
  return isLogIndex(value) ? value : undefined;
}
