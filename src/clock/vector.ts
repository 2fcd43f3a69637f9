import { checkNodeId, isNodeId, type NodeId } from '../core/node-id.ts';
import { isCount } from '../core/parsing.ts';
import { CountReader, CountWriter } from './bytes.ts';

/**
 * For each node, how many of its events are known. A missing node counts as 0. Immutable plain data.
 *
 * Use it as a vector clock to timestamp an event, or as a version vector to record which changes a value includes.
 */
export type VersionVector = Readonly<Record<NodeId, number>>;

/** How one event relates to another: `before`, `after`, `equal`, or `concurrent` (neither knew of the other). */
export type CausalOrder = 'before' | 'after' | 'equal' | 'concurrent';

/** Returns whether `a` is before, after, equal to or concurrent with `b`. O(nodes). */
export function compareVectors(a: VersionVector, b: VersionVector): CausalOrder {
  const isBehind = isAhead(b, a);
  if (isAhead(a, b)) return isBehind ? 'concurrent' : 'after';
  return isBehind ? 'before' : 'equal';
}

/** Whether `a` has a higher count than `b` for at least one node. */
function isAhead(a: VersionVector, b: VersionVector): boolean {
  for (const node in a) if (a[node]! > (b[node] ?? 0)) return true;
  return false;
}

/** Merges two vectors by taking the greater count for each node. O(nodes). */
export function mergeVectors(a: VersionVector, b: VersionVector): VersionVector {
  if (!isAhead(b, a)) return a;
  const merged: Record<NodeId, number> = { ...a };
  for (const node in b) merged[node] = Math.max(b[node]!, merged[node] ?? 0);
  return merged;
}

/**
 * Returns a new vector in which the count of `node` is 1 higher. O(nodes).
 *
 * @throws InvalidOptionError when `node` is not an id
 */
export function incrementVector(vector: VersionVector, node: NodeId): VersionVector {
  return { ...vector, [checkNodeId('node', node)]: (vector[node] ?? 0) + 1 };
}

/**
 * Returns a vector with only the nodes in `members`. Use it to drop nodes that have left, since vectors otherwise keep
 * every node for ever. Wait until every member has all events of those nodes, and then prune on all members. Otherwise
 * a pruned vector looks older than the same vector unpruned.
 */
export function pruneVector(vector: VersionVector, members: Iterable<NodeId>): VersionVector {
  const kept = new Set(members);
  return Object.fromEntries(Object.entries(vector).filter(([node]) => kept.has(node)));
}

/** Whether an untrusted value is a {@link VersionVector}. */
export function isVersionVector(value: unknown): value is VersionVector {
  if (Object.prototype.toString.call(value) !== '[object Object]') return false;
  return Object.entries(value as object).every(([node, count]) => isNodeId(node) && isCount(count));
}

/**
 * Encodes a vector. Equal vectors give equal bytes. A node id takes one byte per character plus one, and a count takes
 * one byte per seven bits.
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

/** Decodes the result of {@link encodeVector}. @throws MalformedError for any other bytes */
export function decodeVector(bytes: Uint8Array): VersionVector {
  const reader = new CountReader(bytes, 'a version vector');
  const vector: Record<NodeId, number> = {};
  for (let remaining = reader.count(); remaining > 0; remaining--) vector[reader.node()] = reader.count(1);
  reader.end();
  return vector;
}
