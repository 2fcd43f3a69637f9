import type { NodeId } from '../../core/node-id.ts';

/*
 * Markers are small items of a member's durable metadata. They are stored as strings under special keys of
 * `acquaintances`, the map of the other members' journal identities. Unknown keys of that map survive
 * restarts and checkpoints, so a marker needs no record of its own. The keys and encodings are on
 * disk, so they must not change. A member's own id is a further key: see `consensus/joining.ts`.
 */

/** The part of a protocol's state that holds the markers. */
export interface MarkerState {
  readonly acquaintances: Record<NodeId, string>;
}

/** Reads and writes one marker, whose value is encoded as space-separated integers. */
class Marker<Field extends string> {
  readonly key: string;
  readonly #fields: readonly Field[];
  readonly #numberPattern: RegExp;

  constructor(key: string, fields: readonly Field[], { isSigned = false } = {}) {
    this.key = key;
    this.#fields = fields;
    this.#numberPattern = isSigned ? /^-?\d+$/ : /^\d+$/;
  }

  /**
   * Encodes a value as a string. Keys cannot be deleted from the journal, so `null` is stored as the tombstone
   * `settled`.
   */
  encode(value: Readonly<Record<Field, number>> | null): string {
    return value === null ? 'settled' : this.#fields.map((field) => value[field]).join(' ');
  }

  /** Returns `null` if the string is not a value of this marker, for example if it is a journal identity. */
  decode(text = ''): Record<Field, number> | null {
    const numbers = text.split(' ').map((word) => (this.#numberPattern.test(word) ? Number(word) : NaN));
    if (numbers.length !== this.#fields.length || !numbers.every(Number.isSafeInteger)) return null;
    return Object.fromEntries(this.#fields.map((field, at) => [field, numbers[at]])) as Record<Field, number>;
  }

  read(state: MarkerState): Record<Field, number> | null {
    return this.decode(state.acquaintances[this.key]);
  }

  /** Changes the state, and returns the fields of the record that the caller must write to the journal. */
  set(state: MarkerState, value: Readonly<Record<Field, number>> | null): { member: string; identity: string } {
    const identity = this.encode(value);
    state.acquaintances[this.key] = identity;
    return { member: this.key, identity };
  }
}

/** The key of {@link clusterIdMarker}. */
export const CLUSTER_ID_KEY = '$cluster-id';

/** The cluster's id, negative while it is only proposed. */
export const clusterIdMarker = /* @__PURE__ */ new Marker(CLUSTER_ID_KEY, ['stamp'], { isSigned: true });

/** The last entry that this member knows to be committed. */
export const commitMarker = /* @__PURE__ */ new Marker('(commit)', ['index', 'term']);

/** The last entry that a former primary acknowledged, and the epoch (`notedIn`) in which this marker was written. */
export const acknowledgedMarker = /* @__PURE__ */ new Marker('(acknowledged)', ['term', 'index', 'notedIn']);
