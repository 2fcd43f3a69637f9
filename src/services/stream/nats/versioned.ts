import type { QuorateError } from '../../../base/core/errors.js';
import { recordBytes, type Append, type Appended, type NewRecord } from '../engine.js';
import { keyErased, streamFull, versionConflict } from '../errors.js';
import { namesSlot, VERSIONED_STRIDE, versionedDraft, versionedRecords, type Draft } from './format.js';
import type { KeyState, KeyStates, Known } from './keys.js';
import { outOfDate, type Ack, type Partition, type State } from './partition.js';
import type { Signal } from './server.js';

/** An append and its partial result. */
interface Progress extends Append {
  readonly runs: Run[];
  added: number;
  next: number;
  version: number | null;
  /** Whether the append has passed the checks that cover all its keys. */
  isAdmitted: boolean;
  refused?: QuorateError | undefined;
}

/** Consecutive records of an append that have the same key. They become one message. */
interface Run {
  readonly append: Progress;
  readonly key: string;
  readonly records: NewRecord[];
  /**
   * Whether another key already used the first record's id. The message id then identifies the slot, as with replicas.
   */
  sharesId?: boolean;
}

interface Attempt {
  readonly run: Run;
  readonly fresh: readonly NewRecord[];
  readonly draft: Draft;
}

/**
 * The appends of one call to a partition of a versioned stream. Different keys are written concurrently, and the
 * messages of one key sequentially.
 */
export class VersionedAppends {
  readonly #partition: Partition;
  readonly #states: KeyStates;
  readonly #signal: Signal;
  readonly #keys = new Map<string, KeyState | null>();
  /** The records that this call has written or seen, indexed both by `id` and by `key\0id`. */
  readonly #known = new Map<string, Omit<Known, 'time'>>();
  #addedBytes = 0;

  constructor(partition: Partition, states: KeyStates, signal: Signal) {
    this.#partition = partition;
    this.#states = states;
    this.#signal = signal;
  }

