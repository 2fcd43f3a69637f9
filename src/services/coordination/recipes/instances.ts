import type { Entry } from '../entry.js';
import type { WatchEvent } from '../store.js';
import { parseInstance, type RegisteredInstance } from './service-instance.js';

/** The store entry of a registration. */
type Written = Pick<Entry, 'key' | 'text' | 'revision'>;

interface Found extends Written {
  readonly instance: RegisteredInstance;
}

/** The instances of a service. Each change takes constant time, and each value is parsed only once. */
export class Instances {
  #byKey = new Map<string, Found>();
  /** An address can have several registrations: a restarted process may overlap with its predecessor's. */
  #byAddress = new Map<string, readonly Found[]>();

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
  replace(entries: Iterable<Written>): this {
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
    return Array.from(this.#byAddress.values(), (found) => found.reduce(better).instance).sort(byAddress);
  }

  #add({ key, text, revision }: Written, former: Found | undefined): void {
    const instance = former?.text === text ? former.instance : parseInstance(text);
    if (instance === null) return;
    const found = { key, text, revision, instance };
    this.#byKey.set(key, found);
    this.#byAddress.set(instance.address, [...(this.#byAddress.get(instance.address) ?? []), found]);
  }

  #remove(found: Found): void {
    const { address } = found.instance;
    const others = this.#byAddress.get(address)!.filter((other) => other !== found);
    this.#byKey.delete(found.key);
    if (others.length === 0) this.#byAddress.delete(address);
    else this.#byAddress.set(address, others);
  }
}

/** Chooses between two registrations of an address: prefers one that is not draining, then the newer. */
function better(one: Found, other: Found): Found {
  if (one.instance.isDraining !== other.instance.isDraining) return one.instance.isDraining ? other : one;
  return other.revision > one.revision ? other : one;
}

/** Compares instances by address. */
export function byAddress(one: RegisteredInstance, other: RegisteredInstance): number {
  return one.address < other.address ? -1 : 1;
}
