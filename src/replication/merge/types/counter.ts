import { newestCount } from '../../../clock/context.ts';
import { QuorateError } from '../../../core/errors.ts';
import { isNodeId, type NodeId } from '../../../core/node-id.ts';
import { checkNumber } from '../../../core/options.ts';
import { isCount } from '../../../core/parsing.ts';
import type { Entry } from '../store.ts';
import { decodeValue, type MergeType, type Site } from './type.ts';

/*
 * A CRDT counter whose value is the sum of per-replica subtotals. A subtotal holds the sum of its owner's additions,
 * and the sequence number of the write that started the sum (`sumStart`). Only the owner changes a subtotal, by
 * replacing its entry. A replica that deletes the counter may race with additions by other owners. So it leaves a
 * tombstone with the amount that it removed, which is subtracted from later totals with the same `sumStart`. An owner
 * removes the tombstones of its subtotal when it starts a new sum; `replica/counter-marks.ts` removes the rest.
 *
 * A subtotal may absorb the subtotals of ended processes. It lists them in `absorbed`, so that a concurrent deletion
 * still applies. `replica/counter-takeover.ts` ensures that each is absorbed only once. Stored format: data of
 * versions up to 0.3.0 may have a subtotal that was absorbed twice.
 *
 * The list has only the last generation, so a subtotal also names the `origins` of its amounts. With them,
 * `replica/early-deletions.ts` applies the deletions of a replica that is further behind.
 */

/** A decoded counter entry: a replica's subtotal, or the tombstone of a subtotal. */
interface CounterPart {
  readonly entry: Entry;
  /** The actor that owns the subtotal; for a tombstone, the owner of the deleted subtotal. */
  readonly owner: NodeId;
  /** The value of a subtotal, or the amount that a tombstone removed. */
  readonly total: number;
  /** The sequence number of the write that started the sum; `null` for a tombstone. */
  readonly sumStart: number | null;
  /** The sequence number of the owner's latest write that this entry covers. */
  readonly sequence: number;
  /** The absorbed subtotals that are included in `total`. */
  readonly absorbed: readonly AbsorbedSubtotal[];
  /**
   * Set only if this entry was written to absorb subtotals. It is the sequence number of the owner's last real addition
   * to the sum, or 0 if there was none.
   */
  readonly lastAdded?: number | undefined;
  /** The origins of the absorbed subtotals, even if `absorbed` has been dropped. */
  readonly origins?: readonly string[] | undefined;
}

export type Subtotal = CounterPart & { readonly sumStart: number };

/**
 * An ended process's subtotal that was added to another actor's subtotal. `sequence` is the sequence number of the
 * ended process's last write, and `absorbedAt` that of the write that absorbed the subtotal.
 */
type AbsorbedSubtotal = readonly [owner: NodeId, sequence: number, total: number, absorbedAt: number];

const OVERFLOW_WARNING = 'a merged counter exceeds the safe integers, so its value is rounded; count in larger units';

/** An integer that several replicas add to concurrently. No addition is lost or counted twice. */
export class MergedCounter {
  readonly #location: Site;
  readonly #min: number;

  /** @internal */
  constructor(location: Site, min: number) {
    this.#location = location;
    this.#min = min;
  }

