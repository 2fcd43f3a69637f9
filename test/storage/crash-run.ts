import { isQuorateError } from '../../src/core/errors.ts';
import { seededRandom } from '../../src/core/random.ts';
import { openFileJournal, type FileJournal, type SyncPurpose } from '../../src/entries/storage/file.ts';
import { ForgetfulFileLayer, type Fault } from './forgetful-file-layer.ts';
import { contentsOf, describeData, describeRecord, History, type HistoryCheckpoint } from './history.ts';

const GROUPS = ['a', 'b', 'c'];
const DIRECTORY = '/journal';
const OWNER = { cluster: 'cluster', node: 'node' };
const ROUNDS = 6;

/** Options of {@link crashRun}. */
export interface CrashRunOptions {
  readonly seed: number;
  /** Syncs with this purpose do nothing. */
  readonly ignored?: SyncPurpose;
  /** Whether the records look encrypted, under a key that changes often, so that the journal erases old records. */
  readonly changesKeys?: boolean;
}

/**
 * Runs a journal through several restarts. Each round does random appends, truncations and checkpoints, and ends with a
 * close, a process kill, a disk failure or a power loss at a random operation. After each reopen, all acknowledged
 * writes must be present, and the contents must be a prefix of the history. Recovery itself is often interrupted too.
 *
 * @throws if either invariant is violated
 */
export async function crashRun(options: CrashRunOptions): Promise<void> {
  await new CrashRun(options).run();
}

type Ending = 'close' | 'kill' | 'fail' | 'power';

class CrashRun {
  readonly #random: () => number;
  readonly #layer: ForgetfulFileLayer;
  readonly #history = new History();
  /** Set after the first successful open, from which point the directory must reject other owners. */
  #owned = false;
  #nextId = 1;
  readonly #changesKeys: boolean;

  constructor({ seed, ignored, changesKeys = false }: CrashRunOptions) {
    this.#changesKeys = changesKeys;
    this.#random = seededRandom(seed);
    this.#layer = new ForgetfulFileLayer(this.#random);
    this.#layer.ignored = ignored;
  }

  async run(): Promise<void> {
    for (let round = 0; round < ROUNDS; round += 1) {
      const ending = this.#pick<Ending>(['close', 'kill', 'fail', 'power', 'power']);
      this.#planFault(ending);
      const journal = await this.#open();
      if (journal !== undefined) {
        await this.#runWorkload(journal);
        await journal.close().catch(() => undefined);
      }
      this.#end(ending);
    }
    this.#layer.powerLoss();
    const journal = await this.#open();
    if (journal === undefined) throw new Error('the last opening failed');
    await journal.close();
  }

