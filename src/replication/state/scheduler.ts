/**
 * TTLs and scheduled commands of a replicated state. Each has a slot in the timetable: its due time, followed by two
 * tiebreakers that keep the order deterministic.
 */
import { QuorateError } from '../../core/errors.ts';
import type { Collection } from './collections/collection.ts';
import { ExpiredEntries } from './collections/expired.ts';
import { timeOfExpiry, type Expiries, type Expiry } from './collections/expiry.ts';
import { isBefore, type StateKey } from './collections/keys.ts';
import type { MapCollection } from './collections/map-collection.ts';
import { SCHEDULE } from './collections/schedule.ts';
import type { ExpirySlot, Timetable } from './collections/timetable.ts';
import type { StateCall } from './command.ts';
import type { CommandContext } from './context.ts';

/**
 * Overdue calls run before client commands, and may schedule further calls that are already overdue. So that clients
 * are not starved, one backlog may grow by only this many calls, plus two for each entry of the timetable.
 */
const MAX_OVERDUE_CALLS = 20_000;

/** A scheduled call that is due. */
export interface DueCall extends StateCall {
  readonly id: string;
  /** Reschedules the call to run after `ms`. */
  readonly postpone: (ms: number) => void;
}

/** The parts of the state that a {@link StateScheduler} uses. */
export interface StateSchedulerOptions {
  /** Returns a built-in collection, and creates it if needed. */
  readonly collection: (name: string, kind: string) => Collection;
  readonly timetable: Timetable;
  readonly context: CommandContext;
  readonly hasCommand: (name: string) => boolean;
}

/**
 * Tracks entry expiries and scheduled commands. Both are stored in collections of the state, so they are rolled back,
 * replicated and restored like user data.
 */
export class StateScheduler {
  /**
   * Whether the log format supports expiries and schedules. A log of calls, in which every member runs each command,
   * does not.
   */
  isAvailable = false;
  /** Set during a migration, so that rewriting an entry keeps its expiry. */
  keepsExpiries = false;
  /** The time for which the running call was scheduled; `-Infinity` during other commands. */
  runningCallTime = -Infinity;
  /** How many more calls may be scheduled in the past: see `MAX_OVERDUE_CALLS`. Reset when no call is due. */
  overdueBudget: number | undefined;
  readonly #options: StateSchedulerOptions;
  readonly #timetable: Timetable;
  /**
   * The cutoff for expiry: entries with an earlier slot (expiry time plus tiebreakers) are hidden from the running
   * function. A new array for each run; `null` if none is hidden.
   */
  #expiryCutoff: ExpirySlot | null = null;
  #countedCommandIndex = 0;
  #count = 0;

  constructor(options: StateSchedulerOptions) {
    this.#options = options;
    this.#timetable = options.timetable;
  }

  /** The earliest expiry or scheduled call; `undefined` if there is none. */
  get next(): ExpirySlot | undefined {
    return this.#timetable.firstKey;
  }

  /** The next scheduled call. */
  get nextCall(): ExpirySlot | undefined {
    return this.#timetable.firstCall;
  }

  /** The number of pending expiries and scheduled calls. */
  get size(): number {
    return this.#timetable.size;
  }

  /**
   * Hides the entries that have expired by a time from the next function, so that it need not wait for their deletion.
   * Entries that expire after the next scheduled call stay until that call has run.
   */
  hideExpired(time: number): void {
    const { next, nextCall: call } = this;
    this.#expiryCutoff = null;
    if (next === undefined || next[0] > time) return;
    const cutoff: ExpirySlot = call !== undefined && call[0] <= time ? [...call] : [time + 1, 0, 0];
    if (isBefore(next, cutoff)) this.#expiryCutoff = cutoff;
  }

