/**
 * The leader removes late repeats from an append before it proposes the command. The result of applying a command never
 * depends on the table of given ids, so members store the same records even if their version has no such table.
 */
import { joinBytes } from '../../../base/core/bytes.js';
import { DEDUPE_WINDOW_MS } from '../engine.js';
import { encodeDigests, encodedRecord } from './frames.js';
import type { AppendChange, AppendOutcome } from './protocol.js';
import { splitAppends, type StreamsState } from './state.js';
import type { Digest } from './tables.js';

/**
 * Whether the state is recent enough to filter a command with this time. The log may have appends that the leader has
 * not applied yet. They get a time of at least `state.time`, so the two-minute window covers them. The other half of
 * that window allows for the clock of an earlier leader.
 */
export function canFindRepeats(state: StreamsState, time: number): boolean {
  return time - state.time <= DEDUPE_WINDOW_MS / 2;
}

/** An append request without its repeats. */
export interface FilteredAppend {
  /** It has all appends of the request, even those without any record left. */
  readonly change: AppendChange;
  /** For each append, the original version of its last record if that was removed. */
  readonly versions: readonly (number | undefined)[];
}

export function withoutRepeats(state: StreamsState, request: AppendChange): FilteredAppend {
  const stream = state.streams.get(request.name);
  if (request.given === undefined || stream?.info.id !== request.id) return { change: request, versions: [] };
  const parts = splitAppends(stream, request);
  const found = parts.map((part) => part.records.map((_, at) => state.versionOfRepeat(part, at)));
  if (found.flat().every((version) => version === undefined)) return { change: request, versions: [] };
  const [appends, records, given]: [number[], Uint8Array[], (Digest | undefined)[]] = [[], [], []];
  for (const [index, part] of parts.entries()) {
    const kept = [...part.records.keys()].filter((at) => found[index]![at] === undefined);
    appends.push(part.number, part.expected, kept.length);
    for (const at of kept) {
      records.push(encodedRecord(part.bytes, part.records[at]!));
      given.push(part.given[at]);
    }
  }
  const change = { ...request, appends, records: joinBytes(records), given: encodeDigests(given) };
  return { change, versions: found.map((versions) => versions.at(-1)) };
}

/** Converts the outcomes of a filtered append to those of the original request. */
export function withOriginalVersions(
  outcomes: readonly AppendOutcome[],
  { versions }: FilteredAppend,
): AppendOutcome[] {
  return outcomes.map((outcome, index) =>
    'code' in outcome ? outcome : [outcome[0], outcome[1], versions[index] ?? outcome[2]],
  );
}
