import { newestCount } from '../../../base/clock/context.js';
import { QuorateError } from '../../../base/core/errors.js';
import { isNodeId, type NodeId } from '../../../base/core/node-id.js';
import { checkNumber } from '../../../base/core/options.js';
import { isCount } from '../../../base/core/parsing.js';
import type { Entry } from '../store.js';
import { decodeValue, type MergeType, type Site } from './type.js';

/*
 * A CRDT counter whose value is the sum of per-replica subtotals, called shares. A share holds the sum of its owner's
 * additions, and the number of the write that started the sum (`sumStart`). Only the owner changes a share, by
 * replacing its entry. A replica that deletes the counter may race with additions by other owners. So it leaves a mark
 * (a tombstone) with the amount that it removed, which is subtracted from later totals with the same `sumStart`. An
 * owner removes the marks on its share when it starts a new sum; `replica/counter-marks.ts` removes the rest.
 *
 * A share may absorb the shares of ended processes. It lists them in `absorbed`, so that a concurrent deletion still
 * applies. `replica/counter-takeover.ts` ensures that a share is absorbed only once; versions up to 0.3.0 do not.
 */

/** A decoded counter entry: a replica's share, or a deletion mark on a share. */
interface CounterPart {
  readonly entry: Entry;
  /** The actor that owns the share, or the marked share. */
  readonly owner: NodeId;
  /** The sum of a share, or the amount that a mark removed. */
  readonly total: number;
  /** The sequence number of the write that started the sum; `null` for a mark. */
  readonly sumStart: number | null;
  /** The number of the owner's latest write that this entry covers. */
  readonly count: number;
  /** The absorbed shares that are included in `total`. */
  readonly absorbed: readonly AbsorbedShare[];
  /**
   * Set only if this entry was written to absorb shares. It is the sequence number of the owner's last real addition to
   * the sum, or 0 if there was none.
   */
  readonly lastAdded?: number | undefined;
}

type Share = CounterPart & { readonly sumStart: number };

/**
 * An earlier process's subtotal that was folded into another actor's subtotal. Holds that process's id,
 * its last write number, the amount, and the number of the write that folded it in.
 */
type AbsorbedShare = readonly [owner: NodeId, count: number, total: number, at: number];

const OVERFLOW_WARNING = 'a merged counter exceeds the safe integers, so its value is rounded; count in larger units';

/** An integer that several replicas add to concurrently. No addition is lost or counted twice. */
export class MergedCounter {
  readonly #site: Site;
  readonly #min: number;

  /** @internal */
  constructor(site: Site, min: number) {
    this.#site = site;
    this.#min = min;
  }

