/**
 * Implements consumer groups on a coordination store. Partitions are assigned to members as shards. Each group has one
 * control record for pauses and seeks, and one position record per partition.
 */
import { ClosedError, QuorateError } from '../../../core/errors.ts';
import { asInterruption } from '../../../core/interruption.ts';
import { asOneCall } from '../../../core/outcome.ts';
import { linkAbort, onAbort, retryForever, withTimeout } from '../../../core/waiting/index.ts';
import { nullOnError } from '../../../engines/client/errors.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import type { Entry } from '../../coordination/entry.ts';
import { notHeldError } from '../../coordination/errors.ts';
import type { CoordinationStore } from '../../coordination/store.ts';
import { backgroundRetryOptions, retryCall } from '../../coordination/waits.ts';
import { ATTEMPT_MS } from '../../engine-client/link.ts';
import { prefixOf, ShardView } from '../../shards/layout.ts';
import type { OwnedShard } from '../../shards/ownership.ts';
import { joinShards, randomLabel } from '../../shards/shards.ts';
import {
  MAX_STREAMS,
  type Assignment,
  type GroupEngine,
  type GroupMember,
  type GroupRequest,
  type StoredGroup,
  type StreamInfo,
} from '../engine.ts';
import { groupInUse, isLossOfRecords } from '../errors.ts';

/**
 * A group's control record, with the pause and seeks that operators requested. Members watch it, and write it only when
 * they join.
 */
interface GroupControl {
  readonly isPaused: boolean;
  /** The latest seek of each partition. */
  readonly seeks: Readonly<Record<number, Assignment['seek']>>;
  /**
   * The start offsets for partitions without a position, so that a partition that is claimed late misses no records.
   */
  readonly starts?: Readonly<Record<number, number>> | undefined;
  /** The latest replay request, and the latest skip request of each partition. */
  readonly requests?: Readonly<Record<string, GroupRequest>>;
}

/**
 * The values of a commit. `isCopy` says that the offset mirrors a position in the consumer's database, `passed`
 * describes later records that finished out of order, and `note` is metadata for the next owner.
 */
type PartitionCommit = Pick<Assignment, 'offset' | 'isCopy' | 'passed' | 'note'>;

/** The position record that a partition's owner writes. */
interface PositionRecord extends PartitionCommit {
  readonly token: string;
  /** The id of the last seek that `offset` reflects. */
  readonly seek: string | null;
}

const DEFAULT_CONTROL: GroupControl = { isPaused: false, seeks: {} };

/** The store keys of a group. */
function keysOf(stream: StreamInfo, group: string): Readonly<Record<'control' | 'positions' | 'shards', string>> {
  const shards = `stream.${stream.id}.${group}`;
  return {
    control: `stream/${stream.id}/groups/${group}`,
    positions: `stream/${stream.id}/positions/${group}/`,
    shards,
  };
}

function parse<Value>(entry: Entry | null | undefined): Value | undefined {
  if (entry === null || entry === undefined) return undefined;
  try {
    return JSON.parse(entry.text) as Value;
  } catch (cause) {
    throw new QuorateError('state-damaged', `the key ${entry.key} of the store is not JSON; delete it`, { cause });
  }
}

/** Up to this many positions are read one by one. On NATS a listing costs a request for each partition. */
const MAX_SINGLE_READS = 4;

/** The stored positions of a group: at least those of the partitions in `only`, or all. */
async function readPositions(
  store: CoordinationStore,
  prefix: string,
  only: readonly number[] | undefined,
  options: CallOptions,
): Promise<readonly Entry[]> {
  if (only === undefined || only.length > MAX_SINGLE_READS) return (await store.list(prefix, options)).entries;
  const found = await Promise.all(only.map((partition) => store.get(prefix + partition, options)));
  return found.filter((entry) => entry !== null);
}

/**
 * Returns the effective offset. A seek overrides the position until an owner has seen it, so an in-flight commit cannot
 * undo the seek.
 */
function offsetOf(progress: PositionRecord | undefined, seek: Assignment['seek'] = null): number | null {
  return seek !== null && seek.id !== progress?.seek ? seek.offset : (progress?.offset ?? null);
}

/**
 * Implements consumer groups on a `CoordinationStore`, for engines without their own groups. Partitions are assigned to
 * members as shards, and each position is written with the fencing token of the partition's owner. Keep the store on
 * the same server as the records, so that a failover or a restore rolls both back together. You close the store
 * yourself.
 */
