import { InvalidOptionError } from '../core/errors.js';
import { isNodeId, type NodeId } from '../core/node-id.js';
import { isCount } from '../core/parsing.js';
import { CountReader, CountWriter } from './bytes.js';
import { isVersionVector } from './vector.js';

/**
 * A set of events. Each event is identified by a dot: its node and its sequence number on that node, from 1. The set is
 * compact when the numbers have few gaps. It is plain data, and the functions that add events change it in place.
 *
 * A replica records here which changes it has seen. It can then tell a value that it never had from one that was
 * removed.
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
  const copied = Object.entries(beyond).map(([node, runs]) => [node, runs.slice()] as const);
  return { vector: { ...vector }, beyond: Object.fromEntries(copied) };
}

/** Whether event number `count` of a node is in the set. O(log gaps). */
export function hasDot({ vector, beyond }: CausalContext, node: NodeId, count: number): boolean {
  if (count <= (vector[node] ?? 0)) return true;
  const runs = beyond[node];
  if (runs === undefined) return false;
  const run = firstRunTo(runs, count);
  return run < runs.length && runs[run]! <= count;
}

/** The highest event number of a node in the set; 0 if there is none. Add 1 to get the number of its next event. */
export function newestCount({ vector, beyond }: CausalContext, node: NodeId): number {
  return beyond[node]?.at(-1) ?? vector[node] ?? 0;
}

/** Adds the events of a node from number `first` to `last`. O(log gaps), or O(gaps) if it opens or closes a gap. */
export function addDots({ vector, beyond }: CausalContext, node: NodeId, first: number, last = first): void {
  const known = vector[node] ?? 0;
  if (last <= known) return;
  const runs = beyond[node];
  if (runs === undefined) {
    if (first <= known + 1) vector[node] = last;
    else beyond[node] = [first, last];
    return;
  }
  addRun(runs, Math.max(first, known + 1), last);
  if (runs[0] !== known + 1) return;
  vector[node] = runs[1]!;
  runs.splice(0, 2);
  if (runs.length === 0) delete beyond[node];
}

/**
 * Adds all events of another set, which is not changed. O(nodes), plus one {@link addDots} for each range of events
 * after a gap.
 */
export function mergeContext(context: CausalContext, { vector, beyond }: CausalContext): void {
  for (const node in vector) addDots(context, node, 1, vector[node]);
  for (const node in beyond) {
    const runs = beyond[node]!;
    for (let i = 0; i < runs.length; i += 2) addDots(context, node, runs[i]!, runs[i + 1]);
  }
}

/** Whether an untrusted value is a {@link CausalContext}. */
export function isCausalContext(value: unknown): value is CausalContext {
  if (typeof value !== 'object' || value === null) return false;
  const { vector, beyond } = value as Partial<CausalContext>;
  if (!isVersionVector(vector) || Object.prototype.toString.call(beyond) !== '[object Object]') return false;
  return Object.entries(beyond!).every(([node, runs]) => isNodeId(node) && areRuns(runs, vector[node] ?? 0));
}

/** Encodes a set. Equal sets give equal bytes. @throws InvalidOptionError for an invalid node id or number */
export function encodeContext({ vector, beyond }: CausalContext): Uint8Array {
  const writer = new CountWriter();
  const begun = Object.keys(vector).filter((node) => vector[node]! > 0);
  const nodes = [...new Set([...begun, ...Object.keys(beyond)])].sort();
  writer.count(nodes.length);
  for (const node of nodes) {
    const runs = beyond[node] ?? [];
    let before = vector[node] ?? 0;
    writer.node(node);
    if (!areRuns(runs, before) && (runs.length > 0 || before === 0))
      throw new InvalidOptionError(`beyond.${node}`, runs, 'ascending pairs of whole numbers; build it with addDots');
    writer.count(before);
    writer.count(runs.length / 2);
    for (const count of runs) {
      writer.count(count - before);
      before = count;
    }
  }
  return writer.finish();
}

/** Decodes the result of {@link encodeContext}. @throws MalformedError for any other bytes */
export function decodeContext(bytes: Uint8Array): CausalContext {
  const reader = new CountReader(bytes, 'a causal context');
  const { vector, beyond } = emptyContext();
  for (let left = reader.count(); left > 0; left--) {
    const node = reader.node();
    let before = reader.count();
    if (before > 0) vector[node] = before;
    const runs: number[] = [];
    for (let i = 2 * reader.count(); i > 0; i--) runs.push((before += reader.count(i % 2 === 0 ? 2 : 0)));
    if (runs.length > 0) beyond[node] = runs;
    reader.check(before > 0 && Number.isSafeInteger(before));
  }
  reader.end();
  return { vector, beyond };
}

/** Inserts a range into a sorted list, and merges it with overlapping or adjacent ranges. */
function addRun(runs: number[], first: number, last: number): void {
  const from = firstRunTo(runs, first - 1);
  let [low, high, to] = [first, last, from];
  for (; to < runs.length && runs[to]! <= last + 1; to += 2) {
    low = Math.min(low, runs[to]!);
    high = Math.max(high, runs[to + 1]!);
  }
  runs.splice(from, to - from, low, high);
}

/** The index of the first range that ends at or after `count`; `ranges.length` if there is none. */
function firstRunTo(runs: readonly number[], count: number): number {
  let [low, high] = [0, runs.length / 2];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (runs[2 * middle + 1]! < count) low = middle + 1;
    else high = middle;
  }
  return 2 * low;
}

/**
 * Whether a value is a valid range list for a {@link CausalContext}, with a gap between `previous` and its first range.
 */
function areRuns(runs: unknown, before: number): boolean {
  if (!Array.isArray(runs) || runs.length === 0 || runs.length % 2 !== 0) return false;
  let last = before;
  return runs.every((count, i) => {
    const isBehind = isCount(count) && count >= last + (i % 2 === 0 ? 2 : 0);
    last = count as number;
    return isBehind;
  });
}