  /** The sum of what all replicas added, as far as this replica knows. O(shares). */
  get value(): number {
    const parts = new CounterParts(this.#site.entries);
    let value = 0;
    for (const share of parts.shares.values()) value += parts.remaining(share);
    if (!Number.isSafeInteger(value))
      this.#site.replica.store.warnOnce(OVERFLOW_WARNING, 'overflow', () => OVERFLOW_WARNING);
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
    const { store, actor, inherited } = this.#site.replica;
    const parts = new CounterParts(entriesFromShareOf(actor, this.#site.entries));
    const share = parts.shares.get(actor);
    const continuesSum = share !== undefined && !parts.isRemoved(share);
    const sumStart = continuesSum ? share.sumStart : newestCount(store.context, actor) + 1;
    const replaced = parts.entriesOf(actor, (part) => part.sumStart !== null || part.count < sumStart);
    const total = continuesSum ? share.total + amount : amount;
    if (!Number.isSafeInteger(total))
      throw new QuorateError('overflow', 'the counter would exceed the safe integers; use another key');
    this.#site.write(
      continuesSum && mustKeepAbsorbedList(this.#site, share) ? [total, sumStart, share.absorbed] : [total, sumStart],
      replaced,
    );
    if (!continuesSum && inherited?.size) absorbShares(this.#site, inherited);
  }
}

/**
 * A share's list of absorbed shares is written again with every addition. So a list longer than this is
 * dropped once no concurrent deletion can need it.
 */
export const MAX_ABSORBED_SHARES = 8;

function mustKeepAbsorbedList(site: Site, share: Share): boolean {
  const { absorbed } = share;
  if (absorbed.length <= MAX_ABSORBED_SHARES) return absorbed.length > 0;
  if (absorbed.some(([, , , at]) => at > (site.replica.settledCount ?? 0))) return true;
  const parts = new CounterParts(site.entries);
  return absorbed.some((other) => parts.isExcluded(other, share));
}

/**
 * Moves the shares of ended processes (`runs`) into this process's share, without changing the counter's value. A
 * single share is left alone until this process has a share of its own. Moving it would save no entry, and a replica
 * that runs on an old backup could no longer delete it.
 */
export function absorbShares(site: Site, runs: ReadonlySet<NodeId>): void {
  const { store, actor } = site.replica;
  const parts = new CounterParts(site.entries);
  const own = parts.shares.get(actor);
  if (own !== undefined && own.absorbed.length > 0) return;
  const shares = Array.from(parts.shares.values()).filter((share) => runs.has(share.owner) && parts.isDisjoint(share));
  const owners = shares.flatMap(({ owner, absorbed }) => [owner, ...absorbed.map(([other]) => other)]);
  const replaced = owners.flatMap((owner) => parts.entriesOf(owner));
  const nextWrite = newestCount(store.context, actor) + 1;
  const absorbed = shares
    .filter((share) => parts.hasAdditions(share))
    .map((share): AbsorbedShare => [share.owner, share.count, parts.remaining(share), nextWrite]);
  if (absorbed.length === 0) return replaced.forEach((entry) => store.remove(entry));
  const sum = own !== undefined && !parts.isRemoved(own) ? own : { total: 0, sumStart: nextWrite, count: 0 };
  if (sum !== own && absorbed.length === 1) return;
  let { total } = sum;
  for (const [, , amount] of absorbed) {
    total += amount;
    // Leave at least half of the safe range for this process's additions.
    if (!Number.isSafeInteger(amount) || !Number.isSafeInteger(2 * total)) return;
  }
  replaced.push(...parts.entriesOf(actor, (part) => part.sumStart !== null || part.count < sum.sumStart));
  site.write([total, sum.sumStart, absorbed, sum.count], replaced);
}

/**
 * Skips the entries that `add` need not decode. Returns the actor's own subtotal and all later entries, which include
 * any tombstone for it; or all entries if the actor has no subtotal.
 */
function entriesFromShareOf(actor: NodeId, entries: readonly Entry[]): readonly Entry[] {
  const at = entries.findLastIndex((entry) => entry.actor === actor && markedActorOf(entry) === undefined);
  return at <= 0 ? entries : entries.slice(at);
}

/** The MessagePack header of a three-item array. Every mark starts with it, so other entries need no decoding. */
const THREE_ITEM_ARRAY_HEADER = 0x93;

/** If the entry is a deletion mark, returns the actor whose share it removes; otherwise `undefined`. */
export function markedActorOf(entry: Entry): NodeId | undefined {
  const part = entry.value[0] === THREE_ITEM_ARRAY_HEADER ? parse(entry) : null;
  return part?.sumStart === null ? part.owner : undefined;
}

/** The actors that have a share in a counter. */
export function actorsCountedIn(entries: readonly Entry[]): Set<NodeId> {
  const shares = Array.from(new CounterParts(entries).shares.values());
  return new Set(shares.flatMap(({ owner, absorbed }) => [owner, ...absorbed.map(([other]) => other)]));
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
class CounterParts {
  readonly shares = new Map<NodeId, Share>();
  readonly marks = new Map<NodeId, CounterPart>();
  readonly #parts: readonly CounterPart[];
  #absorbers: Map<NodeId, NodeId[]> | undefined;

  constructor(entries: readonly Entry[]) {
    this.#parts = entries.map(entries.length > MANY_ENTRIES ? parseCached : parse).filter((part) => part !== null);
    for (const part of this.#parts) {
      const newest: Map<NodeId, CounterPart> = part.sumStart === null ? this.marks : this.shares;
      if (part.count > (newest.get(part.owner)?.count ?? 0)) newest.set(part.owner, part);
    }
  }

  /** The entries for one owner. */
  entriesOf(owner: NodeId, matches: (part: CounterPart) => boolean = () => true): Entry[] {
    return this.#parts.filter((part) => part.owner === owner && matches(part)).map(({ entry }) => entry);
  }

  /** The amount that a share still contributes, after deletions. */
  remaining(share: Share): number {
    if (this.isRemoved(share)) return 0;
    const mark = this.marks.get(share.owner);
    const removedUpTo = mark !== undefined && mark.count >= share.sumStart ? mark.count : 0;
    let remaining = share.total - (removedUpTo > 0 ? mark!.total : 0);
    // Subtract the amount (`other[2]`) of each excluded share, unless the mark already covers the write that absorbed
    // it (`other[3]`).
    for (const other of share.absorbed)
      if (other[3] > removedUpTo && this.isExcluded(other, share)) remaining -= other[2];
    return remaining;
  }

  /** Whether all of a share was removed. */
  isRemoved({ owner, count }: Pick<Share, 'owner' | 'count'>): boolean {
    return (this.marks.get(owner)?.count ?? 0) >= count;
  }

  /** Whether a share holds an addition that was not deleted. Absorbing a share is not an addition. */
  hasAdditions(share: Share): boolean {
    if (this.isRemoved(share)) return false;
    const { owner, lastAdded, absorbed } = share;
    if (lastAdded === undefined || !this.isRemoved({ owner, count: lastAdded })) return true;
    return absorbed.some((other) => !this.isExcluded(other, share));
  }

  /** Whether no other share includes any part of this share. */
  isDisjoint({ owner, absorbed }: Share): boolean {
    return (
      this.#absorbersOf(owner).length === 0 &&
      absorbed.every(([other]) => !this.shares.has(other) && this.#absorbersOf(other).length === 1)
    );
  }

  /** Whether an absorbed share must be subtracted, because it was deleted concurrently or is counted elsewhere. */
  isExcluded([owner, count]: AbsorbedShare, by: Share): boolean {
    return (
      this.shares.has(owner) ||
      this.isRemoved({ owner, count }) ||
      this.#absorbersOf(owner).some((absorber) => absorber < by.owner)
    );
  }

  #absorbersOf(owner: NodeId): NodeId[] {
    if (this.#absorbers === undefined) {
      this.#absorbers = new Map();
      for (const share of this.shares.values()) {
        for (const [other] of share.absorbed) this.#absorbers.set(other, [...this.#absorbersOf(other), share.owner]);
      }
    }
    return this.#absorbers.get(owner) ?? [];
  }
}

/**
 * Decodes a share, `[total, sumStart, absorbed?, lastAdded?]`, or a mark, `[total, owner, count]`; otherwise `null`.
 */
function parse(entry: Entry): CounterPart | null {
  const parts = decodeValue(entry);
  if (!Array.isArray(parts)) return null;
  const [total, second, third, lastAdded] = parts as unknown[];
  if (typeof total !== 'number' || !Number.isSafeInteger(total)) return null;
  if (isCount(second)) {
    const absorbed = Array.isArray(third) ? third.filter(isAbsorbedShare) : [];
    // Not a counter entry: this is the layout of a register.
    if (second === 0 || (third !== undefined && !Array.isArray(third))) return null;
    return {
      entry,
      owner: entry.actor,
      total,
      sumStart: second,
      count: entry.count,
      absorbed,
      lastAdded: isCount(lastAdded) ? lastAdded : undefined,
    };
  }
  return isNodeId(second) && isCount(third)
    ? { entry, owner: second, total, sumStart: null, count: third, absorbed: [] }
    : null;
}

function isAbsorbedShare(value: unknown): value is AbsorbedShare {
  if (!Array.isArray(value)) return false;
  const [owner, count, total, at] = value as unknown[];
  return isNodeId(owner) && isCount(count) && Number.isSafeInteger(total) && isCount(at);
}

/** Deletes the counter: removes this replica's share, and writes a mark for each other share. */
function clear(site: Site): void {
  const { store, actor } = site.replica;
  const parts = new CounterParts(site.entries);
  const removed = new Map<NodeId, Pick<CounterPart, 'count' | 'total'>>();
  for (const { absorbed } of parts.shares.values()) {
    for (const [owner, count, total] of absorbed) if (store.isKnown(owner)) removed.set(owner, { count, total });
  }
  for (const share of parts.shares.values()) removed.set(share.owner, share);
  removed.delete(actor); // only this replica adds to its own share, so it needs no mark
  for (const [owner, { count, total }] of removed) {
    // An older share may arrive after the mark on a newer share. Keep that mark, which covers more.
    if (!parts.isRemoved({ owner, count })) site.write([total, owner, count], parts.entriesOf(owner));
  }
  for (const entry of parts.entriesOf(actor)) store.remove(entry);
}

function exists(site: Site): boolean {
  const parts = new CounterParts(site.entries);
  return Array.from(parts.shares.values()).some((share) => parts.hasAdditions(share));
}

function counterType(min: number): MergeType<MergedCounter> {
  return { view: (site) => new MergedCounter(site, min), clear, isThere: exists, counterDepth: 0 };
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