  /** Removes the entry in a slot. Returns it if it is a scheduled call. */
  takeNext(slot = this.next!): DueCall | null {
    const [name, kind, key] = this.#timetable.storedAt(slot)!;
    const map = this.#map<StateCall>(name, kind);
    const call = kind === SCHEDULE ? map.get(key)! : null;
    map.discard(key);
    return call && { ...call, id: key as string, postpone: (ttlMs) => map.set(key, call, { ttlMs }) };
  }

  /**
   * Returns the object through which a map sets and reads its entries' expiries. Each expiry is stored twice: by key in
   * a hidden `$expiry` map, and by time in the timetable. `redo` writes an entry, or deletes it for `undefined`.
   */
  expiriesOf(name: string, kind: string): Expiries {
    const { context, hasCommand } = this.#options;
    let slotMap: MapCollection<StateKey, ExpirySlot> | undefined;
    const slots = (): MapCollection<StateKey, ExpirySlot> => (slotMap ??= this.#map(`$expiry ${kind} ${name}`, 'map'));
    const forget = (key: StateKey): void => {
      const slot = slots().isEmpty ? undefined : slots().get(key);
      if (slot === undefined) return;
      slots().redo(key, undefined);
      this.#timetable.redo(slot, undefined);
    };
    const set = (key: StateKey, expiry: Expiry | undefined): boolean => {
      if (expiry === undefined && this.keepsExpiries) return true;
      let time = expiry === undefined ? Infinity : timeOfExpiry(expiry, context.time);
      if (time < Infinity && !this.isAvailable) throw schedulingUnsupportedError();
      forget(key);
      if (time === Infinity) return true;
      if (time <= context.time) {
        if (kind !== SCHEDULE) return false;
        time = this.#timeOfOverdueCall(time);
      }
      const slot: ExpirySlot = [time, context.index, this.#nextCount()];
      slots().redo(key, slot);
      this.#timetable.redo(slot, [name, kind, key]);
      return true;
    };
    const commands = { has: hasCommand, time: () => context.time, newId: () => `${context.id}-${this.#nextCount()}` };
    const slotOf = (key: StateKey): ExpirySlot | undefined => slots().get(key);
    let hidden: ExpiredEntries | undefined;
    const expired = (): ExpiredEntries | undefined => {
      const cutoff = this.#expiryCutoff;
      if (cutoff === null || slots().isEmpty) return undefined;
      if (hidden?.cutoff !== cutoff)
        hidden = new ExpiredEntries({ name, kind, timetable: this.#timetable, slotOf }, cutoff);
      return hidden;
    };
    return { get: (key) => slotOf(key)?.[0], set, delete: forget, expired, commands };
  }

  /**
   * Returns the due time for a call that is scheduled in the past. It normally keeps its time, so that timers catch up
   * in order. But due calls run before client commands, and could starve them. So the call is moved to 1 ms from now if
   * it is no later than the call that scheduled it, or if `overdueBudget` is used up.
   */
  #timeOfOverdueCall(time: number): number {
    const now = this.#options.context.time;
    const mayStarve = time <= this.runningCallTime || (this.overdueBudget ??= MAX_OVERDUE_CALLS + 2 * this.size) <= 0;
    if (time === now || mayStarve) return now + 1;
    this.overdueBudget!--;
    // Never schedule before the expiry cutoff. The cutoff would move back to the call, and expired entries would
    // reappear.
    return Math.max(time, this.#expiryCutoff?.[0] ?? 0);
  }

  #map<V>(name: string, kind: string): MapCollection<StateKey, V> {
    return this.#options.collection(name, kind) as MapCollection<StateKey, V>;
  }

  /** Returns the next value of a counter that restarts with each command. */
  #nextCount(): number {
    const { index } = this.#options.context;
    if (index !== this.#countedCommandIndex) this.#count = 0;
    this.#countedCommandIndex = index;
    return this.#count++;
  }
}

function schedulingUnsupportedError(): QuorateError {
  const remedy = 'remove custom collections from the state, and start all members, so that the log switches to updates';
  return new QuorateError('not-supported', `nothing can expire or be scheduled while the log holds calls; ${remedy}`);
}