export function storeGroups(store: CoordinationStore): GroupEngine {
  /**
   * The first group joined through this engine is assigned with as few partition moves as possible. Later groups set
   * `spreads`, so that they do not all stay on the same process.
   */
  let firstGroup: string | undefined;
  return {
    async join(stream, group, member, options) {
      const keys = keysOf(stream, group);
      const spreads = (firstGroup ??= keys.shards) !== keys.shards;
      const starts = member.starts && Object.fromEntries(member.starts);
      await updateControl(
        store,
        keys.control,
        (control) => ({ ...control, starts: control.starts ?? starts }),
        options,
      );
      return GroupMembership.open(store, { ...keys, count: stream.partitions, spreads }, member, options);
    },
    async list(stream, options) {
      const prefix = keysOf(stream, '').control;
      const { entries } = await store.list(prefix, { ...options, limit: MAX_STREAMS });
      return entries.map(({ key }) => key.slice(prefix.length));
    },
    get: (stream, group, options) => readGroup(store, stream, group, options),
    setPaused: (stream, group, isPaused, options) =>
      updateControl(store, keysOf(stream, group).control, (control) => ({ ...control, isPaused }), options),
    seek(stream, group, offsets, { id = randomLabel(store), ...options } = {}) {
      const seeks = Object.fromEntries(Array.from(offsets, ([partition, offset]) => [partition, { id, offset }]));
      const update = (control: GroupControl): GroupControl => ({ ...control, seeks: { ...control.seeks, ...seeks } });
      return updateControl(store, keysOf(stream, group).control, update, options);
    },
    request(stream, group, request, options) {
      const added = { [request.type === 'skip' ? request.partition : request.type]: request };
      const update = (control: GroupControl): GroupControl => ({
        ...control,
        requests: { ...control.requests, ...added },
      });
      return updateControl(store, keysOf(stream, group).control, update, options);
    },
    async remove(stream, group, options = {}) {
      const keys = keysOf(stream, group);
      const { members, owners } = await ShardView.read(store, keys.shards, options);
      if (members.size + owners.size > 0) throw groupInUse(stream, group);
      const positions = (await store.list(keys.positions, options)).entries.map(({ key }) => key);
      await asOneCall(options.signal, async (write) => {
        for (const key of [...positions, `${prefixOf(keys.shards)}layout`, keys.control])
          await write(store.delete(key, options));
      });
    },
  };
}

async function readGroup(
  store: CoordinationStore,
  stream: StreamInfo,
  group: string,
  { only, ...options }: Parameters<GroupEngine['get']>[2] = {},
): Promise<StoredGroup> {
  const keys = keysOf(stream, group);
  const [entries, entry, view] = await Promise.all([
    readPositions(store, keys.positions, only, options),
    store.get(keys.control, options),
    only === undefined ? ShardView.read(store, keys.shards, options) : new ShardView(keys.shards),
  ]);
  const byKey = new Map(entries.map((position) => [position.key, position]));
  const stored = Array.from({ length: stream.partitions }, (_, partitionIndex) =>
    parse<PositionRecord>(byKey.get(keys.positions + partitionIndex)),
  );
  const control = parse<GroupControl>(entry);
  // A position may reflect a seek that was made after the control record was read. If so, read the control record
  // again.
  const mayBeStale = stored.some(
    (progress, partitionIndex) => progress?.seek && progress.seek !== control?.seeks[partitionIndex]?.id,
  );
  const { isPaused, seeks, starts } =
    (mayBeStale ? parse<GroupControl>(await store.get(keys.control, options)) : control) ?? DEFAULT_CONTROL;
  // The `isCopy` flag of each partition's last commit; `undefined` if the effective offset is not from a commit.
  const copies = stored.map((progress, partitionIndex) =>
    progress?.offset === offsetOf(progress, seeks[partitionIndex]) && progress.offset !== null
      ? progress.isCopy
      : undefined,
  );
  const partitions = stored.map((progress, partition) => ({
    offset: offsetOf(progress, seeks[partition]) ?? starts?.[partition] ?? null,
    owner: view.owners.get(partition)?.id ?? null,
  }));
  const notes = stored.map((progress, partition) => (copies[partition] === undefined ? undefined : progress?.note));
  return { isPaused, members: Array.from(view.members.values(), ({ id }) => id), partitions, copies, notes };
}

