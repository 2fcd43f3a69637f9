import type { Entry } from '../entry.js';
import type { WatchEvent } from '../store.js';
import { parseInstance, type RegisteredInstance } from './service-instance.js';

/** What a registration has written. */
type Written = Pick<Entry, 'key' | 'text' | 'revision'>;

interface Found extends Written {
  readonly instance: RegisteredInstance;
}

/** The instances of a service. A change costs the same however many there are, and each text is parsed once. */
export class Instances {
  #byKey = new Map<string, Found>();
  /** A process that was started again may find the registration of the one before. */
  #byAddress = new Map<string, readonly Found[]>();

  /** Takes in a change. Returns the instances whose addresses are gone with it. */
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

  /** Forgets all but these. */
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

  /** One instance for each address, in the order of these. */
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

/** Of two registrations of an address: the one that does not drain, else the newer one. */
function better(one: Found, other: Found): Found {
  if (one.instance.isDraining !== other.instance.isDraining) return one.instance.isDraining ? other : one;
  return other.revision > one.revision ? other : one;
}

/** The order of lists of instances. */
export function byAddress(one: RegisteredInstance, other: RegisteredInstance): number {
  return one.address < other.address ? -1 : 1;
}
