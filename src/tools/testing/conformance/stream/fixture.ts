/** The fixture and helpers that the conformance cases for stream engines share. */
import type { Clock } from '../../../../core/clock.ts';
import { sleep } from '../../../../core/waiting/index.ts';
import type * as Engine from '../../../../services/stream/engine.ts';
import { assert, assertEqual, type ConformanceCase } from '../case.ts';

/**
 * Creates a conformance case from a function that receives a fixture. The case is skipped if the engine lacks the
 * capability `needs`.
 */
export type StreamTest = (
  name: string,
  run: (fixture: StreamFixture) => Promise<void>,
  needs?: keyof Engine.StreamCapabilities,
) => ConformanceCase;

/** Records to append, each given as an id or as overrides of the default record. */
type RecordDrafts = readonly (string | (Partial<Engine.NewRecord> & { readonly id: string }))[];

type Accepted = Exclude<Engine.Appended, { readonly refused: unknown }>;

export function createRecords(drafts: RecordDrafts): Engine.NewRecord[] {
  return drafts.map((draft) => ({
    key: 'k',
    data: '1',
    headers: {},
    ...(typeof draft === 'string' ? { id: draft } : draft),
  }));
}

export function idsOf(records: readonly { readonly id: string }[]): string[] {
  return records.map(({ id }) => id);
}

export function numberedIds(count: number, prefix = 'r'): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}${i}`);
}

/** A JSON string of exactly `bytes` bytes. */
export function dataOfSize(bytes: number): string {
  return `"${'x'.repeat(bytes - 2)}"`;
}

/** Two engines on the same data, and an unused stream name. `engine` writes, and `other` reads. */
export class StreamFixture {
  readonly engine: Engine.StreamEngine;
  readonly other: Engine.StreamEngine;
  readonly name: string;
  private readonly settings: { readonly clock: Clock; readonly timeoutMs: number; readonly partitions: number };
  #nextId = 0;

  constructor(
    engine: Engine.StreamEngine,
    other: Engine.StreamEngine,
    name: string,
    settings: { readonly clock: Clock; readonly timeoutMs: number; readonly partitions: number },
  ) {
    this.engine = engine;
    this.other = other;
    this.name = name;
    this.settings = settings;
  }

  get clock(): Clock {
    return this.settings.clock;
  }

  get partitions(): number {
    return this.settings.partitions;
  }

  open(overrides: Partial<Engine.StreamDefinition> = {}, engine = this.engine): Promise<Engine.StreamInfo> {
    const { name, partitions } = this;
    return engine.open({
      name,
      id: `${name}-${this.#nextId++}`,
      partitions,
      hash: 'murmur3',
      versioned: false,
      ...overrides,
    });
  }

  /** Appends once, and returns the engine's result, even if that is an error (`{ refused }`). */
  async tryAppend(
    stream: Engine.StreamInfo,
    drafts: RecordDrafts,
    overrides: Partial<Engine.Append> = {},
    engine = this.engine,
  ): Promise<Engine.Appended> {
    const results = await engine.append(stream, [
      { partition: 0, expected: null, records: createRecords(drafts), ...overrides },
    ]);
    assertEqual('the number of results for one append', results.length, 1);
    return results[0]!;
  }

  async append(...values: Parameters<StreamFixture['tryAppend']>): Promise<Accepted> {
    const result = await this.tryAppend(...values);
    if ('refused' in result) assert(false, 'the append to be accepted', result.refused);
    return result;
  }

  async assertRefused(code: string, ...values: Parameters<StreamFixture['tryAppend']>): Promise<void> {
    const result = await this.tryAppend(...values);
    assert('refused' in result && result.refused.code === code, `the append to be refused with ${code}`, result);
  }

  async bounds(stream: Engine.StreamInfo, partition = 0): Promise<Engine.Bounds & { readonly bytes: number | null }> {
    const all = await this.other.bounds(stream);
    assertEqual('the number of bounds', all.length, stream.partitions);
    return all[partition]!;
  }

  /** Reads all pages of a partition, and validates their offsets. */
  async pages(stream: Engine.StreamInfo, partition = 0, first?: number): Promise<(readonly Engine.StoredRecord[])[]> {
    const pages = [];
    for (let from = first ?? (await this.bounds(stream, partition)).start; ;) {
      const { records, next, end } = await this.other.read(stream, partition, from);
      const offsets = [from - 1, ...records.map(({ offset }) => offset), next];
      const isIncreasing = offsets.every(
        (offset, i) => Number.isSafeInteger(offset) && (i === 0 || offset > offsets[i - 1]!),
      );
      assert(isIncreasing, `increasing offsets from ${from}, all below next`, offsets.slice(1, 20));
      assert(next <= end && (next > from || from === end), `next to be above ${from} and at most end`, { next, end });
      pages.push(records);
      if (next === end) return pages;
      from = next;
    }
  }

  async readAll(...values: Parameters<StreamFixture['pages']>): Promise<Engine.StoredRecord[]> {
    return (await this.pages(...values)).flat();
  }

  async assertIds(stream: Engine.StreamInfo, ids: readonly string[], partition = 0): Promise<void> {
    assertEqual(`the records of partition ${partition}`, idsOf(await this.readAll(stream, partition)), ids);
  }

  wait(ms: number): Promise<void> {
    return sleep(this.settings.clock, ms);
  }

  async until(expected: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    const { clock, timeoutMs } = this.settings;
    const deadline = clock.now() + timeoutMs;
    while (!(await condition())) {
      assert(clock.now() < deadline, `${expected} within ${timeoutMs} ms`);
      await this.wait(20);
    }
  }
}
