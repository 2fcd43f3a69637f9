import { crc32 } from 'node:zlib';
import type { Journal, JournalRecord, ReplayItem } from '../../src/core/journal.ts';

/** The arguments of a checkpoint call. */
export interface HistoryCheckpoint {
  readonly group: string;
  readonly payload: string;
  readonly keepFrom: number;
  readonly carry: readonly string[];
  /** How many records had been appended before the call. */
  readonly boundary: number;
}

/** One group's stored data, in a comparable form. */
export interface Contents {
  readonly checkpoint: string | null;
  readonly records: readonly string[];
}

/** A model of every write submitted to a journal, and of which writes must survive a crash. */
export class History {
  /** All records, in the order of their appends. */
  readonly records: JournalRecord[] = [];
  /** The number of records that were acknowledged, or seen after a reopen. */
  acknowledged = 0;
  /** Checkpoints that took effect, in order. */
  readonly checkpoints: HistoryCheckpoint[] = [];
  /** Checkpoints whose outcome is not known. */
  readonly open = new Set<HistoryCheckpoint>();

  /** Returns a group's live entries, assuming that the first `count` records survived. */
  entries(
    group: string,
    count: number,
    checkpoints: readonly HistoryCheckpoint[],
  ): { at: number; record: JournalRecord }[] {
    let entries: { at: number; record: JournalRecord }[] = [];
    for (let at = 0; at < count; at += 1) {
      const record = this.records[at] as JournalRecord;
      if (record.group !== group || record.index === 0) continue;
      while ((entries.at(-1)?.record.index ?? 0) >= record.index) entries.pop();
      entries.push({ at, record });
    }
    for (const { boundary, keepFrom } of checkpoints.filter((checkpoint) => checkpoint.group === group)) {
      entries = entries.filter(({ at, record }) => at >= boundary || record.index >= keepFrom);
    }
    return entries;
  }

  /** Returns a group's expected contents, assuming that the first `count` records and these checkpoints survived. */
  contents(group: string, count: number, checkpoints: readonly HistoryCheckpoint[]): Contents {
    const newest = checkpoints.filter((checkpoint) => checkpoint.group === group).at(-1);
    const loose = this.records
      .slice(0, count)
      .map((record, at) => ({ at, record }))
      .filter(({ at, record }) => record.group === group && record.index === 0 && at >= (newest?.boundary ?? 0));
    const liveRecords = [...loose, ...this.entries(group, count, checkpoints)].sort((a, b) => a.at - b.at);
    const carried = (newest?.carry ?? []).map((data) => `0:${data}`);
    return {
      checkpoint: newest?.payload ?? null,
      records: [...carried, ...liveRecords.map(({ record }) => describeRecord(record))],
    };
  }

  /**
   * Finds the prefix of the history, and the subset of pending checkpoints, that match `found`. They count as
   * acknowledged from then on.
   *
   * @throws if no prefix matches
   */
  reconcile(found: ReadonlyMap<string, Contents>, groups: readonly string[]): void {
    const open = [...this.open];
    for (let choice = 0; choice < 2 ** open.length; choice += 1) {
      const checkpoints = [...this.checkpoints, ...open.filter((_, i) => (choice >> i) & 1)];
      const least = Math.max(this.acknowledged, ...checkpoints.map(({ boundary }) => boundary));
      for (let count = this.records.length; count >= least; count -= 1) {
        if (!groups.every((group) => sameContents(found.get(group), this.contents(group, count, checkpoints))))
          continue;
        this.records.length = count;
        this.acknowledged = count;
        this.checkpoints.splice(0, Infinity, ...checkpoints);
        this.open.clear();
        return;
      }
    }
    throw new Error(`what is stored is no prefix of what was appended:\n${this.#explain(found, groups)}`);
  }

  #explain(found: ReadonlyMap<string, Contents>, groups: readonly string[]): string {
    const expected = groups.map((group) => [group, this.contents(group, this.acknowledged, this.checkpoints)]);
    return `acknowledged: ${JSON.stringify(expected)}\nfound: ${JSON.stringify([...found])}`;
  }
}

/** Returns a short string that identifies a record. */
export function describeRecord({ index, data }: JournalRecord): string {
  return `${index}:${describeData(data)}`;
}

const descriptionCache = new WeakMap<Uint8Array, string>();

/** Summarizes data as a short string: its first bytes, which the tests make unique, its length and its checksum. */
export function describeData(data: Uint8Array): string {
  const known = descriptionCache.get(data);
  if (known !== undefined) return known;
  const text = `${Buffer.from(data.subarray(0, 8)).toString('hex')}/${data.length}/${crc32(data)}`;
  descriptionCache.set(data, text);
  return text;
}

/**
 * Replays a journal, and returns its contents by group.
 *
 * @throws if replaying a single group disagrees with the full replay
 */
export async function contentsOf(journal: Journal): Promise<Map<string, Contents>> {
  const all = await contentsOfReplay(journal.replay());
  for (const [group, contents] of all) {
    const alone = await contentsOfReplay(journal.replay({ group }));
    if (alone.size === 1 && sameContents(alone.get(group), contents)) continue;
    throw new Error(`group ${group} alone: ${JSON.stringify([...alone])}; among all: ${JSON.stringify(contents)}`);
  }
  return all;
}

async function contentsOfReplay(replay: AsyncIterable<ReplayItem>): Promise<Map<string, Contents>> {
  const contents = new Map<string, { checkpoint: string | null; records: string[] }>();
  const of = (group: string): { checkpoint: string | null; records: string[] } => {
    const known = contents.get(group) ?? { checkpoint: null, records: [] };
    contents.set(group, known);
    return known;
  };
  for await (const item of replay) {
    if (item.type === 'record') of(item.record.group).records.push(describeRecord(item.record));
    else of(item.group).checkpoint = await textOf(item);
  }
  return contents;
}

async function textOf(item: ReplayItem & { type: 'checkpoint' }): Promise<string> {
  const parts: Uint8Array[] = [];
  for await (const chunk of item.chunks) parts.push(chunk);
  return Buffer.concat(parts).toString();
}

function sameContents(found: Contents = { checkpoint: null, records: [] }, expected: Contents): boolean {
  return (
    found.checkpoint === expected.checkpoint &&
    found.records.length === expected.records.length &&
    found.records.every((record, i) => record === expected.records[i])
  );
}
