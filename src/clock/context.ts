import { InvalidOptionError } from '../core/errors.ts';
import { isNodeId, type NodeId } from '../core/node-id.ts';
import { isCount } from '../core/parsing.ts';
import { CountReader, CountWriter } from './bytes.ts';
import { isVersionVector } from './vector.ts';

/**
 * A set of events. Each event is identified by a dot: its node and its sequence number on that node, from 1. The set is
 * compact when the numbers have few gaps. It is plain data, and the functions that add events change it in place.
 *
 * A replica records here which changes it has seen. It can then tell a value that it never had from one that was
 * removed.
 *
 * Create one with `emptyContext` or `copyContext`, and change it in place with `addDots` and `mergeContext`. `hasDot`
 * looks up an event, and `newestCount` returns a node's highest event number.
 */
export interface CausalContext {
  /** For each node, how many of its events are in the set, counting from 1 up to the first gap. */
  vector: Record<NodeId, number>;
  /**
   * For each node, its events after the first gap, as ranges in ascending order. Each range is given by its first and
   * last number. Nodes without such events are omitted.
   */
  beyond: Record<NodeId, number[]>;
}

/** Creates an empty set of events. */
export function emptyContext(): CausalContext {
  return { vector: {}, beyond: {} };
}

/** Returns a deep copy of a set of events. */
export function copyContext({ vector, beyond }: CausalContext): CausalContext {
  const copied = Object.entries(beyond).map(([node, ranges]) => [node, ranges.slice()] as const);
  return { vector: { ...vector }, beyond: Object.fromEntries(copied) };
}

/** Whether event number `count` of a node is in the set. O(log gaps). */
export function hasDot({ vector, beyond }: CausalContext, node: NodeId, count: number): boolean {
  if (count <= (vector[node] ?? 0)) return true;
  const ranges = beyond[node];
  if (ranges === undefined) return false;
  const index = findRange(ranges, count);
  return index < ranges.length && ranges[index]! <= count;
}

/** The highest event number of a node in the set; 0 if there is none. Add 1 to get the number of its next event. */
export function newestCount({ vector, beyond }: CausalContext, node: NodeId): number {
  return beyond[node]?.at(-1) ?? vector[node] ?? 0;
}

/** Adds the events of a node from number `first` to `last`. O(log gaps), or O(gaps) if it opens or closes a gap. */
export function addDots({ vector, beyond }: CausalContext, node: NodeId, first: number, last = first): void {
  const contiguous = vector[node] ?? 0;
  if (last <= contiguous) return;
  const ranges = beyond[node];
  if (ranges === undefined) {
    if (first <= contiguous + 1) vector[node] = last;
    else beyond[node] = [first, last];
    return;
  }
  addRange(ranges, Math.max(first, contiguous + 1), last);
  if (ranges[0] !== contiguous + 1) return;
  vector[node] = ranges[1]!;
  ranges.splice(0, 2);
  if (ranges.length === 0) delete beyond[node];
}

/**
 * Adds all events of another set, which is not changed. O(nodes), plus one {@link addDots} for each range of events
 * after a gap.
 */
export function mergeContext(context: CausalContext, { vector, beyond }: CausalContext): void {
  for (const node in vector) addDots(context, node, 1, vector[node]);
  for (const node in beyond) {
    const ranges = beyond[node]!;
    for (let i = 0; i < ranges.length; i += 2) addDots(context, node, ranges[i]!, ranges[i + 1]);
  }
}

/** Whether an untrusted value is a {@link CausalContext}. */
export function isCausalContext(value: unknown): value is CausalContext {
  if (typeof value !== 'object' || value === null) return false;
  const { vector, beyond } = value as Partial<CausalContext>;
  if (!isVersionVector(vector) || Object.prototype.toString.call(beyond) !== '[object Object]') return false;
  return Object.entries(beyond!).every(([node, ranges]) => isNodeId(node) && areValidRanges(ranges, vector[node] ?? 0));
}

/** Encodes a set. Equal sets give equal bytes. @throws InvalidOptionError for an invalid node id or number */
export function encodeContext({ vector, beyond }: CausalContext): Uint8Array {
  const writer = new CountWriter();
  const nodesInVector = Object.keys(vector).filter((node) => vector[node]! > 0);
  const nodes = [...new Set([...nodesInVector, ...Object.keys(beyond)])].sort();
  writer.count(nodes.length);
  for (const node of nodes) {
    const ranges = beyond[node] ?? [];
    let previous = vector[node] ?? 0;
    writer.node(node);
    if (!areValidRanges(ranges, previous) && (ranges.length > 0 || previous === 0))
      throw new InvalidOptionError(`beyond.${node}`, ranges, 'ascending pairs of whole numbers; build it with addDots');
    writer.count(previous);
    writer.count(ranges.length / 2);
    for (const count of ranges) {
      writer.count(count - previous);
      previous = count;
    }
  }
  return writer.finish();
}

/** Decodes the result of {@link encodeContext}. @throws MalformedError for any other bytes */
export function decodeContext(bytes: Uint8Array): CausalContext {
  const reader = new CountReader(bytes, 'a causal context');
  const { vector, beyond } = emptyContext();
  for (let remaining = reader.count(); remaining > 0; remaining--) {
    const node = reader.node();
    let previous = reader.count();
    if (previous > 0) vector[node] = previous;
    const ranges: number[] = [];
    // Each number is stored as the difference from the previous number. The start of a range follows a gap, so its
    // difference is at least 2.
    for (let i = 2 * reader.count(); i > 0; i--) ranges.push((previous += reader.count(i % 2 === 0 ? 2 : 0)));
    if (ranges.length > 0) beyond[node] = ranges;
    reader.check(previous > 0 && Number.isSafeInteger(previous));
  }
  reader.end();
  return { vector, beyond };
}

/** Inserts a range into a sorted list, and merges it with overlapping or adjacent ranges. */
function addRange(ranges: number[], first: number, last: number): void {
  const from = findRange(ranges, first - 1);
  let [low, high, to] = [first, last, from];
  for (; to < ranges.length && ranges[to]! <= last + 1; to += 2) {
    low = Math.min(low, ranges[to]!);
    high = Math.max(high, ranges[to + 1]!);
  }
  ranges.splice(from, to - from, low, high);
}

/** The index of the first range that ends at or after `count`; `ranges.length` if there is none. */
function findRange(ranges: readonly number[], count: number): number {
  let [low, high] = [0, ranges.length / 2];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (ranges[2 * middle + 1]! < count) low = middle + 1;
    else high = middle;
  }
  return 2 * low;
}

/**
 * Whether a value is a non-empty list of ascending `first, last` pairs, as in the `beyond` field of a
 * {@link CausalContext}. There must be a gap between ranges, and between event number `previous` and the first range.
 */
function areValidRanges(ranges: unknown, previous: number): boolean {
  if (!Array.isArray(ranges) || ranges.length === 0 || ranges.length % 2 !== 0) return false;
  let last = previous;
  return ranges.every((count, i) => {
    const isInOrder = isCount(count) && count >= last + (i % 2 === 0 ? 2 : 0);
    last = count as number;
    return isInOrder;
  });
}