/** Changes a group's control record by compare-and-swap. */
async function updateControl(
  store: CoordinationStore,
  key: string,
  update: (control: GroupControl) => GroupControl,
  options?: CallOptions,
): Promise<void> {
  for (let isDone = false; !isDone;) {
    const entry = await store.get(key, options);
    const text = JSON.stringify(update(parse<GroupControl>(entry) ?? DEFAULT_CONTROL));
    const conditions = { ...options, ifRevision: entry?.revision ?? 0n };
    isDone = text === entry?.text || (await nullOnError('conflict', store.put(key, text, conditions))) !== null;
  }
}

/**
 * Sends a store request for a partition's owner, with retries. Each attempt has a timeout: the owner's session stays
 * alive while a request hangs, so no other member would take over the stalled partition.
 */
function callStore<Result>(
  store: CoordinationStore,
  signal: AbortSignal,
  request: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const limit = { clock: store.clock, signal, what: store.engine, timeoutMs: ATTEMPT_MS, letsProcessExit: true };
  return retryCall(store, signal, () => withTimeout(limit, request));
}

type GroupLayout = ReturnType<typeof keysOf> & { readonly count: number; readonly spreads: boolean };

/** The membership of this process in one group. */
class GroupMembership {
  readonly #store: CoordinationStore;
  readonly #layout: GroupLayout;
  readonly #member: GroupMember;
  /** Called with each new version of the control record. */
  readonly #listeners = new Set<(control: GroupControl) => void>();

  constructor(store: CoordinationStore, layout: GroupLayout, member: GroupMember) {
    this.#store = store;
    this.#layout = layout;
    this.#member = member;
  }

  static async open(
    store: CoordinationStore,
    layout: GroupLayout,
    member: GroupMember,
    options: CallOptions | undefined,
  ): Promise<{ close(): Promise<void> }> {
    const membership = new GroupMembership(store, layout, member);
    const { id, ttlMs, drainMs, report } = member;
    const run = (shard: OwnedShard): Promise<void> =>
      membership.#runShard(shard, () => shards.recordFailure(shard.shard));
    // A failover may roll tokens back. That is harmless, because the positions that store them are rolled back too.
    const rules = { id, ttlMs, drainMs, run, onError: report, unsafe: true, ...options };
    const shards = await joinShards(
      store,
      { name: layout.shards, count: layout.count, ...rules },
      { spreads: layout.spreads },
    );
    const closing = new AbortController();
    const { signal } = closing;
    // This rejects only when the membership or the store is closed.
    const watching = retryForever(backgroundRetryOptions(store, signal), () => membership.#watch(signal), report).catch(
      () => null,
    );
    return {
      async close() {
        await shards.close();
        closing.abort();
        await watching;
      },
    };
  }

  async #watch(signal: AbortSignal): Promise<void> {
    const key = this.#layout.control;
    for await (const event of this.#store.watch(key, { signal, onError: this.#member.report })) {
      const entries = event.type === 'resync' ? event.entries : event.type === 'put' ? [event.entry] : [];
      const control = parse<GroupControl>(entries.find((entry) => entry.key === key));
      if (control !== undefined) for (const listener of this.#listeners) listener(control);
      if (control?.requests !== undefined) this.#member.onRequests?.(Object.values(control.requests));
    }
  }

