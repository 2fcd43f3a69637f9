import { compareBallots, type Ballot } from '../ballot.ts';
import { entryBytes, type LogEntry } from './entry.ts';

/**
 * An acceptor's latest vote for each log index. Plain data. An index may have no vote, since entries arrive in any
 * order. Older votes that are chosen and durable may be in the journal only.
 *
 * @group Machine
 */
export interface VoteLog {
  /** The last index that the snapshot covers; 0 without one. */
  snapshotIndex: number;
  /** The first log index for which the journal has a vote; at most `snapshotIndex + 1`. */
  firstIndex: number;
  /** The index of `entries[0]`. */
  memoryFrom: number;
  entries: (LogEntry | null)[];
  /** The size of `entries`, as measured by `entryBytes`. */
  bytes: number;
  /** How many bytes of entries may stay in memory once they are also in the journal. */
  readonly memoryBytes: number;
  /** How many votes were written to the journal. Votes are numbered by this count. */
  voteCount: number;
  /**
   * The ballots of the votes and their positions in the journal, as ascending runs. Each run ends where the next
   * begins.
   */
  runs: VoteRun[];
}

/**
 * A run of votes in one ballot. The vote for log index `index` has this `number`, and the following indexes have
 * consecutive numbers.
 *
 * @group Machine
 */
export interface VoteRun {
  readonly index: number;
  readonly number: number;
  readonly ballot: Ballot;
}

/** Returns an empty log that caches up to `memoryBytes` of entries. */
export function emptyVotes(memoryBytes: number): VoteLog {
  return {
    snapshotIndex: 0,
    firstIndex: 1,
    memoryFrom: 1,
    entries: [],
    bytes: 0,
    memoryBytes,
    voteCount: 0,
    runs: [],
  };
}

/** The last index that has a vote, or else the last index that the snapshot covers. */
export function lastIndex(log: VoteLog): number {
  return log.memoryFrom + log.entries.length - 1;
}

/** The entry accepted at an index; `null` if there is no vote, or the entry is not in memory. */
export function entryAt(log: VoteLog, index: number): LogEntry | null {
  return log.entries[index - log.memoryFrom] ?? null;
}

/** The ballot of the vote at an index; `null` if there is no vote, or the entry is not in memory. */
export function ballotAt(log: VoteLog, index: number): Ballot | null {
  return entryAt(log, index) === null ? null : log.runs[runAt(log.runs, index)]!.ballot;
}

/** Like {@link ballotAt}, but also for a vote that is only in the journal. The index must be chosen. */
export function storedBallotAt({ runs, firstIndex }: VoteLog, index: number): Ballot | null {
  return index < firstIndex ? null : (runs[runAt(runs, index)]?.ballot ?? null);
}

/** Records a vote, replacing any earlier vote at the same index. Returns the vote's number. */
export function addVote(log: VoteLog, ballot: Ballot, entry: LogEntry, number = log.voteCount + 1): number {
  log.voteCount = number;
  if (entry.index >= log.firstIndex) updateRuns(log, entry.index, number, ballot);
  if (entry.index < log.memoryFrom) return number; // during replay: the entry is in the journal or the snapshot
  const { entries } = log;
  const position = entry.index - log.memoryFrom;
  while (entries.length < position) entries.push(null);
  log.bytes += entryBytes(entry);
  if (position === entries.length) {
    entries.push(entry);
  } else {
    log.bytes -= bytesAt(log, entry.index);
    entries[position] = entry;
  }
  return number;
}

/** The last index of the consecutive votes in `ballot` that start at `index`; `index - 1` if there are none. */
export function lastInBallot({ memoryFrom, entries, runs }: VoteLog, index: number, ballot: Ballot | null): number {
  const end = memoryFrom + entries.length;
  let next = index;
  for (let run = runAt(runs, index); run >= 0 && next < end; run++) {
    const runEnd = Math.min(runs[run + 1]?.index ?? end, end);
    if (compareBallots(runs[run]!.ballot, ballot) !== 0) break;
    while (next < runEnd && (entries[next - memoryFrom] ?? null) !== null) next++;
    if (next < runEnd) break;
  }
  return next - 1;
}

/** The position in `runs` of the run that contains a log index; -1 if the index is before all runs. */
function runAt(runs: readonly VoteRun[], index: number): number {
  let position = runs.length - 1;
  while (position >= 0 && runs[position]!.index > index) position--;
  return position;
}

/**
 * Records the ballot and journal position of a vote in `log.runs`, which is run-length encoded. A vote in the middle of
 * a run splits that run, so that later indexes keep their numbers and ballots.
 */
function updateRuns(log: VoteLog, index: number, number: number, ballot: Ballot): void {
  const { runs } = log;
  const position = runAt(runs, index);
  const run = runs[position];
  if (extendsRun(run, index, number, ballot)) return; // the usual case: the vote extends the run
  const replaced = run?.index === index;
  const added = replaced && extendsRun(runs[position - 1], index, number, ballot) ? [] : [{ index, number, ballot }];
  if (run !== undefined && index < lastIndex(log) && runs[position + 1]?.index !== index + 1) {
    added.push({ index: index + 1, number: numberIn(run, index + 1), ballot: run.ballot });
  }
  runs.splice(replaced ? position : position + 1, replaced ? 1 : 0, ...added);
}

