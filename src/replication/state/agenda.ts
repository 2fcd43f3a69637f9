import { InvalidOptionError, QuorateError } from '../../base/core/errors.js';
import { checkNumber, checkOptionKeys, checkOptions } from '../../base/core/options.js';
import type { Collection, Expiries, Expiry } from './collections/collection.js';
import type { StateKey } from './collections/keys.js';
import type { MapCollection } from './collections/map-collection.js';
import type { KeyOrderedMap } from './collections/ordered-map.js';
import type { StateCall } from './command.js';
import type { CommandContext, ScheduleOptions } from './context.js';

/** When an entry expires, which command said so, and how many that command had named before. */
type Slot = readonly [time: number, command: number, count: number];

/** An entry of a map. */
type Place = readonly [name: string, kind: string, key: StateKey];

/** A call that waits for its time. */
export interface ScheduledCall extends StateCall {
  readonly id: string;
}

/** What an {@link Agenda} needs of its state. */
export interface AgendaOptions {
  /** A collection of the library, which is made if it is not there. */
  readonly collection: (name: string, kind: string) => Collection;
  readonly context: Pick<CommandContext, 'time' | 'index' | 'id'>;
  readonly hasCommand: (name: string) => boolean;
}

/** Scheduled calls are the entries of this map, by id. When one expires, its command runs. */
const SCHEDULED = '$scheduled';

const LATEST_MS = Number.MAX_SAFE_INTEGER;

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
  takeNext(): ScheduledCall | null {
    const [name, kind, key] = this.#places.get(this.next!)!;
    const map = this.#map<StateCall>(name, kind);
    const call = name === SCHEDULED ? { ...map.get(key)!, id: key as string } : null;
    map.delete(key);
    return call;
  }

  /** The expiries of a map. */
  expiriesOf(name: string, kind: string): Expiries {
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
      const time = expiry === undefined ? Infinity : this.#timeOf(expiry);
      forget(key);
      if (time === Infinity) return true;
      if (time <= this.#options.context.time) return false;
      const slot: Slot = [time, this.#options.context.index, this.#nextCount()];
      slots().redo(key, slot);
      this.#places.redo(slot, [name, kind, key]);
      return true;
    };
    return { get: (key) => slots().get(key)?.[0], set, delete: forget };
  }

  /** See `CommandContext.schedule`. */
  schedule(name: string, args: readonly unknown[], options: ScheduleOptions): string {
    const { context, hasCommand } = this.#options;
    checkOptionKeys('schedule', checkOptions('options', options, 'such as { delayMs: 60_000 }'), 'delayMs at id');
    const { delayMs, at, id = `${context.id}-${this.#nextCount()}` } = options;
    if (!hasCommand(name)) throw new InvalidOptionError('command', name, 'the name of a command of this state');
    if (!Array.isArray(args)) throw new InvalidOptionError('args', args, 'an array of the arguments');
    if (typeof id !== 'string') throw new InvalidOptionError('id', id, 'a string');
    if ((delayMs === undefined) === (at === undefined)) {
      throw new InvalidOptionError('delayMs', delayMs, 'given, or else at, and not both');
    }
    const time = at === undefined ? context.time + checkTime('delayMs', delayMs, 0) : checkTime('at', at, -LATEST_MS);
    this.put({ id, name, args: args.slice(0, args.findLastIndex((arg) => arg !== undefined) + 1) }, time);
    return id;
  }

  /** Lets a call wait for a time; for the next millisecond at least, so that one which schedules itself leaves room for others. */
  put({ id, name, args }: ScheduledCall, time: number): void {
    const expiresAt = Math.min(Math.max(time, this.#options.context.time + 1), LATEST_MS);
    this.#map(SCHEDULED, 'map').set(id, { name, args }, { expiresAt });
  }

  /** See `CommandContext.cancel`. */
  cancel(id: string): boolean {
    return this.#map(SCHEDULED, 'map').delete(id);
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

  /** `Infinity` for never. @throws InvalidOptionError */
  #timeOf(expiry: Expiry): number {
    const { ttlMs, expiresAt } = checkOptions('expiry', expiry, 'an object such as { ttlMs: 60_000 }');
    if (ttlMs === undefined && expiresAt === undefined) checkOptionKeys('set', expiry, 'ttlMs expiresAt');
    if (ttlMs !== undefined && expiresAt !== undefined) {
      throw new InvalidOptionError('ttlMs', ttlMs, 'left out when expiresAt is given');
    }
    if ((ttlMs ?? expiresAt ?? Infinity) === Infinity) return Infinity;
    if (!this.isAvailable) {
      const remedy = "upgrade quorate on all members, and remove the option replicate: 'calls'";
      throw new QuorateError(
        'not-supported',
        `nothing can expire or be scheduled while the log holds calls; ${remedy}`,
      );
    }
    if (ttlMs === undefined) return checkTime('expiresAt', expiresAt, -LATEST_MS);
    return Math.min(this.#options.context.time + checkTime('ttlMs', ttlMs, 1), LATEST_MS);
  }
}

function checkTime(name: string, ms: unknown, min: number): number {
  return Math.ceil(checkNumber(name, ms, { min, integer: false }));
}
