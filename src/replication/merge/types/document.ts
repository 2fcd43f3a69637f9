/**
 * A CRDT that stores another library's document as a list of opaque updates. Small updates are merged from time to
 * time, to keep the list short.
 */
import { checkBytes, copyBytes } from '../../../core/bytes.ts';
import { checkSync } from '../../../core/callback-results.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { Entry } from '../store.ts';
import { plainType, type MergeType, type Site } from './type.ts';

/**
 * Combines several updates into one. They may come in any order and with duplicates. Use `Y.mergeUpdates` from Yjs, or
 * for Automerge `(updates) => A.save(updates.reduce((doc, update) => A.loadIncremental(doc, update), A.init()))`.
 */
export type MergeUpdates = (updates: Uint8Array[]) => Uint8Array;

/** Once there are this many small updates, the next update is merged with them. */
const MAX_UPDATES = 16;

/** The part of a message that a large update leaves to its path, and to the growth of the context. */
const RESERVE_BYTES = 64 * 1024;

/** A document of another library, such as Yjs or Automerge, stored as its updates. */
export class MergedDocument {
  /** The handle to this value's path in the replica's store. */
  readonly #location: Site;
  readonly #merge: MergeUpdates;

  /** @internal */
  constructor(location: Site, merge: MergeUpdates) {
    this.#location = location;
    this.#merge = merge;
  }

  /** Returns all updates combined into one; apply it to an empty document. `undefined` if there are none. */
  get(): Uint8Array | undefined {
    return this.#combine(this.#location.entries);
  }

  /**
   * Creates a function that returns the updates stored since its last call, combined into one; `undefined` if there are
   * none. Its first call returns the whole document. Results include local updates, and repeat earlier updates that
   * were compacted with new ones.
   */
  reader(): () => Uint8Array | undefined {
    const seen = new WeakSet<Entry>();
    return () => {
      const entries = this.#location.entries.filter((entry) => !seen.has(entry));
      const update = this.#combine(entries);
      for (const entry of entries) seen.add(entry);
      return update;
    };
  }

  #combine(entries: readonly Entry[]): Uint8Array | undefined {
    const updates = entries.map(({ value }) => copyBytes(value));
    return updates.length > 1 ? this.#merge(updates) : updates[0];
  }

  /**
   * Adds an update that the document's library produced for a change. In a `MergeReplica`, it may be nearly as large as a
   * message of the transport.
   *
   * @throws QuorateError with code `too-large`
   */
  update(update: Uint8Array): void {
    checkBytes('update', update);
    if (update.length > this.#location.replica.maxValueBytes) return this.#writeLarge(update);
    const merged = this.#mergedWith(update);
    if (merged === null) this.#location.writeBytes(copyBytes(update), []);
    else this.#location.writeBytes(merged.update, merged.replaced);
  }

  #writeLarge(update: Uint8Array): void {
    const { replica, path } = this.#location;
    const { store, actor, maxValueBytes, maxTransportBytes = 0 } = replica;
    const maxBytes = Math.max(maxValueBytes, maxTransportBytes - store.encodedContext.length - RESERVE_BYTES);
    if (update.length <= maxBytes) return void store.write(actor, path, copyBytes(update), []);
    const remedy = maxTransportBytes === 0 ? 'raise maxValueBytes' : "raise the transport's maxMessageBytes";
    const problem = `the update takes ${update.length} bytes, and at most ${maxBytes} fit`;
    throw new QuorateError('too-large', `${problem}; keep large files outside the document, or ${remedy}`);
  }

  /** Merges an update with earlier small updates. Returns `null` if there are too few of them, or they do not fit. */
  #mergedWith(update: Uint8Array): { readonly update: Uint8Array; readonly replaced: readonly Entry[] } | null {
    const { maxValueBytes } = this.#location.replica;
    // Updates above half the value limit are never merged, so a document can be many times larger than that limit.
    const small = this.#location.entries.filter(({ value }) => 2 * value.length <= maxValueBytes);
    if (small.length < MAX_UPDATES) return null;
    let bytes = update.length;
    // Merge only updates of similar size. The merged result is sent to peers again, and this way each byte is resent
    // only O(log n) times.
    const fitting = small
      .sort((a, b) => a.value.length - b.value.length)
      .filter(({ value }) => value.length <= 2 * bytes && (bytes += value.length) <= maxValueBytes);
    if (fitting.length === 0) return null;
    const replaced = this.#location.entries.filter((entry) => fitting.includes(entry));
    const result = this.#merge([...replaced.map(({ value }) => copyBytes(value)), update]);
    const merged = copyBytes(checkBytes('the result of merge', result));
    return merged.length <= maxValueBytes ? { update: merged, replaced } : null;
  }

  /**
   * Removes the document. Do not call it while other replicas edit the document: their next updates depend on the
   * removed ones.
   */
  delete(): void {
    this.#location.clear();
  }
}

/** A {@link MergedDocument}: for text that several people edit at once. */
export function document(merge: MergeUpdates): MergeType<MergedDocument> {
  const checked: MergeUpdates = (updates) => checkSync('merge', merge(updates));
  return plainType((location) => new MergedDocument(location, checked));
}
