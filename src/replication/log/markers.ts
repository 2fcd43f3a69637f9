import type { NodeId } from '../../base/core/node-id.js';
import { isCount } from '../../base/core/parsing.js';

/*
 * Markers are small items of a member's durable metadata. They are stored as strings under special keys of
 * `acquaintances`, the map of the other members' journal identities. That keeps them backward compatible: every
 * released version preserves unknown keys of that map across restarts and checkpoints. The keys and encodings are on
 * disk, so they must not change.
 */

/** The part of a protocol's state that holds the markers. */
export interface MarkerState {
  readonly acquaintances: Record<NodeId, string>;
}

/** How a marker's value is written as a string. */
interface Format<Value> {
  encode(value: Value): string;
  /** Returns `null` if the string is not in this format, for example if it is a journal identity. */
  decode(text: string): Value | null;
}

/** Reads and writes one marker. */
interface Marker<Value> extends Format<Value> {
  read(state: MarkerState): Value | null;
  /** Changes the state, and returns the fields of the record that the caller must write to the journal. */
  set(state: MarkerState, value: Value): { member: string; identity: string };
}

function createMarker<Value>(key: string, format: Format<Value>): Marker<Value> {
  return {
    ...format,
    read: ({ acquaintances }) => format.decode(acquaintances[key] ?? ''),
    set({ acquaintances }, value) {
      const identity = format.encode(value);
      acquaintances[key] = identity;
      return { member: key, identity };
    },
  };
}

/**
 * Space-separated integers. Keys cannot be deleted from the journal, so `null` is stored as the tombstone `settled`.
 */
function integerFormat<Field extends string>(
  fields: readonly Field[],
  { isSigned = false } = {},
): Format<Readonly<Record<Field, number>> | null> {
  const pattern = isSigned ? /^-?\d+$/ : /^\d+$/;
  return {
    encode: (value) => (value === null ? 'settled' : fields.map((field) => value[field]).join(' ')),
    decode(text) {
      const numbers = text.split(' ').map((word) => (pattern.test(word) ? Number(word) : NaN));
      if (numbers.length !== fields.length || !numbers.every(Number.isSafeInteger)) return null;
      return Object.fromEntries(fields.map((field, at) => [field, numbers[at]])) as Record<Field, number>;
    },
  };
}

const JOIN_FORMAT: Format<Readonly<Record<'term' | 'index', number>>> = {
  encode: ({ term, index }) => `joined ${term} ${index}`,
  decode(text) {
    const match = /^joined (\d+) (\d+)$/.exec(text);
    const term = Number(match?.[1]);
    const index = Number(match?.[2]);
    return isCount(term) && isCount(index) ? { term, index } : null;
  },
};

/** The key of {@link clusterIdMarker}. */
export const CLUSTER_ID_KEY = '$cluster-id';

/** The cluster's id, negative while it is only proposed. */
export const clusterIdMarker = /* @__PURE__ */ createMarker(
  CLUSTER_ID_KEY,
  /* @__PURE__ */ integerFormat(['stamp'], { isSigned: true }),
);

/** The last entry that this member knows to be committed. */
export const commitMarker = /* @__PURE__ */ createMarker('(commit)', /* @__PURE__ */ integerFormat(['index', 'term']));

/** The last entry that a former primary acknowledged, and the epoch (`notedIn`) in which this marker was written. */
export const acknowledgedMarker = /* @__PURE__ */ createMarker(
  '(acknowledged)',
  /* @__PURE__ */ integerFormat(['term', 'index', 'notedIn']),
);

/**
 * The log position at which a member joined, stored under that member's id. A leader's message that allows a member to
 * rejoin carries a position in the same encoding.
 */
export const joinMarker = (id: NodeId): Marker<Readonly<Record<'term' | 'index', number>>> =>
  createMarker(id, JOIN_FORMAT);