  async write(appends: readonly Append[]): Promise<Appended[]> {
    const all = appends.map(begin);
    const open = new Set(all.flatMap(({ runs }) => runs));
    const keys = new Set(Array.from(open, ({ key }) => key));
    const [state] = await Promise.all([
      this.#partition.state(this.#signal),
      ...Array.from(keys, (key) => this.#load(key)),
    ]);
    while (open.size > 0) {
      const attempts = this.#nextAttempts(open, state);
      if (attempts.length === 0) break;
      const drafts = attempts.map(({ draft }) => draft);
      const acks = await this.#partition.publish(this.#signal, drafts);
      await Promise.all(attempts.map((attempt, at) => this.#learn(attempt, acks[at]!)));
    }
    return all.map(({ refused, added, next, version }) => (refused ? { refused } : { added, next, version }));
  }

  /**
   * Prepares the leading batches that are independent of each other, and removes batches with nothing left to write.
   */
  #nextAttempts(open: Set<Run>, state: State): Attempt[] {
    const attempts: Attempt[] = [];
    const [keys, ids] = [new Set<string>(), new Set<string>()];
    for (const run of open) {
      const { append, key, records } = run;
      if (keys.has(key) || records.some(({ id }) => ids.has(id))) break;
      const fresh = this.#freshOf(run);
      append.refused ??= this.#refusal(run, fresh, state);
      if (append.refused !== undefined || fresh.length === 0) {
        if (append.refused === undefined) this.#finish(run);
        open.delete(run);
        continue;
      }
      keys.add(key);
      for (const { id } of fresh) ids.add(id);
      attempts.push({ run, fresh, draft: this.#draftOf(run, fresh) });
    }
    return attempts;
  }

  #refusal({ append, key }: Run, fresh: readonly NewRecord[], state: State): QuorateError | undefined {
    const { stream } = this.#partition;
    const { expected, runs, isAdmitted } = append;
    const erased = (isAdmitted ? [{ key }] : runs).find((run) => this.#keys.get(run.key) === null);
    if (erased !== undefined && isAdmitted && runs.length > 1) throw keyErased(stream, key); // other keys may already be written
    if (erased !== undefined) return keyErased(stream, erased.key);
    const { version } = this.#keys.get(key)!;
    if (fresh.length > 0 && (expected ?? version) !== version) return versionConflict(stream, key, expected!, version);
    if (isAdmitted) return undefined;
    let bytes = 0;
    for (const run of runs) {
      const records = this.#freshOf(run);
      const error = records.length > 0 ? this.#partition.oversize(this.#draftOf(run, records)) : undefined;
      if (error !== undefined) return error;
      for (const record of records) bytes += recordBytes(record);
    }
    if (bytes > 0 && state.bytes + this.#addedBytes + bytes > (state.maxBytes ?? Infinity) / stream.partitions)
      return streamFull(stream, `it may have ${state.maxBytes} bytes; raise maxBytes`);
    this.#addedBytes += bytes;
    append.isAdmitted = true;
    return undefined;
  }

  async #learn({ run, fresh, draft }: Attempt, ack: Ack): Promise<void> {
    const { append, key } = run;
    const head = this.#keys.get(key)!;
    if (ack === null || (!ack.isNew && namesSlot(draft))) {
      await this.#load(key);
      if (this.#keys.get(key)?.sequence === head.sequence) throw outOfDate();
      return;
    }
    const { sequence, isNew } = ack;
    const offset = sequence * VERSIONED_STRIDE - 1;
    if (isNew) {
      for (const [at, { id }] of fresh.entries()) this.#remember(key, id, { offset, version: head.version + at + 1 });
      this.#keys.set(key, { ...head, sequence, version: head.version + fresh.length });
      append.added += fresh.length;
      return;
    }
    // The first id is a duplicate, from another key or from a delayed earlier attempt.
    const message = await this.#partition.get(this.#signal, { seq: sequence });
    if (append.expected !== null && message?.subject !== draft.subject) return void (run.sharesId = true);
    this.#known.set(fresh[0]!.id, { offset, version: head.version });
    for (const record of message === null ? [] : versionedRecords(message))
      this.#remember(record.key!, record.id, record);
  }

  #remember(key: string, id: string, known: Omit<Known, 'time'>): void {
    this.#known.set(id, known).set(`${key}\0${id}`, known);
  }

  #finish(run: Run): void {
    const { append, records } = run;
    for (const { id } of records) append.next = Math.max(append.next, this.#find(run, id)!.offset + 1);
    if (records.at(-1) === append.records.at(-1)) append.version = this.#find(run, records.at(-1)!.id)!.version;
  }

  #freshOf(run: Run): NewRecord[] {
    const ids = new Set<string>();
    return run.records.filter(({ id }) => this.#find(run, id) === undefined && !ids.has(id) && ids.add(id));
  }

  /** With `expected`, only an id of the same key is a duplicate. */
  #find({ key, append }: Run, id: string): Omit<Known, 'time'> | undefined {
    return this.#known.get(append.expected === null ? id : `${key}\0${id}`) ?? this.#keys.get(key)?.ids.get(id);
  }

  #draftOf({ key, sharesId = false }: Run, records: readonly NewRecord[]): Draft {
    const { sequence, version } = this.#keys.get(key)!;
    const slot = this.#partition.slotOf(key, sequence);
    return versionedDraft({ ...slot, isReplicated: slot.isReplicated || sharesId }, records, version);
  }

  async #load(key: string): Promise<void> {
    this.#keys.set(key, await this.#states.load(this.#partition, key, this.#signal));
  }
}

function begin(given: Append): Progress {
  const append: Progress = { ...given, runs: [], added: 0, next: 0, version: null, isAdmitted: false };
  for (const record of given.records) {
    if (append.runs.at(-1)?.key !== record.key) append.runs.push({ append, key: record.key!, records: [] });
    append.runs.at(-1)!.records.push(record);
  }
  return append;
}