  /** The sum of what all replicas added, as far as this replica knows. O(subtotals). */
  get value(): number {
    const parts = new CounterParts(this.#location.entries);
    let value = 0;
    for (const subtotal of parts.subtotals.values()) value += parts.remaining(subtotal);
    if (!Number.isSafeInteger(value)) this.#location.replica.store.warner.warnOnce('overflow', OVERFLOW_WARNING);
    return value;
  }

  /**
   * Adds an integer, by default 1. A negative amount subtracts.
   *
   * @throws InvalidOptionError when the amount is not an integer, or is negative for a growing counter
   * @throws QuorateError with code `overflow` when this replica has added more than 2^53 - 1 in total
   */
  add(amount = 1): void {
    checkNumber('amount', amount, { min: this.#min });
    const { store, actor, absorbableRuns } = this.#location.replica;
    const parts = new CounterParts(entriesFromSubtotalOf(actor, this.#location.entries));
    const subtotal = parts.subtotals.get(actor);
    const continuesSum = subtotal !== undefined && !parts.isRemoved(subtotal);
    const sumStart = continuesSum ? subtotal.sumStart : newestCount(store.context, actor) + 1;
    const replaced = parts.entriesOf(actor, (part) => part.sumStart !== null || part.sequence < sumStart);
    const total = continuesSum ? subtotal.total + amount : amount;
    if (!Number.isSafeInteger(total))
      throw new QuorateError('overflow', 'the counter would exceed the safe integers; use another key');
    const hasAbsorbed = continuesSum && subtotal.origins !== undefined;
    const absorbed = hasAbsorbed && mustKeepAbsorbedList(this.#location, subtotal) ? subtotal.absorbed : [];
    this.#location.write(
      hasAbsorbed ? [total, sumStart, absorbed, null, subtotal.origins] : [total, sumStart],
      replaced,
    );
    if (!continuesSum && absorbableRuns?.size) absorbSubtotals(this.#location, absorbableRuns);
  }
}

/**
 * A subtotal's list of absorbed subtotals is written again with every addition. So a list longer than this is
 * dropped once no concurrent deletion can need it.
 */
export const MAX_ABSORBED_SUBTOTALS = 8;

/** A subtotal gains an origin only if it absorbs several subtotals at once. The oldest origins are kept. */
const MAX_ORIGINS = 4;

function mustKeepAbsorbedList(location: Site, subtotal: Subtotal): boolean {
  const { absorbed } = subtotal;
  if (absorbed.length <= MAX_ABSORBED_SUBTOTALS) return absorbed.length > 0;
  if (absorbed.some(([, , , absorbedAt]) => absorbedAt > (location.replica.stableSequence ?? 0))) return true;
  const parts = new CounterParts(location.entries);
  return absorbed.some((other) => parts.isExcluded(other, subtotal));
}

/**
 * Moves the subtotals of ended processes into this process's subtotal, without changing the counter's value. A
 * single subtotal is left alone until this process has a subtotal of its own. Moving it would save no entry, and a
 * replica that runs on an old backup could no longer delete it.
 */
export function absorbSubtotals(location: Site, endedActors: ReadonlySet<NodeId>): void {
  const { store, actor } = location.replica;
  const parts = new CounterParts(location.entries);
  const own = parts.subtotals.get(actor);
  if (own !== undefined && own.absorbed.length > 0) return;
  const subtotals = Array.from(parts.subtotals.values()).filter(
    (subtotal) => endedActors.has(subtotal.owner) && parts.isDisjoint(subtotal),
  );
  const owners = subtotals.flatMap(({ owner, absorbed }) => [owner, ...absorbed.map(([other]) => other)]);
  const replaced = owners.flatMap((owner) => parts.entriesOf(owner));
  const nextWrite = newestCount(store.context, actor) + 1;
  // One sequence number is skipped, so that a tombstone can cover a part of the absorbed amount.
  const absorbedAt = nextWrite + 1;
  const sources = subtotals.filter((subtotal) => parts.hasAdditions(subtotal));
  const absorbed = sources.map((subtotal): AbsorbedSubtotal => [
    subtotal.owner,
    subtotal.sequence,
    parts.remaining(subtotal),
    absorbedAt,
  ]);
  if (absorbed.length === 0) return replaced.forEach((entry) => store.remove(entry));
  const sum = own !== undefined && !parts.isRemoved(own) ? own : { total: 0, sumStart: nextWrite, sequence: 0 };
  if (sum !== own && absorbed.length === 1) return;
  let { total } = sum;
  for (const [, , amount] of absorbed) {
    total += amount;
    // Leave at least half of the safe range for this process's additions.
    if (!Number.isSafeInteger(amount) || !Number.isSafeInteger(2 * total)) return;
  }
  replaced.push(...parts.entriesOf(actor, (part) => part.sumStart !== null || part.sequence < sum.sumStart));
  sources.sort((a, b) => Number(b.origins !== undefined) - Number(a.origins !== undefined));
  const origins = sources.flatMap((subtotal) => parts.originsOf(subtotal)).slice(0, MAX_ORIGINS);
  store.addEvent(actor);
  location.write([total, sum.sumStart, absorbed, sum.sequence, origins], replaced);
}

/**
 * Skips the entries that `add` need not decode. Returns the actor's own subtotal and all later entries, which include
 * any tombstone for it; or all entries if the actor has no subtotal.
 */
function entriesFromSubtotalOf(actor: NodeId, entries: readonly Entry[]): readonly Entry[] {
  const start = entries.findLastIndex((entry) => entry.actor === actor && cancelledActorOf(entry) === undefined);
  return start <= 0 ? entries : entries.slice(start);
}

/** The MessagePack header of a three-item array. Every tombstone starts with it, so other entries need no decoding. */
const THREE_ITEM_ARRAY_HEADER = 0x93;

/** If the entry is a tombstone, returns the actor whose subtotal it removes; otherwise `undefined`. */
export function cancelledActorOf(entry: Entry): NodeId | undefined {
  const part = entry.value[0] === THREE_ITEM_ARRAY_HEADER ? parse(entry) : null;
  return part?.sumStart === null ? part.owner : undefined;
}

/** The actors that have a subtotal in a counter. */
export function actorsCountedIn(entries: readonly Entry[]): Set<NodeId> {
  const subtotals = Array.from(new CounterParts(entries).subtotals.values());
  return new Set(subtotals.flatMap(({ owner, absorbed }) => [owner, ...absorbed.map(([other]) => other)]));
}

/** A counter with more entries than this caches their decoded form. */
const MANY_ENTRIES = 32;
const decodedEntries = /* @__PURE__ */ new WeakMap<Entry, CounterPart | null>();

function parseCached(entry: Entry): CounterPart | null {
  let part = decodedEntries.get(entry);
  if (part === undefined) decodedEntries.set(entry, (part = parse(entry)));
  return part;
}

/** The decoded entries of a counter. While a replica catches up, an owner may have several entries; the newest wins. */
export class CounterParts {
  readonly subtotals = new Map<NodeId, Subtotal>();
  readonly tombstones = new Map<NodeId, CounterPart>();
  readonly #parts: readonly CounterPart[];
  #absorbers: Map<NodeId, NodeId[]> | undefined;

  constructor(entries: readonly Entry[]) {
    this.#parts = entries.map(entries.length > MANY_ENTRIES ? parseCached : parse).filter((part) => part !== null);
    for (const part of this.#parts) {
      const newest: Map<NodeId, CounterPart> = part.sumStart === null ? this.tombstones : this.subtotals;
      if (supersedes(part, newest.get(part.owner))) newest.set(part.owner, part);
    }
  }

  /** The entries for one owner. */
  entriesOf(owner: NodeId, matches: (part: CounterPart) => boolean = () => true): Entry[] {
    return this.#parts.filter((part) => part.owner === owner && matches(part)).map(({ entry }) => entry);
  }

  /** The amount that a subtotal still contributes, after deletions. */
  remaining(subtotal: Subtotal): number {
    if (this.isRemoved(subtotal)) return 0;
    const tombstone = this.tombstones.get(subtotal.owner);
    const removedUpTo = tombstone !== undefined && tombstone.sequence >= subtotal.sumStart ? tombstone.sequence : 0;
    let remaining = subtotal.total - (removedUpTo > 0 ? tombstone!.total : 0);
    // Subtract each excluded subtotal, unless the tombstone already covers the write that absorbed it.
    for (const other of subtotal.absorbed) {
      const [, , amount, absorbedAt] = other;
      if (absorbedAt > removedUpTo && this.isExcluded(other, subtotal)) remaining -= amount;
    }
    return remaining;
  }

  /**
   * Names the additions with which a subtotal's remaining amount begins. Absorbing a subtotal passes its origins on, and
   * any deletion ends them. So if two subtotals share an origin, the later includes the whole of the earlier.
   */
  originsOf(subtotal: Subtotal): readonly string[] {
    const { owner, sumStart, absorbed, origins = [] } = subtotal;
    const removedUpTo = this.tombstones.get(owner)?.sequence ?? 0;
    if (removedUpTo >= sumStart) return [`${owner} after ${removedUpTo}`];
    const excluded = absorbed.filter((other) => this.isExcluded(other, subtotal));
    if (excluded.length > 0) return [`${owner} without ${excluded.length}`];
    return origins.length > 0 ? origins : [`${owner} ${sumStart}`];
  }

  /** Whether all of a subtotal was removed. */
  isRemoved({ owner, sequence }: Pick<Subtotal, 'owner' | 'sequence'>): boolean {
    return (this.tombstones.get(owner)?.sequence ?? 0) >= sequence;
  }

  /** Whether a subtotal holds an addition that was not deleted. Absorbing a subtotal is not an addition. */
  hasAdditions(subtotal: Subtotal): boolean {
    if (this.isRemoved(subtotal)) return false;
    const { owner, lastAdded, absorbed } = subtotal;
    if (lastAdded === undefined || !this.isRemoved({ owner, sequence: lastAdded })) return true;
    return absorbed.some((other) => !this.isExcluded(other, subtotal));
  }

  /** Whether no other subtotal includes any part of this subtotal. */
  isDisjoint({ owner, absorbed }: Subtotal): boolean {
    return (
      this.#absorbersOf(owner).length === 0 &&
      absorbed.every(([other]) => !this.subtotals.has(other) && this.#absorbersOf(other).length === 1)
    );
  }

  /**
   * Whether an absorbed subtotal must be subtracted from `container`: it was deleted concurrently, or is counted
   * elsewhere.
   */
  isExcluded([owner, sequence]: AbsorbedSubtotal, container: Subtotal): boolean {
    return (
      this.subtotals.has(owner) ||
      this.isRemoved({ owner, sequence }) ||
      this.#absorbersOf(owner).some((absorber) => absorber < container.owner)
    );
  }

  #absorbersOf(owner: NodeId): NodeId[] {
    if (this.#absorbers === undefined) {
      this.#absorbers = new Map();
      for (const subtotal of this.subtotals.values()) {
        for (const [other] of subtotal.absorbed)
          this.#absorbers.set(other, [...this.#absorbersOf(other), subtotal.owner]);
      }
    }
    return this.#absorbers.get(owner) ?? [];
  }
}

/** Of two tombstones for the same write, which only repairs leave, all replicas prefer the larger. */
export function supersedes(part: Pick<CounterPart, 'sequence' | 'total'>, other: CounterPart | undefined): boolean {
  if (other === undefined) return part.sequence > 0;
  return (
    (part.sequence - other.sequence || Math.abs(part.total) - Math.abs(other.total) || part.total - other.total) > 0
  );
}

/**
 * Decodes a subtotal, `[total, sumStart, absorbed?, lastAdded?, origins?]`, or a tombstone, `[total, owner, sequence]`; otherwise
 * `null`.
 */
function parse(entry: Entry): CounterPart | null {
  const parts = decodeValue(entry);
  if (!Array.isArray(parts)) return null;
  const [total, second, third, lastAdded, origins] = parts as unknown[];
  if (typeof total !== 'number' || !Number.isSafeInteger(total)) return null;
  if (isCount(second)) {
    const absorbed = Array.isArray(third) ? third.filter(isAbsorbedSubtotal) : [];
    // Not a counter entry: this is the layout of a register.
    if (second === 0 || (third !== undefined && !Array.isArray(third))) return null;
    return {
      entry,
      owner: entry.actor,
      total,
      sumStart: second,
      sequence: entry.count,
      absorbed,
      lastAdded: isCount(lastAdded) ? lastAdded : undefined,
      origins: third === undefined ? undefined : parseOrigins(origins),
    };
  }
  return isNodeId(second) && isCount(third)
    ? { entry, owner: second, total, sumStart: null, sequence: third, absorbed: [] }
    : null;
}

/** Stored format: releases up to 1.1.0 wrote no origins. */
export function parseOrigins(value: unknown): string[] {
  return Array.isArray(value) ? value.filter((origin) => typeof origin === 'string') : [];
}

function isAbsorbedSubtotal(value: unknown): value is AbsorbedSubtotal {
  if (!Array.isArray(value)) return false;
  const [owner, sequence, total, absorbedAt] = value as unknown[];
  return isNodeId(owner) && isCount(sequence) && Number.isSafeInteger(total) && isCount(absorbedAt);
}

/** Deletes the counter: removes this replica's subtotal, and writes a tombstone for each other subtotal. */
function clear(location: Site): void {
  const { store, actor } = location.replica;
  const parts = new CounterParts(location.entries);
  location.replica.deletingCounter?.(location);
  const removed = new Map<NodeId, Pick<CounterPart, 'sequence' | 'total'>>();
  for (const { absorbed } of parts.subtotals.values()) {
    for (const [owner, sequence, total] of absorbed) if (store.isKnown(owner)) removed.set(owner, { sequence, total });
  }
  for (const subtotal of parts.subtotals.values()) removed.set(subtotal.owner, subtotal);
  removed.delete(actor); // only this replica adds to its own subtotal, so it needs no tombstone
  for (const [owner, { sequence, total }] of removed) {
    // An older subtotal may arrive after the tombstone of a newer subtotal. Keep that tombstone, which covers more.
    if (!parts.isRemoved({ owner, sequence })) location.write([total, owner, sequence], parts.entriesOf(owner));
  }
  for (const entry of parts.entriesOf(actor)) store.remove(entry);
}

function exists(location: Site): boolean {
  const parts = new CounterParts(location.entries);
  return Array.from(parts.subtotals.values()).some((subtotal) => parts.hasAdditions(subtotal));
}

function counterType(min: number): MergeType<MergedCounter> {
  return { view: (location) => new MergedCounter(location, min), clear, isThere: exists, counterDepth: 0 };
}

const signedCounterType = /* @__PURE__ */ counterType(Number.MIN_SAFE_INTEGER);
const growingCounterType = /* @__PURE__ */ counterType(0);

/** A {@link MergedCounter} that goes up and down. */
export function counter(): MergeType<MergedCounter> {
  return signedCounterType;
}

/** A {@link MergedCounter} that only grows: `add` refuses negative amounts. */
export function growingCounter(): MergeType<MergedCounter> {
  return growingCounterType;
}
