import { QuorateError } from '../../base/core/errors.js';
import type { Collection } from './collections/collection.js';
import { timeOfExpiry, type Expiries, type Expiry } from './collections/expiry.js';
import type { StateKey } from './collections/keys.js';
import type { MapCollection } from './collections/map-collection.js';
import type { KeyOrderedMap } from './collections/ordered-map.js';
import { SCHEDULE } from './collections/schedule.js';
import type { StateCall } from './command.js';
import type { CommandContext } from './context.js';

/** When an entry expires, which command said so, and how many that command had named before. */
type Slot = readonly [time: number, command: number, count: number];

/** An entry of a map. */
type Place = readonly [name: string, kind: string, key: StateKey];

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
  readonly #places: KeyOrderedMap<Slot, Place>;
  #command = 0;
  #count = 0;

  constructor(options: AgendaOptions) {
    this.#options = options;
    this.#places = options.collection('$agenda', 'orderedMap') as KeyOrderedMap<Slot, Place>;
  }

  /** What is next; `undefined` when nothing waits. */
  get next(): Slot | undefined {
    return this.#places.firstKey;
  }

  /** Removes the entry that is {@link next}. Returns it if it is a scheduled call. */
  takeNext(): DueCall | null {
    const [name, kind, key] = this.#places.get(this.next!)!;
    const map = this.#map<StateCall>(name, kind);
    const call = kind === SCHEDULE ? map.get(key)! : null;
    map.delete(key);
    return call && { ...call, id: key as string, postpone: (ttlMs) => map.set(key, call, { ttlMs }) };
  }

  /** The expiries of a map. */
  expiriesOf(name: string, kind: string): Expiries {
    const { context, hasCommand } = this.#options;
    let made: MapCollection<StateKey, Slot> | undefined;
    const slots = (): MapCollection<StateKey, Slot> => (made ??= this.#map(`$expiry ${kind} ${name}`, 'map'));
    const forget = (key: StateKey): void => {
      const slot = slots().size === 0 ? undefined : slots().get(key);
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
    return { get: (key) => slots().get(key)?.[0], set, delete: forget, commands };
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
