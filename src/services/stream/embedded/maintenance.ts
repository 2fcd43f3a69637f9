import type { Clock } from '../../../core/clock.ts';
import { isQuorateError } from '../../../core/errors.ts';
import type { Reporter, Warner } from '../../../core/report.ts';
import { sleepInBackground } from '../../../core/waiting/index.ts';
import { isWorthRepeating } from '../../../host/sessions/retrying-call.ts';
import type { StreamsRequest } from './protocol.ts';
import { maxPartitionBytes, type StoredStream, type StreamsState } from './state.ts';

/** The interval between maintenance rounds, in milliseconds. */
export const MAINTENANCE_INTERVAL_MS = 5000;

/** The fraction by which a stream may exceed a retention limit before it is swept. */
const SLACK = 1 / 16;

/** The maximum number of rounds between sweeps of a stream with `maxAgeMs`. */
const MAX_SWEEP_ROUNDS = 12;

/** The dependencies of {@link runMaintenance}. */
export interface StreamMaintenanceDeps {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly reporter: Reporter;
  readonly machine: { readonly state: StreamsState };
  readonly isLeader: () => boolean;
  /**
   * Returns the label of the data key that must be created, if this member has a new journal key. The `rekey` request
   * carries it as `madeFor`.
   */
  readonly missingKeyLabel: () => string | undefined;
  readonly askLeader: (request: StreamsRequest) => Promise<unknown>;
}

/**
 * Runs until the signal aborts. Requests missing data keys and, on the leader, enforces the retention limits of all
 * streams.
 */
export async function runMaintenance(deps: StreamMaintenanceDeps): Promise<void> {
  const { clock, signal, reporter, machine } = deps;
  const rekey = createRequester(deps, 'the records of the streams have no key for this member');
  const sweep = createRequester(deps, 'old records of a stream cannot be removed');
  for (let round = 0; !signal.aborted; round++) {
    const keyLabel = deps.missingKeyLabel();
    if (keyLabel !== undefined) await rekey({ $stream: 'rekey', madeFor: keyLabel });
    const streams = [...machine.state.streams.values()];
    if (machine.state.dataKeys.cipher !== undefined) warnOfPlaintext(reporter, streams);
    for (const { info } of streams.filter((stream) => isSweepDue(stream, round)))
      if (deps.isLeader()) await sweep({ $stream: 'sweep', name: info.name, id: info.id });
    await sleepInBackground(clock, MAINTENANCE_INTERVAL_MS, signal);
  }
}

/** Creates a function that sends a request once, and reports permanent failures. The next round retries. */
function createRequester(
  { signal, reporter, askLeader }: StreamMaintenanceDeps,
  event: string,
): StreamMaintenanceDeps['askLeader'] {
  const report = reporter.failures(event);
  return (request) =>
    askLeader(request).catch((error: unknown) => {
      const isGone = signal.aborted || isQuorateError(error, 'closed') || isQuorateError(error, 'stream-deleted');
      if (!isGone && !isWorthRepeating(error)) report(error);
    });
}

function isSweepDue({ info, partitions }: StoredStream, round: number): boolean {
  if (info.versioned) return false;
  if (partitions.some(({ bytes }) => bytes > maxPartitionBytes(info) * (1 + SLACK))) return true;
  return (
    info.maxAgeMs !== null &&
    round % Math.min(Math.ceil((info.maxAgeMs * SLACK) / MAINTENANCE_INTERVAL_MS), MAX_SWEEP_ROUNDS) === 0
  );
}

/** Warns about streams that still have unencrypted records. */
function warnOfPlaintext(warner: Warner, streams: readonly StoredStream[]): void {
  const names = streams.filter(hasPlainRecords).map(({ info }) => info.name);
  if (names.length === 0) return;
  const problem = `records from before the option encryption are not encrypted, in the streams ${names.join(', ')}`;
  const remedy = 'wait until retention has removed them, or copy each stream to a new one and delete it';
  warner.warnOnce('journal-plain', 'plain records', () => `${problem}; ${remedy}`);
}

/**
 * Whether a stream has unencrypted records on disk. `plainEnds` is where those records end in each partition. Trimmed
 * records count until their file is dropped.
 */
function hasPlainRecords({ partitions, plainEnds }: StoredStream): boolean {
  return partitions.some((partition, index) => plainEnds[index]! > (partition.segments[0]?.from ?? Infinity));
}
