import { InvalidOptionError } from '../core/errors.ts';
import { checkNodeId, isNodeId, type NodeId } from '../core/node-id.ts';
import { isCount } from '../core/parsing.ts';
import { isVersionVector, type VersionVector } from './vector.ts';

/** The entry of one server in {@link DottedVersions}. */
export interface DottedVersion<Value> {
  /** How many writes this server accepted. */
  readonly count: number;
  /**
   * The values written at this server that no later write replaced, newest first. The first value is from write number
   * `count`, the second from write number `count - 1`, and so on.
   */
  readonly values: readonly Value[];
}

/**
 * A dotted version vector set (Preguiça and others, 2010): the concurrent values of one key, grouped by the server that
 * accepted them. Immutable plain data. It grows with the number of servers, not of clients.
 *
 * @typeParam Value - what is stored
 */
export type DottedVersions<Value> = Readonly<Record<NodeId, DottedVersion<Value>>>;

/**
 * Returns the current values. If there are several, they were written concurrently, and the next write should resolve
 * the conflict.
 */
export function dottedValues<Value>(versions: DottedVersions<Value>): Value[] {
  return Object.values(versions).flatMap(({ values }) => values);
}

/**
 * Returns the version vector to hand to a reader with the values. Pass it to {@link writeDotted} with the next write.
 */
export function dottedVector(versions: DottedVersions<unknown>): VersionVector {
  return Object.fromEntries(Object.entries(versions).map(([node, { count }]) => [node, count]));
}

/**
 * Returns the versions after a write. The write replaces only the values that the writer had read.
 *
 * @param node - the server that accepts the write. It must have all its own earlier writes, so a server that lost its
 * data needs a new id
 * @param read - the vector that came with the last read; `{}` if there was none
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
  const surviving = mergeDotted(versions, Object.fromEntries(seen));
  const { count, values } = surviving[checkNodeId('node', node)] ?? { count: 0, values: [] };
  return { ...surviving, [node]: { count: count + 1, values: [value, ...values] } };
}

/** Merges the versions of two servers. A value is dropped only if one of the servers knows a write that replaced it. */
export function mergeDotted<Value>(a: DottedVersions<Value>, b: DottedVersions<Value>): DottedVersions<Value> {
  const merged: Record<NodeId, DottedVersion<Value>> = { ...a };
  for (const node in b) merged[node] = a[node] === undefined ? b[node]! : mergeVersion(a[node], b[node]!);
  return merged;
}

function mergeVersion<Value>(a: DottedVersion<Value>, b: DottedVersion<Value>): DottedVersion<Value> {
  const [newer, older] = a.count >= b.count ? [a, b] : [b, a];
  // An entry holds the values of its latest writes, so its first `count - values.length` writes have been overwritten.
  // Drop the values that either entry knows to be overwritten.
  const replaced = Math.max(newer.count - newer.values.length, older.count - older.values.length);
  return { count: newer.count, values: newer.values.slice(0, newer.count - replaced) };
}

/** Whether an untrusted value is a {@link DottedVersions}. It does not validate the stored values. */
export function isDottedVersions(value: unknown): value is DottedVersions<unknown> {
  if (Object.prototype.toString.call(value) !== '[object Object]') return false;
  return Object.entries(value as object).every(([node, version]) => isNodeId(node) && isVersion(version));
}

function isVersion(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  const { count, values } = value as Partial<DottedVersion<unknown>>;
  return isCount(count) && Array.isArray(values) && values.length <= count;
}
