import { sleep } from '../../../src/core/waiting/index.ts';
import { Mutex, Tasks, type CoordinationStore } from '../../../src/entries/coordination.ts';
import { openStoreReplicaOn } from '../../../src/entries/coordination/embedded.ts';
import { connectStore } from '../../../src/entries/coordination/node.ts';
import { isQuorateError, systemClock, type Journal, type Transport } from '../../../src/entries/core.ts';
import { counter, set } from '../../../src/entries/merge.ts';
import { openMergeReplica } from '../../../src/entries/merge/replica.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { defineState, map, openReplicaOn, type NodeParts, type ReplicaNode } from '../../../src/entries/state.ts';
import { connect } from '../../../src/entries/state/node.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { now, type Contents, type OperationLog } from './history.ts';
import { CALL_TIMEOUT_MS, QUIET, TTL_MS, TUNING, withoutAddresses } from './settings.ts';
import { openShop } from './shop.ts';

export const ENGINES = ['raft', 'paxos', 'zab'] as const;

/** The resources available to a workload in one process. */
export interface WorkloadContext {
  readonly engine: (typeof ENGINES)[number];
  readonly cluster: string;
  /** The members, with the addresses of this process's relays to them. */
  readonly members: Readonly<Record<string, string>>;
  /** A member's transport and journal; `null` in a client. */
  readonly parts: { readonly transport: Transport; readonly journal: Journal } | null;
  /** The directory of a member's journal. */
  readonly directory: string | undefined;
  /** A folder that all processes share. */
  readonly folder: string;
  /** Records this process's operations. */
  readonly diary: OperationLog;
  readonly random: () => number;
  /** Returns a string that is unique across all processes. */
  readonly unique: () => string;
}

/** A workload in one process. */
export interface Workload {
  /** The steps run concurrently, each in its own loop. */
  readonly steps: readonly (() => Promise<unknown>)[];
  /** Adds a marker key. Any process that sees the key also sees every write acknowledged to this process before it. */
  add(key: string): Promise<unknown>;
  /** This process's view of the data. */
  contents(): Contents | Promise<Contents>;
  /** The node's status, if this process is a member of a replicated log. */
  readonly status?: () => ReturnType<ReplicaNode['status']>;
}

function nodeOf(context: WorkloadContext): (parts: NodeParts) => Promise<ReplicaNode> {
  const options = { ...TUNING, members: withoutAddresses(context) };
  const Node = { raft: RaftNode, paxos: MultiPaxosNode, zab: ZabNode }[context.engine];
  return (parts) => Node.open({ ...parts, ...options });
}

/** Reads or writes one of two registers. The keys change every second, to keep each history short. */
function registerStep(
  { diary, random, unique }: WorkloadContext,
  op: 'put' | 'append',
  write: (key: string, value: string) => Promise<unknown>,
  read: (key: string) => Promise<string | undefined>,
): () => Promise<unknown> {
  return () => {
    const [key, value] = [`register-${Math.floor(now() / 1000)}-${Math.floor(random() * 2)}`, `${unique()};`];
    if (random() < 0.5) return diary.record({ op: 'get', key }, () => read(key));
    return diary.record({ op, key, value }, () => write(key, value));
  };
}

const stringsState = defineState(
  { values: map<string, string>() },
  { append: ({ values }, key: string, value: string) => void values.set(key, (values.get(key) ?? '') + value) },
  { get: ({ values }, key: string) => values.get(key), all: ({ values }) => Object.fromEntries(values.entries()) },
);

/** A workload that appends to strings, which reveals any lost, duplicated or reordered command. */
async function openState(context: WorkloadContext): Promise<Workload> {
  const { parts, members, cluster } = context;
  const options = { ...QUIET, state: stringsState, callTimeoutMs: CALL_TIMEOUT_MS };
  const member = parts && (await openReplicaOn({ ...options, ...parts }, nodeOf(context)));
  const { state } = member ?? (await connect({ ...options, members, cluster }));
  const step = registerStep(context, 'append', state.append, state.get);
  return {
    steps: [step, step],
    add: (key) => state.append(key, 'added'),
    contents: () => (member?.local ?? state).all(),
    ...(member && { status: () => member.status() }),
  };
}

