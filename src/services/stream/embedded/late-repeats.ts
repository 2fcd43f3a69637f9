/**
 * Removes late duplicates from an append.
 *
 * All members deduplicate record ids for two minutes when they apply a command. User-supplied ids (`given`) are also
 * remembered for longer, in a second table. Only the leader consults that table, before it proposes the command. All
 * members therefore store the same records, even if some run a release that lacks the table.
 */
import { joinBytes } from '../../../core/bytes.ts';
import { DEDUPE_WINDOW_MS } from '../engine.ts';
import { encodeDigests, encodedRecord } from './frames.ts';
import type { AppendChange, AppendOutcome } from './protocol.ts';
import { splitAppends, type StreamsState } from './state.ts';
import type { Digest } from './tables.ts';

/**
 * Whether the applied state is recent enough to find the duplicates in a command stamped with `time`.
 *
 * The log may hold appends that the leader has not applied yet, whose ids are missing from the table. Those appends get
 * a time of at least `state.time`. So if `time` is close to `state.time`, the two-minute deduplication still catches
 * their duplicates. Only half of that window is used, to allow for the clock skew of an earlier leader.
 */
export function canFindDuplicates(state: StreamsState, time: number): boolean {
  return time - state.time <= DEDUPE_WINDOW_MS / 2;
}

/** An append request without its repeats. */
export interface FilteredAppend {
  /**
   * The filtered request. It keeps one entry per original append, even if all of that append's records were removed.
   */
  readonly change: AppendChange;
  /** For each append whose last record was a duplicate, the version with which that record was first stored. */
  readonly versions: readonly (number | undefined)[];
}

export function withoutDuplicates(state: StreamsState, request: AppendChange): FilteredAppend {
  const stream = state.streams.get(request.name);
  if (request.given === undefined || stream?.info.id !== request.id) return { change: request, versions: [] };
  const partitionAppends = splitAppends(stream, request);
  const duplicateVersions = partitionAppends.map((append) =>
    append.records.map((_, at) => state.versionOfDuplicate(append, at)),
  );
  if (duplicateVersions.flat().every((version) => version === undefined)) return { change: request, versions: [] };
  const [appends, records, given]: [number[], Uint8Array[], (Digest | undefined)[]] = [[], [], []];
  for (const [index, append] of partitionAppends.entries()) {
    const newRecordIndexes = [...append.records.keys()].filter((at) => duplicateVersions[index]![at] === undefined);
    appends.push(append.partitionNumber, append.expected, newRecordIndexes.length);
    for (const at of newRecordIndexes) {
      records.push(encodedRecord(append.bytes, append.records[at]!));
      given.push(append.customIdDigests[at]);
    }
  }
  const change = { ...request, appends, records: joinBytes(records), given: encodeDigests(given) };
  return { change, versions: duplicateVersions.map((versions) => versions.at(-1)) };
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
