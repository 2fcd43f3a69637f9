import { checkKey, type Key } from '../../../core/key.ts';
import type { MergeType, Site } from './type.ts';

/**
 * Values of one type by key. `get` returns a value for any key, and the key exists once something is written to that
 * value. If one replica removes a key while another changes its value, the change is kept.
 */
export class MergedMap<K extends Key, View> {
  /** The handle to this value's path in the replica's store. */
  readonly #location: Site;
  readonly #type: MergeType<View>;

  /** @internal */
  constructor(location: Site, type: MergeType<View>) {
    this.#location = location;
    this.#type = type;
  }

  /** The value of a key, to read and to change. @throws QuorateError with code `invalid-key` for an invalid key */
  get(key: K): View {
    return this.#type.view(this.#location.at(checkKey(key)));
  }

  /** Whether the key exists. */
  has(key: K): boolean {
    return this.#exists(checkKey(key));
  }

  /**
   * Removes a key's value, except for concurrent changes that this replica has not seen. Returns whether the key
   * existed.
   */
  delete(key: K): boolean {
    const existed = this.has(key);
    if (existed) this.#type.clear(this.#location.at(checkKey(key)));
    return existed;
  }

  /** The keys at the time of the call, in no particular order. O(keys). */
  keys(): K[] {
    return (this.#location.keys as readonly K[]).filter((key) => this.#exists(key));
  }

  #exists(key: K): boolean {
    const location = this.#location.at(key);
    return location.replica.store.find(location.path) !== undefined && this.#type.isThere(location);
  }
}

/**
 * A {@link MergedMap} of values of one kind, which may be maps too: `map(counter())`, `map(map(register<string>()))`.
 */
export function map<View, K extends Key = string>(valueType: MergeType<View>): MergeType<MergedMap<K, View>> {
  const view = (location: Site): MergedMap<K, View> => new MergedMap(location, valueType);
  return {
    view,
    keyDepth: (valueType?.keyDepth ?? 0) + 1,
    ...(valueType?.counterDepth !== undefined && { counterDepth: valueType.counterDepth + 1 }),
    clear: (location) => {
      const mapView = view(location);
      for (const key of mapView.keys()) mapView.delete(key);
    },
    isThere: (location) => view(location).keys().length > 0,
  };
}