  /** Works on a partition, and restarts after each pause, seek and failure. */
  async #runShard(shard: OwnedShard, onFailure: () => void): Promise<void> {
    const options = backgroundRetryOptions(this.#store, shard.releasing);
    const report = (error: unknown): void => {
      this.#member.report(error);
      if (!isLossOfRecords(error)) onFailure();
    };
    for (;;) await retryForever(options, () => this.#work(shard), report);
  }

  async #work(shard: OwnedShard): Promise<void> {
    shard.releasing.throwIfAborted();
    const store = this.#store;
    const partition = shard.shard;
    const releasing = new AbortController();
    const release = (): void =>
      releasing.abort(asInterruption(new ClosedError(`partition ${partition} of this consumer`)));
    const summarize = ({ isPaused, seeks }: GroupControl): string => `${isPaused} ${seeks[partition]?.id}`;
    let [observed, applied]: (string | undefined)[] = [];
    const listener = (control: GroupControl): void => {
      observed = summarize(control);
      if (applied !== undefined && observed !== applied) release();
    };
    const unlink = linkAbort(releasing, [shard.releasing]);
    this.#listeners.add(listener);
    try {
      // Read the control record directly, since the watch may lag behind what an earlier owner has seen.
      const read = (signal: AbortSignal): Promise<Entry | null> => store.get(this.#layout.control, { signal });
      const control = parse<GroupControl>(await callStore(store, shard.releasing, read)) ?? DEFAULT_CONTROL;
      applied = summarize(control);
      if (observed !== undefined && observed !== applied) return;
      if (control.isPaused) return await untilAborted(releasing.signal);
      const position = new StoredPosition(store, this.#layout.positions + partition, shard, control.seeks[partition]);
      const { token, signal } = shard;
      await this.#member.run({
        ...{ partition, token, signal, releasing: releasing.signal, seek: position.seek },
        requireValid: () => shard.requireValid(),
        ...(await position.claim(control.starts?.[partition])),
        commit: async (offset, isCopy = false, finishedAhead, metadata) =>
          void (await position.write(() => ({ offset, isCopy, passed: finishedAhead, note: metadata }))),
      });
    } finally {
      this.#listeners.delete(listener);
      unlink();
    }
  }
}

function untilAborted(signal: AbortSignal): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  if (signal.aborted) resolve();
  else onAbort(signal, resolve);
  return promise;
}

/**
 * Reads and writes a partition's position record for its owner. Each write is a compare-and-swap, so former owners are
 * fenced off even on stores that do not support the `guard` option.
 */
class StoredPosition {
  readonly seek: Assignment['seek'];
  readonly #store: CoordinationStore;
  readonly #key: string;
  readonly #shard: OwnedShard;
  #cached: { readonly progress: PositionRecord | undefined; readonly revision: bigint } | undefined;

  constructor(store: CoordinationStore, key: string, shard: OwnedShard, seek: Assignment['seek'] = null) {
    this.#store = store;
    this.#key = key;
    this.#shard = shard;
    this.seek = seek;
  }

  /** Writes this owner's token to fence off earlier owners, and returns their last commit. */
  claim(start: number | undefined): Promise<PartitionCommit> {
    return this.write((progress) => {
      const offset = offsetOf(progress, this.seek);
      const finishedAhead = (this.seek?.id ?? null) === progress?.seek ? progress.passed : undefined;
      if (offset !== null || start === undefined)
        return { offset, isCopy: progress?.isCopy ?? false, passed: finishedAhead, note: progress?.note };
      // Flag the start offset as a mere copy, so that an offset in the consumer's own database overrides it. It does
      // not stand for records that were handled.
      return { offset: start, isCopy: true };
    });
  }

  /**
   * Updates the stored position by compare-and-swap, retrying on conflict.
   *
   * @throws QuorateError with code `not-held`
   */
  async write(update: (progress: PositionRecord | undefined) => PartitionCommit): Promise<PartitionCommit> {
    const [store, shard] = [this.#store, this.#shard];
    for (;;) {
      const { progress, revision } = this.#cached ?? (await this.#read());
      if (BigInt(progress?.token ?? 0) > shard.token) throw notHeldError(shard);
      const committed = update(progress);
      const next = { token: String(shard.token), ...committed, seek: this.seek?.id ?? null };
      const conditions = { ifRevision: revision, ...(store.caps.guards && { guard: shard }) };
      const put = (signal: AbortSignal): Promise<bigint> => (
        shard.requireValid(),
        store.put(this.#key, JSON.stringify(next), { ...conditions, signal })
      );
      this.#cached = undefined;
      const written = await nullOnError('conflict', callStore(store, shard.signal, put));
      // The record was changed by the previous owner, or by our own attempt whose response was lost. Read it again.
      if (written === null) continue;
      this.#cached = { progress: next, revision: written };
      return committed;
    }
  }

  async #read(): Promise<{ readonly progress: PositionRecord | undefined; readonly revision: bigint }> {
    const entry = await callStore(this.#store, this.#shard.signal, (signal) => this.#store.get(this.#key, { signal }));
    return { progress: parse<PositionRecord>(entry), revision: entry?.revision ?? 0n };
  }
}