/**
 * A workload with registers, a lock and tasks. Each task adds its key, and a process's view of the data comes from its
 * watch.
 */
async function openStore(context: WorkloadContext): Promise<Workload> {
  const { parts, members, cluster, diary, random, unique } = context;
  const options = { ...QUIET, callTimeoutMs: CALL_TIMEOUT_MS };
  const member = parts && (await openStoreReplicaOn({ ...options, ...parts }, nodeOf(context)));
  const store = member ?? (await connectStore({ ...options, members, cluster }));
  const put = (key: string, value: string): Promise<unknown> => store.put(`data/${key}`, value);
  const tasks = new Tasks(store, 'soak', { ttlMs: TTL_MS, maxAttempts: 1000, retryMs: 10, keepMs: 60_000 });
  const watched = new Map<string, string>();
  // Both loops run forever. An unhandled rejection from either crashes the process, on purpose.
  void tasks.work(({ id }) => put(id, 'added').then(() => {}), { concurrency: 4 });
  void follow(store, watched);
  const addTask = async (): Promise<void> => {
    const key = `task-${unique()}`;
    await diary.record({ op: 'add', key }, () => tasks.add(key, null));
    await sleep(systemClock, random() * 500);
  };
  return {
    steps: [
      registerStep(context, 'put', put, async (key) => (await store.get(`data/${key}`))?.text),
      addTask,
      () => holdLock(store, context),
    ],
    add: (key) => put(key, 'added'),
    contents: () => Object.fromEntries(Array.from(watched, ([key, text]) => [key.slice('data/'.length), text])),
    ...(member && { status: () => member.status() }),
  };
}

async function follow(store: CoordinationStore, watched: Map<string, string>): Promise<void> {
  let last = 0n;
  for await (const event of store.watch('data/')) {
    if (event.type === 'delete') throw new Error(`a watch says that ${event.key} was deleted`);
    const { revision } = event.type === 'put' ? event.entry : event;
    if (revision < last + (event.type === 'put' ? 1n : 0n)) throw new Error(`a watch has ${revision} after ${last}`);
    last = revision;
    if (event.type === 'resync') watched.clear();
    for (const { key, text } of event.type === 'put' ? [event.entry] : event.entries) watched.set(key, text);
  }
}

async function holdLock(store: CoordinationStore, { diary, random }: WorkloadContext): Promise<void> {
  const grant = await new Mutex(store, 'soak', { ttlMs: TTL_MS })
    .lock({ timeoutMs: 2 * TTL_MS })
    .catch((error: unknown) => {
      if (!isQuorateError(error, 'timeout') && !isQuorateError(error, 'unavailable')) throw error;
    });
  if (grant === undefined) return;
  const from = now();
  await sleep(systemClock, random() * 200);
  const until = now() + Math.min(grant.validUntil - store.clock.now(), 0);
  diary.recordHold({ token: Number(grant.token), from, until });
  await grant.release();
}

/**
 * A CRDT workload: adds set elements, removes elements added by any replica, and increments a counter. A change is
 * acknowledged once it is in the journal.
 */
async function openMerge(context: WorkloadContext): Promise<Workload> {
  const { parts, diary, random, unique } = context;
  const shape = { elements: set<string>(), visits: counter() };
  const replica = await openMergeReplica({ ...QUIET, ...parts!, members: withoutAddresses(context), shape });
  const { elements, visits } = replica.data;
  const saved = (change: () => unknown): Promise<void> => (change(), replica.flush());
  const add = (key: string): Promise<void> => saved(() => elements.add(key));
  const change = (): Promise<unknown> => {
    const known = [...elements].filter((element) => element.startsWith('element-'));
    const [old, key] = [known[Math.floor(random() * 200)], `element-${unique()}`];
    if (old === undefined) return diary.record({ op: 'add', key }, () => add(key));
    return diary.record({ op: 'remove', key: old }, () => saved(() => elements.delete(old)));
  };
  return {
    steps: [change, () => diary.record({ op: 'count', key: 'visits' }, () => saved(() => visits.add(1)))],
    add,
    contents: () => ({
      ...Object.fromEntries(Array.from(elements, (key) => [key, 'added'])),
      visits: `${visits.value}`,
    }),
  };
}

export const WORKLOADS = { state: openState, store: openStore, merge: openMerge, shop: openShop };
