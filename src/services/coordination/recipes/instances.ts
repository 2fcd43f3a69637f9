import { isCopyOf } from '../../../core/copy-data.ts';
import type { Entry } from '../entry.ts';
import type { WatchEvent } from '../store.ts';
import { copyInstance, parseInstance, type RegisteredInstance } from './service-instance.ts';

/** The store entry of a registration. */
type RawEntry = Pick<Entry, 'key' | 'text' | 'revision'>;

interface ParsedEntry extends RawEntry {
  readonly instance: RegisteredInstance;
}

/**
 * Tracks the registered instances of a service from the store's watch events. Each change takes constant time, and each
 * value is parsed only once.
 */
export class Instances {
  #byKey = new Map<string, ParsedEntry>();
  /** An address can have several registrations: a restarted process may overlap with its predecessor's. */
  #byAddress = new Map<string, readonly ParsedEntry[]>();
  readonly #shown = new WeakMap<RegisteredInstance, RegisteredInstance>();

  /** Applies a watch event. Returns the instances whose addresses it removed. */
  apply(event: WatchEvent): readonly RegisteredInstance[] {
    const isGone = ({ address }: RegisteredInstance): boolean => !this.has(address);
    if (event.type === 'resync') {
      const before = this.list();
      this.replace(event.entries);
      return before.filter(isGone);
    }
    const former = this.#byKey.get((event.type === 'put' ? event.entry : event).key);
    if (former !== undefined) this.#remove(former);
    if (event.type === 'put') this.#add(event.entry, former);
    return former === undefined ? [] : [former.instance].filter(isGone);
  }

  /** Replaces all instances with those in `entries`. */
  replace(entries: Iterable<RawEntry>): this {
    const former = this.#byKey;
    this.#byKey = new Map();
    this.#byAddress = new Map();
    for (const entry of entries) this.#add(entry, former.get(entry.key));
    return this;
  }

  has(address: string): boolean {
    return this.#byAddress.has(address);
  }

  /** Returns one instance per address, sorted by address. */
  list(): RegisteredInstance[] {
    return Array.from(this.#byAddress.values(), (parsed) => this.#show(parsed.reduce(preferredEntry))).sort(byAddress);
  }

  /** Returns a copy of an instance. Later lists have the same object, unless a reader has edited it. */
  #show({ instance }: ParsedEntry): RegisteredInstance {
    const earlier = this.#shown.get(instance);
    const copy = earlier !== undefined && isCopyOf(earlier, instance) ? earlier : copyInstance(instance);
    if (copy !== earlier) this.#shown.set(instance, copy);
    return copy;
  }

  #add({ key, text, revision }: RawEntry, former: ParsedEntry | undefined): void {
    const instance = former?.text === text ? former.instance : parseInstance(text);
    if (instance === null) return;
    const parsed = { key, text, revision, instance };
    this.#byKey.set(key, parsed);
    this.#byAddress.set(instance.address, [...(this.#byAddress.get(instance.address) ?? []), parsed]);
  }

  #remove(parsed: ParsedEntry): void {
    const { address } = parsed.instance;
    const others = this.#byAddress.get(address)!.filter((other) => other !== parsed);
    this.#byKey.delete(parsed.key);
    if (others.length === 0) this.#byAddress.delete(address);
    else this.#byAddress.set(address, others);
  }
}

/** Chooses between two registrations of an address: prefers one that is not draining, then the newer. */
function preferredEntry(one: ParsedEntry, other: ParsedEntry): ParsedEntry {
  if (one.instance.isDraining !== other.instance.isDraining) return one.instance.isDraining ? other : one;
  return other.revision > one.revision ? other : one;
}

/** Compares instances by address. */
export function byAddress(one: RegisteredInstance, other: RegisteredInstance): number {
  return one.address < other.address ? -1 : 1;
}
