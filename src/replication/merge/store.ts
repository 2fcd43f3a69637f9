import {
  addDots,
  emptyContext,
  hasDot,
  mergeContext,
  newestCount,
  type CausalContext,
} from '../../base/clock/context.js';
import { encodeVector, type VersionVector } from '../../base/clock/vector.js';
import { compareBytes } from '../../base/core/bytes.js';
import type { Key } from '../../base/core/key.js';
import type { NodeId } from '../../base/core/node-id.js';
import { warnOnce as warnProcessOnce, type WarnOnce } from '../../base/core/report.js';
import { common, isEmpty, runsOf, without } from './events.js';
import { retiredRuns, RETIREMENTS } from './retired.js';

/** Names a value: the keys that lead to it, from the outermost one. */
export type Path = readonly Key[];

/** A stored value as one replica wrote it, with the dot of that write: the actor and its sequence number. */
export interface Entry {
  readonly actor: NodeId;
  readonly count: number;
  readonly value: Uint8Array;
  readonly place: Place;
}

/** Where values stand: a node of the tree of all paths. Places without anything below them go. */
export interface Place {
  readonly key: Key;
  readonly parent: Place | null;
  /** Most places have children or entries, and most of those one entry: what they do not need takes no memory. */
  children: Map<Key, Place> | null;
  /** In order of arrival. Changed in place, so copy it to remove entries in a loop. */
  entries: readonly Entry[];
}

/** What a replica tells another one: events, and of these the entries that are still there. A whole state has the same form. */
export interface Delta {
  readonly context: CausalContext;
  readonly entries: readonly DeltaEntry[];
}

/** An {@link Entry} on its way. */
export interface DeltaEntry extends Pick<Entry, 'actor' | 'count' | 'value'> {
  readonly path: Path;
}

/** Told of each entry that comes and goes. */
export interface StoreListener {
  added(entry: Entry): void;
  removed(entry: Entry): void;
  /** There is something for {@link MergeStore.takeDelta}. */
  written(): void;
}

/** A part of what there is to say, and the events that are left. */
export interface Piece {
  readonly delta: Delta;
  readonly rest: CausalContext;
}

/** Where runs record their end. No shape reaches it, since the names of a shape are strings. */
const ENDED_RUNS: Path = [0, 'ended'];

const NO_ENTRIES: readonly Entry[] = [];

/** At most what a run of events takes in bytes, without its actor. */
const RUN_BYTES = 16;

/** How many names of forgotten runs are kept: less than a megabyte. */
export const MAX_FORGOTTEN = 10_000;

/**
 * Entries and the events that this replica has seen (a causal context). An entry of another replica whose event was seen and that is not
 * here was removed: so there are no tombstones, and nothing that was removed comes back. Knows nothing of counters, sets and registers:
 * these are what their entries mean.
 */
export class MergeStore {
  #context: CausalContext = emptyContext();
  /** Events that were seen, and that retirements list: the context leaves them out. */
  #retired: CausalContext = emptyContext();
  readonly #root: Place = { key: '', parent: null, children: null, entries: NO_ENTRIES };
  readonly #byActor = new Map<NodeId, Map<number, Entry>>();
  /** What was written here since the last {@link MergeStore.takeDelta}. */
  #news = { context: emptyContext(), entries: new Set<Entry>() };
  /** Runs that were forgotten since this object was made: sessions may still name them. */
  readonly forgotten = new Set<NodeId>();
  /** Under which name each removal counts as an event, so that sessions can wait for it; `null` when it does not. */
  remover: NodeId | null = null;
  /** A replica replaces it with one that writes to its `log`. */
  warnOnce: WarnOnce = warnProcessOnce;
  #size = 0;
  #listener: StoreListener | null = null;

  /** The events that this replica has seen, without those that are being forgotten. Others do not change it. */
  get context(): CausalContext {
    return this.#context;
  }

  /** How many values there are. */
  get size(): number {
    return this.#size - this.retirements.length - (this.find(ENDED_RUNS)?.entries.length ?? 0);
  }

  /** The runs that are being forgotten: entries of {@link retiredRuns}. */
  get retirements(): readonly Entry[] {
    return this.#root.entries;
  }

