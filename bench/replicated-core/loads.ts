import { getHeapStatistics } from 'node:v8';
import { Cluster, type LogMachineFactory } from './cluster.ts';

/*
 * Measures the pure cost of log replication: three machines with default options in one process, with in-memory
 * messages, instantly durable writes, and no codec, disk or timers. Payloads are distinct and 128 bytes long. An entry
 * counts once all three machines have applied it, in order.
 */
export const ENTRIES = 200_000;
const PAYLOAD_BYTES = 128;

/** Allocates zeroed memory for a payload. */
type Allocator = (bytes: number) => Uint8Array;

/** The payload allocators. */
export const MEMORY = {
  /** Slices of Node's shared buffer pool, as returned by `Buffer.from`. */
  pooled: (bytes: number): Uint8Array => Buffer.allocUnsafe(bytes).fill(0),
  /** A separate allocation for each payload. */
  own: (bytes: number): Uint8Array => new Uint8Array(bytes),
} as const;

/** Creates one round of proposals, starting at sequence number `first`. */
type Batch = (first: number, allocate: Allocator) => readonly (readonly Uint8Array[])[];

/** Returns the rate of separate payload allocations alone, per second. */
export function measureAllocationRate(): number {
  const start = performance.now();
  for (let sequence = 0; sequence < ENTRIES; sequence++) payload(sequence, MEMORY.own);
  return ENTRIES / ((performance.now() - start) / 1000);
}

/** Returns entries per second. */
export function measureSpeed<Message>(
  createMachine: LogMachineFactory<Message>,
  { entriesEach, batch }: Load,
  allocate: Allocator,
): number {
  const cluster = new Cluster(createMachine);
  const start = performance.now();
  for (let sequence = 0; sequence < ENTRIES; sequence += entriesEach) cluster.propose(batch(sequence, allocate));
  const seconds = (performance.now() - start) / 1000;
  cluster.requireApplied(ENTRIES);
  return ENTRIES / seconds;
}

/**
 * Returns heap and array buffer bytes allocated per entry, across all three machines and the payload. Skips rounds in
 * which garbage collection hides the allocations.
 */
export function measureBytes<Message>(
  createMachine: LogMachineFactory<Message>,
  { entriesEach, batch }: Load,
  allocate: Allocator,
): number {
  const cluster = new Cluster(createMachine);
  let counted = 0;
  let bytes = 0;
  for (let sequence = 0; sequence < ENTRIES; sequence += entriesEach) {
    const baseline = allocated();
    const before = allocated();
    cluster.propose(batch(sequence, allocate));
    const delta = allocated() - before - (before - baseline);
    if (delta <= 0 || sequence < ENTRIES / 2) continue; // the first half is JIT warm-up
    counted += entriesEach;
    bytes += delta;
  }
  cluster.requireApplied(ENTRIES);
  return bytes / counted;
}

function allocated(): number {
  const { used_heap_size: heap, external_memory: outside } = getHeapStatistics();
  return heap + outside;
}

function payload(sequence: number, allocate: Allocator): Uint8Array {
  const data = allocate(PAYLOAD_BYTES);
  data[0] = sequence;
  data[1] = sequence >>> 8;
  data[2] = sequence >>> 16;
  data[3] = sequence >>> 24;
  return data;
}

function payloads(first: number, allocate: Allocator): Uint8Array[] {
  return Array.from({ length: 64 }, (_, i) => payload(first + i, allocate));
}

/** A batching pattern for proposals. */
export interface Load {
  readonly name: string;
  readonly entriesEach: number;
  readonly batch: Batch;
  /** The flags that select the same pattern in the etcd/raft program. */
  readonly flags: readonly string[];
}

/** The batching patterns to measure. */
export const LOADS: readonly Load[] = [
  {
    name: '(a) one proposal',
    entriesEach: 1,
    batch: (first, allocate) => [[payload(first, allocate)]],
    flags: ['-batch', '1'],
  },
  {
    name: '(b) 64 proposals',
    entriesEach: 64,
    batch: (first, allocate) => payloads(first, allocate).map((data) => [data]),
    flags: ['-batch', '64'],
  },
  {
    name: '(c) one proposal of 64 entries',
    entriesEach: 64,
    batch: (first, allocate) => [payloads(first, allocate)],
    flags: ['-batch', '64', '-group'],
  },
];
