import { QuorateError } from '../../base/core/errors.js';
import type { Collection } from './collections/collection.js';
import { Expired } from './collections/expired.js';
import { timeOfExpiry, type Expiries, type Expiry } from './collections/expiry.js';
import { isBefore, type StateKey } from './collections/keys.js';
import type { MapCollection } from './collections/map-collection.js';
import { SCHEDULE } from './collections/schedule.js';
import type { Slot, Timetable } from './collections/timetable.js';
import type { StateCall } from './command.js';
import type { CommandContext } from './context.js';

/** A call whose time has come. */
export interface DueCall extends StateCall {
  readonly id: string;
  /** Puts it back into its schedule, for so many milliseconds. */
  readonly postpone: (ms: number) => void;
}

/** What an {@link Agenda} needs of its state. */
export interface AgendaOptions {
  /** A collection of a kind of the library, which is made if it is not there. */
  readonly collection: (name: string, kind: string) => Collection;
  readonly timetable: Timetable;
  readonly context: CommandContext;
  readonly hasCommand: (name: string) => boolean;
}

/**
 * What happens at a later time: entries expire, and scheduled commands run. All of it stands in collections of the state, so it is taken
 * back, replicated and restored like the user's data.
 */
export class Agenda {
  /** Whether the log can hold what an agenda does: one of calls cannot. */
  isAvailable = false;
  /** Set during a migration, which changes the shape of entries, and not how long they live. */
  keepsExpiries = false;
  readonly #options: AgendaOptions;
  readonly #places: Timetable;
  /** Entries with an earlier slot are hidden from the running function. A new array for each run; `null` if none is hidden. */
  #horizon: Slot | null = null;
  #command = 0;
  #count = 0;

  constructor(options: AgendaOptions) {
    this.#options = options;
    this.#places = options.timetable;
  }

  /** What is next; `undefined` when nothing waits. */
  get next(): Slot | undefined {
    return this.#places.firstKey;
  }

  /** The next scheduled call. */
  get nextCall(): Slot | undefined {
    return this.#places.firstCall;
  }

  /** How many entries and calls wait. */
  get size(): number {
    return this.#places.size;
  }

  /**
   * Hides the entries that have expired by a time from the next function, so that it need not wait for their deletion.
   * Entries that expire after the next scheduled call stay until that call has run.
   */
  hideExpired(time: number): void {
    const { next, nextCall: call } = this;
    this.#horizon = null;
    if (next === undefined || next[0] > time) return;
    const horizon: Slot = call !== undefined && call[0] <= time ? [...call] : [time + 1, 0, 0];
    if (isBefore(next, horizon)) this.#horizon = horizon;
  }

  /** Removes the entry in a slot. Returns it if it is a scheduled call. */
  takeNext(slot = this.next!): DueCall | null {
    const [name, kind, key] = this.#places.current(slot)!;
    const map = this.#map<StateCall>(name, kind);
    const call = kind === SCHEDULE ? map.get(key)! : null;
    map.discard(key);
    return call && { ...call, id: key as string, postpone: (ttlMs) => map.set(key, call, { ttlMs }) };
  }

  /** The expiries of a map. */
  expiriesOf(name: string, kind: string): Expiries {
    const { context, hasCommand } = this.#options;
    let made: MapCollection<StateKey, Slot> | undefined;
    const slots = (): MapCollection<StateKey, Slot> => (made ??= this.#map(`$expiry ${kind} ${name}`, 'map'));
    const forget = (key: StateKey): void => {
      const slot = slots().isEmpty ? undefined : slots().get(key);
      if (slot === undefined) return;
      slots().redo(key, undefined);
      this.#places.redo(slot, undefined);
    };
    const set = (key: StateKey, expiry: Expiry | undefined): boolean => {
      if (expiry === undefined && this.keepsExpiries) return true;
      const time = expiry === undefined ? Infinity : timeOfExpiry(expiry, context.time);
      if (time < Infinity && !this.isAvailable) throw noAgenda();
      forget(key);
      if (time === Infinity) return true;
      if (time <= context.time) return false;
      const slot: Slot = [time, context.index, this.#nextCount()];
      slots().redo(key, slot);
      this.#places.redo(slot, [name, kind, key]);
      return true;
    };
    const commands = { has: hasCommand, time: () => context.time, newId: () => `${context.id}-${this.#nextCount()}` };
    const slotOf = (key: StateKey): Slot | undefined => slots().get(key);
    let hidden: Expired | undefined;
    const expired = (): Expired | undefined => {
      const horizon = this.#horizon;
      if (horizon === null || slots().isEmpty) return undefined;
      if (hidden?.horizon !== horizon) hidden = new Expired({ name, kind, timetable: this.#places, slotOf }, horizon);
      return hidden;
    };
    return { get: (key) => slotOf(key)?.[0], set, delete: forget, expired, commands };
  }

  #map<V>(name: string, kind: string): MapCollection<StateKey, V> {
    return this.#options.collection(name, kind) as MapCollection<StateKey, V>;
  }

  #nextCount(): number {
    const { index } = this.#options.context;
    if (index !== this.#command) this.#count = 0;
    this.#command = index;
    return this.#count++;
  }
}

function noAgenda(): QuorateError {
  const remedy = "upgrade quorate on all members, and remove the option replicate: 'calls'";
  return new QuorateError('not-supported', `nothing can expire or be scheduled while the log holds calls; ${remedy}`);
}
