/**
 * Appends to a versioned stream on NATS. Each message is published as a compare-and-swap on its key's last message, and
 * is retried with the key's new state after a conflict.
 */
import type { QuorateError } from '../../../core/errors.ts';
import { recordBytes, type Append, type Appended, type NewRecord } from '../engine.ts';
import { keyErased, streamFull, versionConflict } from '../errors.ts';
import { hasSlotId, VERSIONED_STRIDE, versionedDraft, versionedRecords, type MessageDraft } from './format.ts';
import type { KeyState, KeyStates, RecordLocation } from './keys.ts';
import { staleResponseError, type Ack, type Partition, type NatsPartitionState } from './partition.ts';
import type { Signal } from './server.ts';

/** An append and its partial result. */
interface AppendProgress extends Append {
  readonly batches: KeyBatch[];
  added: number;
  next: number;
  version: number | null;
  /** Whether the append has passed the checks that cover all its keys. */
  isAdmitted: boolean;
  refused?: QuorateError | undefined;
}

/** Consecutive records of an append that have the same key. They become one message. */
interface KeyBatch {
  readonly append: AppendProgress;
  readonly key: string;
  readonly records: NewRecord[];
  /**
   * Whether another key has already used the first record's id. If so, the JetStream message id is derived from the
   * message's position in its key, so that the server does not drop it as a duplicate.
   */
  sharesId?: boolean;
}

interface PublishAttempt {
  /** The batch that is being published. */
  readonly batch: KeyBatch;
  /** The batch's records that are not duplicates. */
  readonly newRecords: readonly NewRecord[];
  readonly draft: MessageDraft;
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
  readonly #locations = new Map<string, Omit<RecordLocation, 'time'>>();
  #addedBytes = 0;

  constructor(partition: Partition, states: KeyStates, signal: Signal) {
    this.#partition = partition;
    this.#states = states;
    this.#signal = signal;
  }