function extendsRun(run: VoteRun | undefined, index: number, number: number, ballot: Ballot): boolean {
  return run !== undefined && numberIn(run, index) === number && compareBallots(run.ballot, ballot) === 0;
}

/** The journal sequence number of the vote for a log index within a run. */
function numberIn(run: VoteRun, index: number): number {
  return run.number + index - run.index;
}

/** Locates the vote at `index` in the journal: its number, and how many consecutive votes start there. */
export function locateVotes(log: VoteLog, index: number): { readonly number: number; readonly count: number } {
  const position = runAt(log.runs, index);
  const run = log.runs[position]!;
  const end = log.runs[position + 1]?.index ?? Infinity;
  return { number: numberIn(run, index), count: end - index };
}

/** How many runs before and after an index {@link spanToRead} looks at. */
const NEARBY_RUNS = 1024;

/**
 * The vote numbers to read for the evicted entries from `index` on. Votes are stored in order of arrival, so the span
 * may cover many runs. It begins with the vote for `index`, so even the shortest answer makes progress. It holds only
 * the last votes of evicted entries, so no answer can contain a value that was replaced or is not chosen.
 */
export function spanToRead(log: VoteLog, index: number): { readonly from: number; readonly to: number } {
  const { runs, firstIndex, memoryFrom } = log;
  const position = runAt(runs, index);
  const from = numberIn(runs[position]!, index);
  // For each nearby run: its first number, and the number after its last.
  const ends = new Map<number, number>();
  const endOf = (at: number): number => numberIn(runs[at]!, Math.min(runs[at + 1]?.index ?? Infinity, memoryFrom));
  const limit = Math.min(runAt(runs, memoryFrom - 1), position + NEARBY_RUNS);
  for (let at = Math.max(0, position - NEARBY_RUNS); at <= limit; at++) {
    if (runs[at]!.index >= firstIndex) ends.set(runs[at]!.number, endOf(at));
  }
  let end = endOf(position);
  let cleanEnd = end;
  while (ends.has(cleanEnd)) cleanEnd = ends.get(cleanEnd)!;
  for (let at = position + 1; at <= limit && runs[at]!.number > from && runs[at]!.number < cleanEnd; at++) {
    end = Math.max(end, endOf(at));
  }
  return { from, to: end - 1 };
}

/** Of the entries that were read for a span: the first, and the entries that follow it in the log without a gap. */
export function inLogOrder(entries: readonly LogEntry[]): LogEntry[] {
  const first = entries[0]?.index ?? 0;
  const sorted = entries.filter(({ index }) => index >= first).sort((a, b) => a.index - b.index);
  return sorted.filter(({ index }, offset) => index === first + offset);
}

/**
 * The lowest journal sequence number among the votes for log indexes from `index` on. The journal must keep all votes
 * from that number on.
 */
export function lowestVoteNumberFrom(log: VoteLog, index: number): number {
  if (index > lastIndex(log)) return log.voteCount + 1;
  const position = runAt(log.runs, index);
  const numbers = log.runs.slice(position + 1).map(({ number }) => number);
  if (position >= 0) numbers.push(numberIn(log.runs[position]!, index));
  return numbers.reduce((lowest, number) => Math.min(lowest, number), Infinity);
}

/** Entries in memory from `from` to at most `to`, without gaps: at least one, as many as `maxBytes` allows. */
export function entriesFrom(log: VoteLog, from: number, to: number, maxBytes: number): LogEntry[] {
  if (from === to) return [log.entries[from - log.memoryFrom]!]; // fast path for entries that arrive singly
  const start = from - log.memoryFrom;
  const limit = to - log.memoryFrom + 1;
  let bytes = 0;
  let end = start;
  for (; end < limit; end++) {
    bytes += entryBytes(log.entries[end]!);
    if (bytes > maxBytes && end > start) break;
  }
  return log.entries.slice(start, end) as LogEntry[];
}

/**
 * Evicts the oldest entries from memory when the total exceeds `memoryBytes`. Entries above `upTo` stay. Evicts down to
 * half the limit at once, so that the amortized cost per entry is constant.
 */
export function evictIfOverLimit(log: VoteLog, upTo: number): void {
  if (log.bytes <= log.memoryBytes) return;
  let bytes = log.bytes;
  let index = log.memoryFrom;
  for (; index <= upTo && bytes > log.memoryBytes / 2; index++) bytes -= bytesAt(log, index);
  evictBelow(log, index);
}

/** Forgets the votes below `firstIndex`, which the journal has dropped, after a snapshot that covers up to `index`. */
export function compact(log: VoteLog, index: number, firstIndex: number): void {
  log.snapshotIndex = index;
  log.firstIndex = firstIndex;
  evictBelow(log, firstIndex);
  log.runs.splice(0, Math.max(0, runAt(log.runs, firstIndex)));
}

/** Takes all entries below `index` out of memory. */
export function evictBelow(log: VoteLog, index: number): void {
  if (index <= log.memoryFrom) return;
  for (let last = Math.min(index - 1, lastIndex(log)); last >= log.memoryFrom; last--) log.bytes -= bytesAt(log, last);
  log.entries.splice(0, index - log.memoryFrom);
  log.memoryFrom = index;
}

function bytesAt(log: VoteLog, index: number): number {
  const entry = entryAt(log, index);
  return entry === null ? 0 : entryBytes(entry);
}
