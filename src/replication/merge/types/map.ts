import { checkKey, type Key } from '../../../base/core/key.js';
import type { MergeType, Site } from './type.js';

/**
 * Values of one kind by key. There is nothing to create: `get` returns the value of any key, and a key is there as soon as something was
 * written to it. When one replica removes a key and another one changes its value at the same time, the change stays.
 */
export class MergedMap<K extends Key, View> {
  readonly #site: Site;
  readonly #type: MergeType<View>;

  /** @internal */
  constructor(site: Site, type: MergeType<View>) {
    this.#site = site;
    this.#type = type;
  }

  /** The value of a key, to read and to change. @throws QuorateError with code `invalid-key` */
  get(key: K): View {
    return this.#type.view(this.#site.at(checkKey(key)));
  }

  /** Whether anything is there. */
  has(key: K): boolean {
    return this.#isThere(checkKey(key));
  }

  /** Removes what this replica sees of a key, and returns whether that was anything. */
  delete(key: K): boolean {
    const isThere = this.has(key);
    if (isThere) this.#type.clear(this.#site.at(checkKey(key)));
    return isThere;
  }

  /** The keys as of now, in no order. O(keys). */
  keys(): K[] {
    return (this.#site.keys as readonly K[]).filter((key) => this.#isThere(key));
  }

  #isThere(key: K): boolean {
    const site = this.#site.at(key);
    return site.replica.store.find(site.path) !== undefined && this.#type.isThere(site);
  }
}

/** A {@link MergedMap} of values of one kind, which may be maps too: `map(counter())`, `map(map(register<string>()))`. */
export function map<View, K extends Key = string>(of: MergeType<View>): MergeType<MergedMap<K, View>> {
  const view = (site: Site): MergedMap<K, View> => new MergedMap(site, of);
  return {
    view,
    clear: (site) => {
      const all = view(site);
      for (const key of all.keys()) all.delete(key);
    },
    isThere: (site) => view(site).keys().length > 0,
  };
}
