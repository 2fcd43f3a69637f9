/**
 * Converts a shard map to JSON and back. A map's `epoch` is its version number, and `by` says whether keys are divided
 * by hash or by range.
 */
import { describeValue, MalformedError } from '../../core/errors.ts';
import { findUnknownKey } from '../../core/unknown-keys.ts';
import { compareKeys, HashPartition, isSplitKey, MAX_SHARDS, RangePartition, type Partition } from './partition.ts';

/** A {@link ShardMap} as plain data. Shards name their nodes by the index in `nodes`. */
export type ShardMapJson = HashShardMapJson | RangeShardMapJson;

/** A map that divides keys into equal shards by hash. */
export interface HashShardMapJson {
  readonly epoch: number;
  readonly by: 'hash';
  /** The seed of `hashKey32`. */
  readonly seed: number;
  readonly nodes: readonly string[];
  /** The nodes of each shard, indexed by shard id. */
  readonly shards: readonly (readonly number[])[];
}

/** A map whose shards have ranges of keys. */
export interface RangeShardMapJson {
  readonly epoch: number;
  readonly by: 'range';
  readonly nextId: number;
  readonly nodes: readonly string[];
  /** The shards, sorted by `start`. The first `start` is the empty string. */
  readonly shards: readonly { readonly id: number; readonly start: string; readonly nodes: readonly number[] }[];
}

/** The internal fields of a shard map. */
export interface ShardMapParts {
  readonly epoch: number;
  readonly partition: Partition;
  /** The nodes of each shard. */
  readonly replicas: readonly (readonly string[])[];
}

/** The largest epoch or next id that is parsed. It leaves half of the safe integers for later changes. */
const MAX_EPOCH = 2 ** 52;
/** The maximum number of nodes in a map. */
const MAX_NODES = 65_536;
/** The maximum number of replicas of a shard. */
export const MAX_REPLICAS = 64;
/** The maximum length of a node name, in UTF-16 code units. */
export const MAX_NODE_LENGTH = 1024;

/** Whether a value can be the name of a node in a map. */
export function isNodeName(value: unknown): value is string {
  return typeof value === 'string' && value !== '' && value.length <= MAX_NODE_LENGTH;
}

/** Converts a map to its JSON form. O(shards + replicas). */
export function formatShardMap({ epoch, partition, replicas }: ShardMapParts): ShardMapJson {
  const nodes = [...new Set(replicas.flat())].sort();
  const nodeIndexes = new Map(nodes.map((node, nodeIndex) => [node, nodeIndex]));
  const indexesByShard = replicas.map((names) => names.map((name) => nodeIndexes.get(name)!));
  if (partition.by === 'hash') return { epoch, by: 'hash', seed: partition.seed, nodes, shards: indexesByShard };
  const shards = indexesByShard.map((names, i) => ({
    id: partition.ids[i]!,
    start: partition.starts[i]!,
    nodes: names,
  }));
  return { epoch, by: 'range', nextId: partition.nextId, nodes, shards };
}

/** Validates untrusted input, and refuses unknown keys. @throws MalformedError */
export function parseShardMap(value: unknown): ShardMapParts {
  const map = parseObject(value, 'a shard map');
  const epoch = parseInteger(map.epoch, 'epoch', 1, MAX_EPOCH);
  const nodes = parseList(map.nodes, 'nodes', 0, MAX_NODES);
  nodes.forEach((node, i) => isNodeName(node) || fail(`nodes[${i}]`, `a name of 1 to ${MAX_NODE_LENGTH} characters`));
  if (new Set(nodes).size < nodes.length) fail('nodes', 'a list without duplicates');
  const names = nodes as string[];
  const shards = parseList(map.shards, 'shards', 1, MAX_SHARDS);
  if (map.by === 'hash') {
    checkKeys(map, 'a shard map by hash', 'epoch by seed nodes shards');
    const partition = new HashPartition(shards.length, parseInteger(map.seed, 'seed', 0, 2 ** 32 - 1));
    return { epoch, partition, replicas: shards.map((shard, i) => parseReplicas(shard, `shards[${i}]`, names)) };
  }
  if (map.by !== 'range') return fail('by', '"hash" or "range"');
  checkKeys(map, 'a shard map by range', 'epoch by nextId nodes shards');
  const records = shards.map((shard, i) => parseObject(shard, `shards[${i}]`));
  records.forEach((shard, i) => checkKeys(shard, `shards[${i}]`, 'id start nodes'));
  const partition = parseRanges(records, parseInteger(map.nextId, 'nextId', 1, MAX_EPOCH));
  const replicas = records.map((shard, i) => parseReplicas(shard.nodes, `shards[${i}].nodes`, names));
  return { epoch, partition, replicas };
}

function parseRanges(shards: readonly Record<string, unknown>[], nextId: number): RangePartition {
  const ids = shards.map(({ id }, i) => parseInteger(id, `shards[${i}].id`, 0, nextId - 1));
  if (new Set(ids).size < ids.length) fail('shards', 'a list without duplicate ids');
  const starts: string[] = [];
  for (const [i, { start }] of shards.entries()) {
    const fits = i === 0 ? start === '' : isSplitKey(start) && compareKeys(starts[i - 1]!, start) < 0;
    if (!fits) fail(`shards[${i}].start`, i === 0 ? 'the empty key' : 'a key greater than the previous start');
    starts.push(start as string);
  }
  return new RangePartition(starts, ids, nextId);
}

function parseReplicas(value: unknown, field: string, nodes: readonly string[]): string[] {
  const nodeIndexes = parseList(value, field, 0, MAX_REPLICAS);
  const names = nodeIndexes.map(
    (nodeIndex) => nodes[parseInteger(nodeIndex, `a node of ${field}`, 0, nodes.length - 1)]!,
  );
  return new Set(names).size === names.length ? names : fail(field, 'a list without duplicates');
}

function parseObject(value: unknown, field: string): Record<string, unknown> {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Record<string, unknown>;
  return fail(field, 'an object');
}

function checkKeys(object: object, field: string, keys: string): void {
  const key = findUnknownKey(object, keys);
  if (key !== undefined) fail(field, `without ${describeValue(key)}; its keys are ${keys.replaceAll(' ', ', ')}`);
}

function parseList(value: unknown, field: string, min: number, max: number): readonly unknown[] {
  return Array.isArray(value) && value.length >= min && value.length <= max
    ? Array.from<unknown>(value) // fills holes, which `forEach` and `map` would skip
    : fail(field, `a list of ${min} to ${max} items`);
}

function parseInteger(value: unknown, field: string, min: number, max: number): number {
  const fits = typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max;
  return fits ? value : fail(field, `a whole number from ${min} to ${max}`);
}

function fail(field: string, allowed: string): never {
  throw new MalformedError(`${field} must be ${allowed}`);
}
