/**
 * Reads and erases the keys of a versioned stream on NATS. Each key has its own subject, and each message stores the
 * sequence number of the key's previous message.
 */
import { DEDUPE_WINDOW_MS, MAX_PAGE_BYTES, MAX_RECORDS, type StoredRecord } from '../engine.ts';
import { keyErased } from '../errors.ts';
import { erasedDraft, isErased, previousOf, versionedRecords, versionOf, type Head, type Message } from './format.ts';
import { firstPage } from './pages.ts';
import { staleResponseError, type Partition } from './partition.ts';
import { damagedError, type Signal } from './server.ts';

/** The location of a recent record, as looked up by its id. */
export type RecordLocation = Pick<StoredRecord, 'offset' | 'time' | 'version'>;

/** The state of a key that an append needs. */
export interface KeyState extends Head {
  /** The record ids from the two minutes before the key's last message, oldest first. */
  readonly ids: ReadonlyMap<string, RecordLocation>;
}

/**
 * The maximum number of a key's messages that are found by following back pointers. Older messages are found by a
 * search.
 */
const MAX_BACK_STEPS = 16;

/** The maximum number of record ids that a process caches. */
const MAX_CACHED_IDS = 100_000;

/** The last message of a key, and its version. `null` for a key that was erased. */
async function readLast(
  partition: Partition,
  key: string,
  signal: Signal,
): Promise<{ readonly last: Message | null; readonly version: number } | null> {
  const subject = partition.subjectOf(key);
  const last = await partition.get(signal, { last_by_subj: subject });
  if (isErased(last)) return null;
  const version = last === null ? 0 : versionOf(last);
  if (version !== null) return { last, version };
  throw damagedError(`another program published to ${subject}; delete message ${last!.sequence} of ${partition.name}`);
}

/**
 * Yields a key's messages up to `last`, in pages.
 * @param hasEarlier - whether the predecessor of a message may be needed too
 */
async function* readHistory(
  partition: Partition,
  last: Message,
  hasEarlier: (message: Message) => boolean,
  signal: Signal,
): AsyncGenerator<readonly Message[], void> {
  const newest = [last];
  const needsEarlier = (message: Message): boolean => previousOf(message) > 0 && hasEarlier(message);
  while (needsEarlier(newest[0]!) && newest.length < MAX_BACK_STEPS) {
    const message = await partition.get(signal, { seq: previousOf(newest[0]!) });
    if (message === null) break;
    newest.unshift(message);
  }
  const { subject, sequence: end } = newest[0]!;
  if (needsEarlier(newest[0]!)) {
    const after = await partition.search(signal, { first: 1, last: end, subject }, needsEarlier);
    // The search returns the first sequence whose predecessor is needed, so start one before it.
    for (let from = Math.max(1, after - 1); from < end;) {
      const messages = await partition.scan(signal, { from, subject, count: MAX_RECORDS });
      if (messages.length === 0) throw staleResponseError();
      yield messages.filter(({ sequence }) => sequence < end);
      from = messages.at(-1)!.sequence + 1;
    }
  }
  yield newest;
}

/** Implements `StreamEngine.readKey`. */
export async function readKey(
  partition: Partition,
  { key, afterVersion }: { readonly key: string; readonly afterVersion: number },
  signal: Signal,
): Promise<{ readonly records: readonly StoredRecord[]; readonly version: number }> {
  const found = await readLast(partition, key, signal);
  if (found === null) throw keyErased(partition.stream, key);
  const { last, version } = found;
  if (last === null || version <= afterVersion) return { records: [], version };
  const hasEarlier = (message: Message): boolean => versionedRecords(message)[0]!.version! > afterVersion + 1;
  let records: readonly StoredRecord[] = [];
  for await (const messages of readHistory(partition, last, hasEarlier, signal)) {
    const all = [...records, ...messages.flatMap(versionedRecords).filter((record) => record.version! > afterVersion)];
    records = firstPage(all);
    if (records.length < all.length) break;
  }
  if (records.length > 0 && records.every((record, index) => record.version === afterVersion + 1 + index))
    return { records, version };
  if ((await readLast(partition, key, signal)) === null) throw keyErased(partition.stream, key);
  throw damagedError(`messages of ${last.subject} were removed from ${partition.name}; restore them, or erase the key`);
}