  /** Whether events of a run were seen that are not forgotten yet. */
  isKnown(actor: NodeId): boolean {
    return newestCount(this.#context, actor) > 0 || newestCount(this.#retired, actor) > 0;
  }

  /** Whether a run is forgotten, or will be. */
  isForgotten(actor: NodeId): boolean {
    return this.forgotten.has(actor) || actor in this.#retired.vector;
  }

  /** Writes the last event of a run. */
  end(actor: NodeId): void {
    this.write(actor, ENDED_RUNS, new Uint8Array(0), []);
  }

  /** Whether a run has ended, and all its events are here. */
  hasEnded(actor: NodeId): boolean {
    const last = this.entryOf(actor, this.#context.vector[actor] ?? 0);
    return last !== undefined && last.place === this.find(ENDED_RUNS);
  }

  /** The events of a set that this replica has not seen. */
  lackingOf(context: CausalContext): CausalContext {
    const lacking = without(context, this.#context);
    return this.retirements.length === 0 ? lacking : without(lacking, this.#retired);
  }

  /** Tells a listener of all entries that are here, and from now on of each change. There is one at most. */
  listen(listener: StoreListener): void {
    this.#listener = listener;
    for (const entry of entriesBelow(this.#root)) listener.added(entry);
  }

  /** The place of a path; undefined when nothing is there or below. */
  find(path: Path): Place | undefined {
    let place: Place | undefined = this.#root;
    for (let i = 0; i < path.length && place !== undefined; i++) place = place.children?.get(path[i]!);
    return place;
  }

  /** The entry of a dot. */
  entryOf(actor: NodeId, count: number): Entry | undefined {
    return this.#byActor.get(actor)?.get(count);
  }

  /** Writes a value, in place of entries that this replica has seen. Returns the number of the write. */
  write(actor: NodeId, path: Path, value: Uint8Array, replaced: readonly Entry[]): number {
    const count = newestCount(this.#context, actor) + 1;
    for (const entry of replaced.slice()) this.#remove(entry);
    addDots(this.#context, actor, count);
    this.#news.entries.add(this.#add(path, { actor, count, value }));
    this.#note(actor, count);
    return count;
  }

  // Compatibility: a custom `MergeType` can reach the next three methods. Replicas no longer call them.

  /** Whether anything is left that a run wrote, apart from the `ignored` entries. */
  hasEntriesOf(actor: NodeId, ignored?: WeakSet<Entry>): boolean {
    for (const entry of this.#byActor.get(actor)?.values() ?? []) if (!ignored?.has(entry)) return true;
    return false;
  }

  /** @deprecated Retiring runs gives wrong values after a long partition. */
  retire(actor: NodeId, runs: VersionVector): void {
    this.write(actor, [], encodeVector(runs), this.retirements);
    this.#updateRetired();
  }

  /** @deprecated See `retire`. */
  endRetirements(): void {
    for (const entry of this.retirements.slice()) this.#remove(entry);
    this.#updateRetired();
  }

  /** Notes that so many retirements have begun or ended. */
  countRetirements(count: number): void {
    const first = newestCount(this.#context, RETIREMENTS) + 1;
    if (first > count) return;
    addDots(this.#context, RETIREMENTS, first, count);
    this.#note(RETIREMENTS, first, count);
  }

  /** Removes an entry, here and, by the next delta, elsewhere. */
  remove(entry: Entry): void {
    this.#remove(entry);
    if (this.remover !== null) this.addEvent(this.remover);
  }

  /** The next event of an actor, which leaves no entry. */
  addEvent(actor: NodeId): void {
    const count = newestCount(this.#context, actor) + 1;
    addDots(this.#context, actor, count);
    this.#note(actor, count);
  }

  #remove(entry: Entry): void {
    this.#drop(entry);
    this.#note(entry.actor, entry.count);
  }

  #note(actor: NodeId, first: number, last = first): void {
    const isFirst = isEmpty(this.#news.context);
    addDots(this.#news.context, actor, first, last);
    if (isFirst) this.#listener?.written();
  }

  /** What was written here since the last call; `null` when nothing was. */
  takeDelta(): Delta | null {
    const { context, entries } = this.#news;
    if (isEmpty(context)) return null;
    this.#news = { context: emptyContext(), entries: new Set() };
    return { context, entries: inOrder(Array.from(entries, toDeltaEntry)) };
  }

  /**
   * Takes in what another replica told. Returns whether anything changed. Takes time that grows with the delta: with its entries, and with
   * its events or the entries here, whichever are fewer.
   */
  merge({ context, entries }: Delta): boolean {
    const before = this.retirements.slice();
    const kept = new Set<Entry>();
    const added: DeltaEntry[] = [];
    // Only these can have entries here, and each look into a large table is slow.
    const seen = common(context, this.#context);
    let changes = 0;
    for (const entry of entries) {
      const known = hasDot(seen, entry.actor, entry.count) ? this.entryOf(entry.actor, entry.count) : undefined;
      if (known === undefined) {
        if (!this.#hasSeen(entry)) added.push(entry);
      } else if (isStronger(entry, known, this.warnOnce)) {
        this.#drop(known);
        added.push(entry);
      } else {
        kept.add(known);
      }
    }
    for (const entry of this.#entriesOf(seen)) {
      if (kept.has(entry)) continue;
      this.#drop(entry);
      changes++;
    }
    for (const entry of added) this.#add(entry.path, entry);
    const news = this.lackingOf(context);
    const isNews = !isEmpty(news);
    if (isNews) mergeContext(this.#context, news);
    if (this.retirements.length !== before.length || this.retirements.some((entry, i) => entry !== before[i]))
      this.#updateRetired();
    return isNews || changes + added.length > 0;
  }

  #hasSeen({ actor, count }: DeltaEntry): boolean {
    return hasDot(this.#context, actor, count) || hasDot(this.#retired, actor, count);
  }

  /** Drops what is left here of retired runs: it was removed elsewhere. */
  #updateRetired(): void {
    const before = this.#retired.vector;
    this.#retired = { vector: { ...retiredRuns(this.retirements) }, beyond: {} };
    for (const entry of Array.from(this.#entriesOf(this.#retired))) this.#drop(entry);
    this.#context = without(this.#context, this.#retired);
    for (const run in before) if (!(run in this.#retired.vector)) this.forget(run);
  }

  /** Notes that all replicas have forgotten a run. At the limit the oldest note goes. */
  forget(run: NodeId): void {
    this.forgotten.add(run);
    if (this.forgotten.size > MAX_FORGOTTEN) this.forgotten.delete(this.forgotten.values().next().value!);
  }

  /** What there is to say of some events: those that were seen here, and the entries that are left of them. */
  deltaOf(context: CausalContext): Delta {
    return { context, entries: inOrder(Array.from(this.#entriesOf(context), toDeltaEntry)) };
  }

  /** Of events that were seen here, those that have no entry. O(entries). */
  removedOf(context: CausalContext): CausalContext {
    const there = emptyContext();
    for (const [actor, first, last] of runsOf(context)) {
      for (const { count } of this.#ascending(actor, first, last)) addDots(there, actor, count);
    }
    return without(context, there);
  }

  /** What there is to say of some events now, for {@link MergeStore.pieceOf} later. It shares the entries, and serves for nothing else. */
  snapshotOf(context: CausalContext): MergeStore {
    const snapshot = new MergeStore();
    snapshot.#context = common(context, this.#context);
    for (const entry of this.#entriesOf(snapshot.#context)) snapshot.#index(entry);
    return snapshot;
  }

  /**
   * As much of {@link MergeStore.deltaOf} as fits into so many bytes, but at least one entry. Events that were not seen here are left out.
   */
  pieceOf(context: CausalContext, maxBytes: number): Piece {
    const seen = common(context, this.#context);
    const said = emptyContext();
    const entries: DeltaEntry[] = [];
    let bytes = 0;
    for (const [actor, first, last] of retirementsLast(runsOf(seen))) {
      bytes += RUN_BYTES + (newestCount(said, actor) === 0 ? 2 * actor.length : 0);
      if (bytes > maxBytes && !isEmpty(said)) break;
      let end = last;
      for (const entry of this.#ascending(actor, first, last)) {
        const next = toDeltaEntry(entry);
        bytes += bytesOf(next);
        if (bytes > maxBytes && entries.length > 0) {
          end = entry.count - 1;
          break;
        }
        entries.push(next);
      }
      if (end >= first) addDots(said, actor, first, end);
      if (end < last) break;
    }
    return { delta: { context: said, entries: inOrder(entries) }, rest: without(seen, said) };
  }

  /** The entries of a run of events, by number. Whoever stops early has paid for those before only, unless few of many are left. */
  *#ascending(actor: NodeId, first: number, last: number): Generator<Entry, void, undefined> {
    const entries = this.#byActor.get(actor);
    if (entries === undefined) return;
    if (last - first > 64 * entries.size) {
      const inRun = Array.from(entries.values()).filter(({ count }) => count >= first && count <= last);
      yield* inRun.sort((a, b) => a.count - b.count);
      return;
    }
    for (let count = first; count <= last; count++) {
      const entry = entries.get(count);
      if (entry !== undefined) yield entry;
    }
  }

  /** The entries of some events that are here. */
  *#entriesOf(context: CausalContext): Generator<Entry, void, undefined> {
    for (const [actor, first, last] of runsOf(context)) {
      const entries = this.#byActor.get(actor);
      if (entries === undefined) continue;
      if (last - first < entries.size) {
        for (let count = first; count <= last; count++) {
          const entry = entries.get(count);
          if (entry !== undefined) yield entry;
        }
      } else {
        for (const entry of entries.values()) if (entry.count >= first && entry.count <= last) yield entry;
      }
    }
  }

  #add(path: Path, { actor, count, value }: Omit<DeltaEntry, 'path'>): Entry {
    let place = this.#root;
    for (const key of path) {
      place.children ??= new Map();
      let child = place.children.get(key);
      if (child === undefined) {
        child = { key, parent: place, children: null, entries: NO_ENTRIES };
        place.children.set(key, child);
      }
      place = child;
    }
    const entry = { actor, count, value, place };
    if (place.entries.length === 0) place.entries = [entry];
    else (place.entries as Entry[]).push(entry);
    this.#index(entry);
    this.#size++;
    this.#listener?.added(entry);
    return entry;
  }

  #index(entry: Entry): void {
    const entries = this.#byActor.get(entry.actor);
    if (entries === undefined) this.#byActor.set(entry.actor, new Map([[entry.count, entry]]));
    else entries.set(entry.count, entry);
  }

  #drop(entry: Entry): void {
    const entries = this.#byActor.get(entry.actor)!;
    entries.delete(entry.count);
    if (entries.size === 0) this.#byActor.delete(entry.actor);
    this.#news.entries.delete(entry);
    this.#size--;
    let { place } = entry;
    if (place.entries.length === 1) place.entries = NO_ENTRIES;
    else (place.entries as Entry[]).splice(place.entries.lastIndexOf(entry), 1);
    while (place.parent !== null && place.entries.length === 0 && place.children === null) {
      const { children } = place.parent;
      children!.delete(place.key);
      if (children!.size === 0) place.parent.children = null;
      place = place.parent;
    }
    this.#listener?.removed(entry);
  }
}

/** Who knows how many retirements there were has everything else: see {@link neededRetirements}. */
function retirementsLast<Run extends readonly [NodeId, ...unknown[]]>(runs: Iterable<Run>): Run[] {
  const isCount = ([actor]: Run): number => Number(actor === RETIREMENTS);
  return Array.from(runs).sort((a, b) => isCount(a) - isCount(b));
}

/** The keys that lead to a place. */
export function pathOf(place: Place): Key[] {
  const path: Key[] = [];
  for (let at = place; at.parent !== null; at = at.parent) path.push(at.key);
  return path.reverse();
}

/** All entries at a place and below it. */
export function* entriesBelow(place: Place): Generator<Entry, void, undefined> {
  yield* place.entries;
  for (const child of place.children?.values() ?? []) yield* entriesBelow(child);
}

function toDeltaEntry({ actor, count, value, place }: Entry): DeltaEntry {
  return { actor, count, value, path: pathOf(place) };
}

/** At most what an entry takes in bytes. */
function bytesOf({ path, value }: DeltaEntry): number {
  let bytes = 32 + value.length;
  for (const key of path) bytes += typeof key === 'string' ? 5 + 3 * key.length : 9;
  return bytes;
}

/** By actor and number: equal states have equal bytes. */
function inOrder(entries: DeltaEntry[]): DeltaEntry[] {
  return entries.sort((a, b) => (a.actor === b.actor ? a.count - b.count : a.actor < b.actor ? -1 : 1));
}

/**
 * Two entries of one dot differ when two replicas used one actor, as copies of a program's memory do. One of them wins everywhere: the one
 * whose value, then whose path, is the greater text.
 */
function isStronger(entry: DeltaEntry, known: Entry, warnOnce: WarnOnce): boolean {
  const difference = compareBytes(entry.value, known.value);
  const path = pathOf(known.place);
  if (difference === 0 && path.length === entry.path.length && path.every((key, i) => key === entry.path[i]))
    return false;
  const problem = `two merged states write as ${entry.actor}, so changes are lost`;
  warnOnce(problem, 'same-id', () => `${problem}; give each its own id, or remove the option random`);
  if (difference !== 0) return difference > 0;
  return JSON.stringify(entry.path) > JSON.stringify(path);
}
