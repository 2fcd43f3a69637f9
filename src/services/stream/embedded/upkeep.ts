import type { Clock } from '../../../base/core/clock.js';
import { isQuorateError } from '../../../base/core/errors.js';
import { reporter, warn } from '../../../base/core/report.js';
import { pauseInBackground } from '../../../base/waiting/index.js';
import { isWorthRepeating } from '../../../replication/sessions/attempts.js';
import type { Request } from './protocol.js';
import { shareOf, type StoredStream, type StreamsState } from './state.js';

/** The interval between maintenance rounds, in milliseconds. */
export const UPKEEP_MS = 5000;

/** The fraction by which a stream may exceed a retention limit before it is swept. */
const SLACK = 1 / 16;

/** The maximum number of rounds between sweeps of a stream with `maxAgeMs`. */
const MOST_ROUNDS = 12;

/** The dependencies of {@link runUpkeep}. */
export interface UpkeepParts {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly reporting: Parameters<typeof reporter<[]>>[0];
  readonly machine: { readonly state: StreamsState };
  readonly isLeader: () => boolean;
  /** Returns the label of the data key that must be created, if this member has a new journal key. */
  readonly keyWanted: () => string | undefined;
  readonly askLeader: (request: Request) => Promise<unknown>;
}

/**
 * Runs until the signal aborts. Requests missing data keys and, on the leader, enforces the retention limits of all
 * streams.
 */
export async function runUpkeep(parts: UpkeepParts): Promise<void> {
  const { clock, signal, reporting, machine } = parts;
  const rekey = asker(parts, 'the records of the streams have no key for this member');
  const sweep = asker(parts, 'old records of a stream cannot be removed');
  let hasWarned = false;
  for (let round = 0; !signal.aborted; round++) {
    const madeFor = parts.keyWanted();
    if (madeFor !== undefined) await rekey({ $stream: 'rekey', madeFor });
    const streams = [...machine.state.streams.values()];
    if (machine.state.dataKeys.cipher !== undefined) hasWarned ||= warnOfPlain(reporting, streams);
    for (const { info } of streams.filter((stream) => isDue(stream, round)))
      if (parts.isLeader()) await sweep({ $stream: 'sweep', name: info.name, id: info.id });
    await pauseInBackground(clock, UPKEEP_MS, signal);
  }
}

/** Creates a function that sends a request once, and reports permanent failures. The next round retries. */
function asker({ clock, signal, reporting, askLeader }: UpkeepParts, event: string): UpkeepParts['askLeader'] {
  const report = reporter({ ...reporting, clock }, event);
  return (request) =>
    askLeader(request).catch((error: unknown) => {
      const isOver = signal.aborted || isQuorateError(error, 'closed') || isQuorateError(error, 'stream-deleted');
      if (!isOver && !isWorthRepeating(error)) report(error);
    });
}

function isDue({ info, partitions }: StoredStream, round: number): boolean {
  if (info.versioned) return false;
  if (partitions.some(({ bytes }) => bytes > shareOf(info) * (1 + SLACK))) return true;
  return info.maxAgeMs !== null && round % Math.min(Math.ceil((info.maxAgeMs * SLACK) / UPKEEP_MS), MOST_ROUNDS) === 0;
}

/** Warns about streams that still have unencrypted records. Returns whether it warned. */
function warnOfPlain(reporting: UpkeepParts['reporting'], streams: readonly StoredStream[]): boolean {
  const names = streams.filter(hasPlainRecords).map(({ info }) => info.name);
  if (names.length === 0) return false;
  const what = `records from before the option encryption are not encrypted, in the streams ${names.join(', ')}`;
  const remedy = 'wait until retention has removed them, or copy each stream to a new one and delete it';
  warn(reporting, 'journal-plain', `${what}; ${remedy}`);
  return true;
}

/** Trimmed records count until their file is dropped. */
function hasPlainRecords({ partitions, plainEnds }: StoredStream): boolean {
  return partitions.some((one, number) => plainEnds[number]! > (one.segments[0]?.from ?? Infinity));
}