  async write(appends: readonly Append[]): Promise<Appended[]> {
    const all = appends.map(splitByKey);
    const pending = new Set(all.flatMap(({ batches }) => batches));
    const keys = new Set(Array.from(pending, ({ key }) => key));
    const [state] = await Promise.all([
      this.#partition.state(this.#signal),
      ...Array.from(keys, (key) => this.#load(key)),
    ]);
    while (pending.size > 0) {
      const attempts = this.#nextAttempts(pending, state);
      if (attempts.length === 0) break;
      const drafts = attempts.map(({ draft }) => draft);
      const acks = await this.#partition.publish(this.#signal, drafts);
      await Promise.all(attempts.map((attempt, index) => this.#handleAck(attempt, acks[index]!)));
    }
    return all.map(({ refused, added, next, version }) => (refused ? { refused } : { added, next, version }));
  }

  /**
   * Prepares the leading batches that are independent of each other, and removes batches with nothing left to write.
   */
  #nextAttempts(pending: Set<KeyBatch>, state: NatsPartitionState): PublishAttempt[] {
    const attempts: PublishAttempt[] = [];
    const [keys, ids] = [new Set<string>(), new Set<string>()];
    for (const batch of pending) {
      const { append, key, records } = batch;
      if (keys.has(key) || records.some(({ id }) => ids.has(id))) break;
      const newRecords = this.#unwrittenRecords(batch);
      append.refused ??= this.#findRefusal(batch, newRecords, state);
      if (append.refused !== undefined || newRecords.length === 0) {
        if (append.refused === undefined) this.#finish(batch);
        pending.delete(batch);
        continue;
      }
      keys.add(key);
      for (const { id } of newRecords) ids.add(id);
      attempts.push({ batch, newRecords, draft: this.#createDraft(batch, newRecords) });
    }
    return attempts;
  }

  #findRefusal(
    { append, key }: KeyBatch,
    newRecords: readonly NewRecord[],
    state: NatsPartitionState,
  ): QuorateError | undefined {
    const { stream } = this.#partition;
    const { expected, batches, isAdmitted } = append;
    const erased = (isAdmitted ? [{ key }] : batches).find((batch) => this.#keys.get(batch.key) === null);
    // Throw instead of returning a rejection, which would promise that nothing was stored: the append's other keys may
    // already be written.
    if (erased !== undefined && isAdmitted && batches.length > 1) throw keyErased(stream, key);
    if (erased !== undefined) return keyErased(stream, erased.key);
    const { version } = this.#keys.get(key)!;
    if (newRecords.length > 0 && (expected ?? version) !== version)
      return versionConflict(stream, key, expected!, version);
    if (isAdmitted) return undefined;
    let bytes = 0;
    for (const batch of batches) {
      const records = this.#unwrittenRecords(batch);
      const error = records.length > 0 ? this.#partition.sizeError(this.#createDraft(batch, records)) : undefined;
      if (error !== undefined) return error;
      for (const record of records) bytes += recordBytes(record);
    }
    if (bytes > 0 && state.bytes + this.#addedBytes + bytes > (state.maxBytes ?? Infinity) / stream.partitions)
      return streamFull(stream, `it may have ${state.maxBytes} bytes; raise maxBytes`);
    this.#addedBytes += bytes;
    append.isAdmitted = true;
    return undefined;
  }

  async #handleAck({ batch, newRecords, draft }: PublishAttempt, ack: Ack): Promise<void> {
    const { append, key } = batch;
    const head = this.#keys.get(key)!;
    if (ack === null || (!ack.isNew && hasSlotId(draft))) {
      await this.#load(key);
      if (this.#keys.get(key)?.sequence === head.sequence) throw staleResponseError();
      return;
    }
    const { sequence, isNew } = ack;
    const offset = sequence * VERSIONED_STRIDE - 1;
    if (isNew) {
      for (const [index, { id }] of newRecords.entries())
        this.#remember(key, id, { offset, version: head.version + index + 1 });
      this.#keys.set(key, { ...head, sequence, version: head.version + newRecords.length });
      append.added += newRecords.length;
      return;
    }
    // The first id is a duplicate, from another key or from a delayed earlier attempt.
    const message = await this.#partition.get(this.#signal, { seq: sequence });
    if (append.expected !== null && message?.subject !== draft.subject) return void (batch.sharesId = true);
    this.#locations.set(newRecords[0]!.id, { offset, version: head.version });
    for (const record of message === null ? [] : versionedRecords(message))
      this.#remember(record.key!, record.id, record);
  }

  #remember(key: string, id: string, location: Omit<RecordLocation, 'time'>): void {
    this.#locations.set(id, location).set(`${key}\0${id}`, location);
  }

  #finish(batch: KeyBatch): void {
    const { append, records } = batch;
    for (const { id } of records) append.next = Math.max(append.next, this.#find(batch, id)!.offset + 1);
    if (records.at(-1) === append.records.at(-1)) append.version = this.#find(batch, records.at(-1)!.id)!.version;
  }

  #unwrittenRecords(batch: KeyBatch): NewRecord[] {
    const ids = new Set<string>();
    return batch.records.filter(({ id }) => this.#find(batch, id) === undefined && !ids.has(id) && ids.add(id));
  }

  /**
   * Looks up an earlier record with this id. In an append with an `expected` version, only a record of the same key
   * counts as a duplicate.
   */
  #find({ key, append }: KeyBatch, id: string): Omit<RecordLocation, 'time'> | undefined {
    return this.#locations.get(append.expected === null ? id : `${key}\0${id}`) ?? this.#keys.get(key)?.ids.get(id);
  }

  #createDraft({ key, sharesId = false }: KeyBatch, records: readonly NewRecord[]): MessageDraft {
    const { sequence, version } = this.#keys.get(key)!;
    const slot = this.#partition.slotOf(key, sequence);
    return versionedDraft({ ...slot, isReplicated: slot.isReplicated || sharesId }, records, version);
  }

  async #load(key: string): Promise<void> {
    this.#keys.set(key, await this.#states.load(this.#partition, key, this.#signal));
  }
}

function splitByKey(request: Append): AppendProgress {
  const append: AppendProgress = { ...request, batches: [], added: 0, next: 0, version: null, isAdmitted: false };
  for (const record of request.records) {
    if (append.batches.at(-1)?.key !== record.key) append.batches.push({ append, key: record.key!, records: [] });
    append.batches.at(-1)!.records.push(record);
  }
  return append;
}
