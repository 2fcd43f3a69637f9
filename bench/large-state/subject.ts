/**
 * A single-member cluster with a large state. It either writes a snapshot under write load, or starts from a snapshot
 * that another process wrote.
 */
import { setTimeout } from 'node:timers/promises';
import { openStoreReplica, storeStatus, transact } from 'quorate/coordination/embedded';
import { defineState, map, openReplica } from 'quorate/state';
import { openFileJournal } from 'quorate/storage/file';
import { MemoryNetwork } from 'quorate/transport/memory';
import { answer } from '../child.ts';
import { StepProfiler } from './steps.ts';

/** The measurement to run: first `write`, then `start` in a new process. */
export interface LargeStateQuestion {
  readonly do: 'write' | 'start';
  /** A state with a `map`, or the store of `quorate/coordination`. */
  readonly of: 'map' | 'store';
  readonly directory: string;
  readonly keys: number;
  readonly valueBytes: number;
}

/** The time and memory that the operation used. */
export interface LargeStateAnswer {
  readonly ms: number;
  /** CPU time of all threads. */
  readonly processorMs: number;
  /** CPU time of the main thread. */
  readonly threadMs: number;
  readonly longestStepMs: number;
  readonly rssBytes: number;
}

/** The number of concurrent writers while the snapshot is written. */
const CLIENTS = 8;
/** Keys added per command: the maximum that a store transaction allows. */
const FILL_KEYS = 128;
/** The delay after filling the state, so that garbage collection can finish. */
const SETTLE_MS = 1000;

const keyOf = (number: number): string => `key-${String(number).padStart(12, '0')}`;

/** Returns a flat string (not a V8 rope), like a string decoded from a client's request. */
function valueOf(number: number, bytes: number): string {
  return new TextDecoder().decode(new TextEncoder().encode(String(number).padEnd(bytes, 'value ')));
}

const large = defineState(
  { values: map<string, string>() },
  {
    fill: ({ values }, from: number, to: number, bytes: number) => {
      for (let number = from; number < to; number++) values.set(keyOf(number), valueOf(number, bytes));
    },
    set: ({ values }, key: string, value: string) => values.set(key, value),
  },
  { size: ({ values }) => values.size },
);

/** The common interface of a replicated map and a store. */
interface Member {
  fill(from: number, to: number, valueBytes: number): Promise<unknown>;
  set(key: string, value: string): Promise<unknown>;
  size(): Promise<number>;
  ready(): Promise<void>;
  snapshot(): Promise<unknown>;
  close(): Promise<void>;
}

async function open({ of, directory }: LargeStateQuestion): Promise<Member> {
  const journal = await openFileJournal({ directory, cluster: 'bench', node: 'a' });
  const transport = new MemoryNetwork().transport('a');
  const options = { transport, journal, members: { a: null }, snapshotEveryEntries: 0, snapshotEveryBytes: 0 };
  const member = await (of === 'map' ? openMap(options) : openStore(options));
  return { ...member, close: () => member.close().then(() => journal.close()) };
}

type Options = Parameters<typeof openStoreReplica>[0];

async function openMap(options: Options): Promise<Member> {
  const replica = await openReplica({ ...options, state: large });
  const { fill, set, size } = replica.state;
  return {
    ...{ fill, set, size },
    ready: () => replica.ready(),
    snapshot: () => replica.node.snapshot(),
    close: () => replica.close(),
  };
}

async function openStore(options: Options): Promise<Member> {
  const store = await openStoreReplica(options);
  const putOf = (number: number, bytes: number): { put: string; value: string } => ({
    put: keyOf(number),
    value: valueOf(number, bytes),
  });
  return {
    fill: (from, to, bytes) => {
      return transact(store, { then: Array.from({ length: to - from }, (_, at) => putOf(from + at, bytes)) });
    },
    set: (key, value) => store.put(key, value),
    size: async () => (await storeStatus(store)).keys,
    ready: () => store.ready(),
    snapshot: () => store.node.snapshot(),
    close: () => store.close(),
  };
}

async function measure(work: () => Promise<void>): Promise<LargeStateAnswer> {
  const steps = new StepProfiler();
  const cpuBefore = process.cpuUsage();
  const start = performance.now();
  await work();
  const ms = performance.now() - start;
  const { threadMs } = steps;
  const { user, system } = process.cpuUsage(cpuBefore);
  const longestStepMs = await steps.longest();
  return { ms, processorMs: (user + system) / 1000, threadMs, longestStepMs, rssBytes: process.memoryUsage.rss() };
}

async function write(question: LargeStateQuestion): Promise<LargeStateAnswer> {
  const { keys, valueBytes } = question;
  const member = await open(question);
  await member.ready();
  let filled = 0;
  const filler = async (): Promise<void> => {
    for (let from = filled; from < keys; from = filled) {
      filled = Math.min(from + FILL_KEYS, keys);
      await member.fill(from, filled, valueBytes);
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, filler));
  gc!();
  await setTimeout(SETTLE_MS);
  let isWritten = false;
  const client = async (first: number): Promise<void> => {
    for (let number = first; !isWritten; number = (number + 7919) % keys) {
      await member.set(keyOf(number), valueOf(number + 1, valueBytes));
    }
  };
  const answer = await measure(async () => {
    const clients = Array.from({ length: CLIENTS }, (_, i) => client(i));
    await member.snapshot();
    isWritten = true;
    await Promise.all(clients);
  });
  await member.close();
  return answer;
}

async function start(question: LargeStateQuestion): Promise<LargeStateAnswer> {
  let member: Member | undefined;
  const answer = await measure(async () => void (member = await open(question)));
  await member!.ready();
  const size = await member!.size();
  if (size !== question.keys) throw new Error(`${size} of ${question.keys} keys were restored`);
  await member!.close();
  return answer;
}

answer((question: LargeStateQuestion) => (question.do === 'write' ? write(question) : start(question)));