/**
 * Publishes an erasure marker, which blocks further appends, and then overwrites the key's messages. A purge would
 * leave them in the files.
 */
export async function eraseKey(partition: Partition, key: string, signal: Signal): Promise<void> {
  const subject = partition.subjectOf(key);
  await partition.info(signal);
  for (let lastTriedSequence = -1; ;) {
    const last = await partition.get(signal, { last_by_subj: subject });
    if (isErased(last)) break;
    const previous = last?.sequence ?? 0;
    if (previous === lastTriedSequence) throw staleResponseError();
    await partition.publish(signal, [erasedDraft(partition.slotOf(key, (lastTriedSequence = previous)))]);
  }
  for (let from = 1; ;) {
    const message = await partition.next(signal, from, subject);
    if (message === null) throw staleResponseError();
    if (isErased(message)) return;
    const { sequence } = message;
    await partition
      .run(signal, 'unknown', ({ manager }) => manager.streams.deleteMessage(partition.name, sequence, true))
      .catch(async (error: unknown) => {
        // If the message is gone, another process deleted it first, and the error is ignored.
        if ((await partition.get(signal, { seq: sequence })) !== null) throw error;
      });
    from = sequence + 1;
  }
}

/**
 * Searches the last page of a partition for an externally deleted message, which is a gap with no erasure marker after
 * it.
 */
export async function findDeleted(partition: Partition, signal: Signal): Promise<number | undefined> {
  const { last, messages, bytes } = await partition.state(signal);
  const count = Math.min(last, MAX_RECORDS, Math.ceil((MAX_PAGE_BYTES * (messages + 1)) / bytes));
  let deleted: number | undefined;
  for (let from = last + 1 - count; from <= last;) {
    const page = await partition.scan(signal, { from, count: last + 1 - from });
    if (page.length === 0) return from;
    for (const message of page) {
      if (message.sequence > from) deleted = from;
      if (isErased(message)) deleted = undefined;
      from = message.sequence + 1;
    }
  }
  const currentState = await partition.state(signal);
  // If the number of missing messages has changed, an erasure ran during the scan and may explain the gap.
  return currentState.last - currentState.messages === last - messages ? deleted : undefined;
}

/**
 * Loads and caches the state of keys. JetStream deduplicates only one id per message, so the other record ids are read
 * from the key's history.
 */
export class KeyStates {
  /** An LRU cache, with the least recently used key first. */
  readonly #cache = new Map<string, { readonly sequence: number; readonly ids: Map<string, RecordLocation> }>();
  #cachedIdCount = 0;

  /** Loads a key's version and recent record ids. Returns `null` if the key was erased. */
  async load(partition: Partition, key: string, signal: Signal): Promise<KeyState | null> {
    const name = `${partition.name} ${key}`;
    const found = await readLast(partition, key, signal);
    const cached = this.#evict(name);
    if (found === null) return null;
    const { last, version } = found;
    if (last === null) return { sequence: 0, version, ids: new Map() };
    const { sequence } = last;
    const { sequence: cachedSequence = 0, ids = new Map<string, RecordLocation>() } =
      cached !== undefined && cached.sequence <= sequence ? cached : {};
    const since = last.time - DEDUPE_WINDOW_MS;
    const hasEarlier = (message: Message): boolean => previousOf(message) > cachedSequence && message.time >= since;
    for await (const messages of readHistory(partition, last, hasEarlier, signal))
      for (const { id, offset, time, version } of messages.flatMap(versionedRecords)) {
        ids.delete(id);
        ids.set(structuredClone(id), { offset, time, version }); // a substring would keep the whole payload in memory
      }
    for (const [id, { time }] of ids) {
      if (time >= since) break;
      ids.delete(id);
    }
    this.#evict(name);
    for (const oldest of this.#cache.keys()) {
      if (this.#cachedIdCount + ids.size <= MAX_CACHED_IDS) break;
      this.#evict(oldest);
    }
    this.#cache.set(name, { sequence, ids });
    this.#cachedIdCount += ids.size;
    return { sequence, version, ids };
  }

  #evict(name: string): { readonly sequence: number; readonly ids: Map<string, RecordLocation> } | undefined {
    const cached = this.#cache.get(name);
    this.#cache.delete(name);
    this.#cachedIdCount -= cached?.ids.size ?? 0;
    return cached;
  }
}
