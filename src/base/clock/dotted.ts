import { InvalidOptionError } from '../core/errors.js';
import { checkNodeId, isNodeId, type NodeId } from '../core/node-id.js';
import { isCount } from '../core/parsing.js';
import { isVersionVector, type VersionVector } from './vector.js';

/** What {@link DottedVersions} has of one server. */
export interface DottedVersion<Value> {
  /** How many writes this server took. */
  readonly count: number;
  /** Those of its values that no later write replaced, the newest first: that of write `count`, `count - 1` and so on. */
  readonly values: readonly Value[];
}

/**
 * The values of one key that were written without knowledge of each other, by the server that took them: a dotted version vector set
 * (Preguiça and others, 2010). Plain data that nobody changes. It grows with the servers, not with the clients that write.
 *
 * @typeParam Value - what is stored
 */
export type DottedVersions<Value> = Readonly<Record<NodeId, DottedVersion<Value>>>;

/** All values that are there now. More than one: they were written at the same time, and the next write should settle it. */
export function dottedValues<Value>(versions: DottedVersions<Value>): Value[] {
  return Object.values(versions).flatMap(({ values }) => values);
}

/** What a reader has seen with the values: give it to {@link writeDotted} with the next write. */
export function dottedVector(versions: DottedVersions<unknown>): VersionVector {
  return Object.fromEntries(Object.entries(versions).map(([node, { count }]) => [node, count]));
}

/**
 * The versions after a write, which replaces what the writer had read and nothing else.
 *
 * @param node - the server that takes the write. It must have all its own earlier ones: one that lost its data needs a new id
 * @param read - the vector that came with the last read; `{}` when there was none
 * @throws InvalidOptionError for an invalid node id or vector
 */
export function writeDotted<Value>(
  versions: DottedVersions<Value>,
  node: NodeId,
  value: Value,
  read: VersionVector,
): DottedVersions<Value> {
  if (!isVersionVector(read)) throw new InvalidOptionError('read', read, 'a version vector, as dottedVector returns');
  const seen = Object.entries(read).map(([id, count]) => [id, { count, values: [] }] as const);
  const left = mergeDotted(versions, Object.fromEntries(seen));
  const { count, values } = left[checkNodeId('node', node)] ?? { count: 0, values: [] };
  return { ...left, [node]: { count: count + 1, values: [value, ...values] } };
}

/** What two servers have together: the values that neither has seen replaced. */
export function mergeDotted<Value>(a: DottedVersions<Value>, b: DottedVersions<Value>): DottedVersions<Value> {
  const merged: Record<NodeId, DottedVersion<Value>> = { ...a };
  for (const node in b) merged[node] = a[node] === undefined ? b[node]! : mergeVersion(a[node], b[node]!);
  return merged;
}

function mergeVersion<Value>(a: DottedVersion<Value>, b: DottedVersion<Value>): DottedVersion<Value> {
  const [newer, older] = a.count >= b.count ? [a, b] : [b, a];
  // Each knows the values above its oldest one, and has seen the others replaced.
  const replaced = Math.max(newer.count - newer.values.length, older.count - older.values.length);
  return { count: newer.count, values: newer.values.slice(0, newer.count - replaced) };
}

/** Whether a value from outside is a {@link DottedVersions}. The values in it are still to be checked. */
export function isDottedVersions(value: unknown): value is DottedVersions<unknown> {
  if (Object.prototype.toString.call(value) !== '[object Object]') return false;
  return Object.entries(value as object).every(([node, version]) => isNodeId(node) && isVersion(version));
}

function isVersion(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  const { count, values } = value as Partial<DottedVersion<unknown>>;
  return isCount(count) && Array.isArray(values) && values.length <= count;
}