  #planFault(ending: Ending): void {
    if (ending === 'close') return;
    const at = this.#layer.operations + 1 + Math.floor(this.#random() ** 2 * 120);
    const kind = ending === 'fail' ? this.#pick<Fault>(['fail', 'short', 'full']) : 'crash';
    this.#layer.fault = { kind, at };
  }

  #end(ending: Ending): void {
    if (ending === 'power') this.#layer.powerLoss();
    else this.#layer.killProcess();
  }

  /** Returns `undefined` if the planned fault occurred during the open. */
  async #open(): Promise<FileJournal | undefined> {
    const faultBefore = this.#layer.fault;
    let journal: FileJournal;
    try {
      if (this.#owned) await this.#checkOwner();
      journal = await openFileJournal({ directory: DIRECTORY, ...OWNER, segmentBytes: 4096, fileLayer: this.#layer });
    } catch (error) {
      const hit = faultBefore !== undefined && this.#layer.operations >= faultBefore.at;
      if (hit && !isQuorateError(error, 'journal-corrupt')) return undefined;
      throw error;
    }
    this.#owned = true;
    this.#history.reconcile(await contentsOf(journal), GROUPS);
    await this.#checkReads(journal);
    return journal;
  }

  async #checkOwner(): Promise<void> {
    const otherOwner = { ...OWNER, node: 'stranger' };
    const journal = await openFileJournal({ directory: DIRECTORY, ...otherOwner, fileLayer: this.#layer }).catch(
      (error: unknown) => {
        if (!isQuorateError(error, 'journal-mismatch')) throw error;
      },
    );
    if (journal !== undefined) throw new Error('the journal forgot whose it is');
  }

  async #checkReads(journal: FileJournal): Promise<void> {
    const { records, checkpoints } = this.#history;
    for (const group of GROUPS) {
      const expected = this.#history.entries(group, records.length, checkpoints).map(({ record }) => record);
      const read = await journal.read(group, 1, Infinity, { maxBytes: Infinity });
      if (read.map(describeRecord).join() !== expected.map(describeRecord).join()) {
        throw new Error(`read of group ${group} differs from replay`);
      }
    }
  }

  async #runWorkload(journal: FileJournal): Promise<void> {
    const inFlight = new Set<Promise<void>>();
    const track = (promise: Promise<void>): void => {
      const settled = promise.catch((error: unknown) => {
        if (isQuorateError(error, 'invalid-option')) throw error;
      });
      inFlight.add(settled);
      void settled.finally(() => inFlight.delete(settled)).catch(() => undefined);
    };
    const steps = Math.floor(this.#random() * 60);
    for (let step = 0; step < steps && !this.#layer.crashed; step += 1) {
      const choice = this.#random();
      if (choice < 0.7) track(this.#append(journal));
      else if (choice < 0.78) track(this.#checkpoint(journal));
      else if (choice < 0.9) await Promise.all(inFlight);
      else for (let turns = Math.floor(this.#random() * 20); turns > 0; turns -= 1) await Promise.resolve();
    }
    await Promise.all(inFlight);
  }

  async #append(journal: FileJournal): Promise<void> {
    const count = 1 + Math.floor(this.#random() ** 2 * 5);
    const first = this.#history.records.length;
    for (let i = 0; i < count; i += 1) {
      const group = this.#pick(GROUPS);
      this.#history.records.push({ group, index: this.#nextIndex(group), data: this.#data() });
    }
    const records = this.#history.records.slice(first);
    await journal.append(records);
    this.#history.acknowledged = Math.max(this.#history.acknowledged, first + count);
  }

  #nextIndex(group: string): number {
    if (this.#random() < 0.2) return 0;
    const { records, checkpoints } = this.#history;
    const entries = this.#history.entries(group, records.length, checkpoints);
    const last = entries.at(-1)?.record.index;
    if (last === undefined) {
      const newest = checkpoints.filter((checkpoint) => checkpoint.group === group).at(-1);
      return newest?.keepFrom === Infinity && !this.#hasPendingCheckpoint(group)
        ? 1 + Math.floor(this.#random() * 50)
        : 1;
    }
    return this.#random() < 0.15 ? Math.max(1, last - Math.floor(this.#random() * 4)) : last + 1;
  }

  #hasPendingCheckpoint(group: string): boolean {
    return [...this.#history.open].some((checkpoint) => checkpoint.group === group);
  }

  async #checkpoint(journal: FileJournal): Promise<void> {
    const group = this.#pick(GROUPS);
    if (this.#hasPendingCheckpoint(group)) return;
    const history = this.#history;
    const last = history.entries(group, history.records.length, history.checkpoints).at(-1)?.record.index ?? 0;
    const carry = Array.from({ length: Math.floor(this.#random() * 3) }, () => this.#data());
    const payload = `${'checkpoint '.repeat(Math.floor(this.#random() * 200))}${this.#nextId++}`;
    const checkpoint: HistoryCheckpoint = {
      group,
      payload,
      keepFrom: this.#random() < 0.2 ? Infinity : Math.max(1, last + 3 - Math.floor(this.#random() * 12)),
      carry: carry.map(describeData),
      boundary: history.records.length,
    };
    history.open.add(checkpoint);
    const source = chunksOf(payload, this.#random() < 0.1);
    const carried = carry.map((data) => ({ group, index: 0, data }));
    try {
      await journal.checkpoint(group, source, { keepFrom: checkpoint.keepFrom, carry: carried });
      history.checkpoints.push(checkpoint);
      history.open.delete(checkpoint);
    } catch (error) {
      if (error instanceof SourceError) history.open.delete(checkpoint);
      throw error;
    }
  }

  #data(): Uint8Array {
    const id = this.#nextId++;
    const data = new Uint8Array(8 + Math.floor(this.#random() ** 3 * 1500)).fill(this.#random() < 0.1 ? 0 : id & 0xff);
    new DataView(data.buffer).setUint32(0, id);
    return this.#changesKeys ? Uint8Array.of(0xc1, 1, id >> 2, ...new Uint8Array(37), ...data) : data;
  }

  #pick<T>(values: readonly T[]): T {
    return values[Math.floor(this.#random() * values.length)] as T;
  }
}

class SourceError extends Error {}

async function* chunksOf(payload: string, fails: boolean): AsyncIterable<Uint8Array> {
  for (let at = 0; at < payload.length; at += 700) {
    await Promise.resolve();
    yield new TextEncoder().encode(payload.slice(at, at + 700));
  }
  if (fails) throw new SourceError('the source failed');
}
