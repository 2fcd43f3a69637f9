import { checkNodeId, isNodeId, type NodeId } from '../core/node-id.js';
import { isCount } from '../core/parsing.js';
import { CountReader, CountWriter } from './bytes.js';

/**
 * How many events of each node are known: the first `vector[node]` of each; none of a node that is missing. Plain data that nobody changes.
 *
 * As a vector clock it is the timestamp of an event, as a version vector that of a value with all changes that went into it.
 */
export type VersionVector = Readonly<Record<NodeId, number>>;

/** How one event stands to another: `before` it, `after` it, `equal`, or `concurrent`: neither knew of the other. */
export type CausalOrder = 'before' | 'after' | 'equal' | 'concurrent';

/** How the event of `a` stands to that of `b`. O(nodes). */
export function compareVectors(a: VersionVector, b: VersionVector): CausalOrder {
  const isBehind = isAhead(b, a);
  if (isAhead(a, b)) return isBehind ? 'concurrent' : 'after';
  return isBehind ? 'before' : 'equal';
}

/** Whether `a` knows an event that `b` does not. */
function isAhead(a: VersionVector, b: VersionVector): boolean {
  for (const node in a) if (a[node]! > (b[node] ?? 0)) return true;
  return false;
}

/** All that `a` or `b` knows: of each node the greater count. O(nodes). */
export function mergeVectors(a: VersionVector, b: VersionVector): VersionVector {
  if (!isAhead(b, a)) return a;
  const merged: Record<NodeId, number> = { ...a };
  for (const node in b) merged[node] = Math.max(b[node]!, merged[node] ?? 0);
  return merged;
}

/** The vector with one event more of a node. O(nodes). @throws InvalidOptionError when `node` is not an id */
export function incrementVector(vector: VersionVector, node: NodeId): VersionVector {
  return { ...vector, [checkNodeId('node', node)]: (vector[node] ?? 0) + 1 };
}

/**
 * The vector without the nodes that `members` lacks. Vectors grow with each node that ever was, so drop those that are gone. Do so once every
 * member has all their events, and on all members: a pruned vector seems to be before one that is not.
 */
export function pruneVector(vector: VersionVector, members: Iterable<NodeId>): VersionVector {
  const kept = new Set(members);
  return Object.fromEntries(Object.entries(vector).filter(([node]) => kept.has(node)));
}

/** Whether a value from outside is a {@link VersionVector}. */
export function isVersionVector(value: unknown): value is VersionVector {
  if (Object.prototype.toString.call(value) !== '[object Object]') return false;
  return Object.entries(value as object).every(([node, count]) => isNodeId(node) && isCount(count));
}

/**
 * The bytes of a vector: the same for equal ones. An id takes its length and one, a count one for each seven bits.
 *
 * @throws InvalidOptionError for a key that is not a node id, or a count that is not a whole number
 */
export function encodeVector(vector: VersionVector): Uint8Array {
  const writer = new CountWriter();
  const nodes = Object.keys(vector).filter((node) => vector[node]! > 0);
  writer.count(nodes.length);
  for (const node of nodes.sort()) {
    writer.node(node);
    writer.count(vector[node]!);
  }
  return writer.finish();
}

/** The vector of the bytes that {@link encodeVector} made. @throws MalformedError for any others */
export function decodeVector(bytes: Uint8Array): VersionVector {
  const reader = new CountReader(bytes, 'a version vector');
  const vector: Record<NodeId, number> = {};
  for (let left = reader.count(); left > 0; left--) vector[reader.node()] = reader.count(1);
  reader.end();
  return vector;
}
