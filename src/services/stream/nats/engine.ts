import type { Cancel } from '../../../core/clock.ts';
import { evictOldest } from '../../../core/collections/evict.ts';
import { isQuorateError } from '../../../core/errors.ts';
import { withUnknownOutcome } from '../../../core/outcome.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { isJetStreamError } from '../../coordination/nats/errors.ts';
import type { Append, Appended, Bounds, GroupEngine, StreamDefinition, StreamEngine, StreamInfo } from '../engine.ts';
import { streamFull } from '../errors.ts';
import { storeGroups } from '../groups/store-groups.ts';
import { Catalog, type CatalogOptions } from './catalog.ts';
import { eraseKey, KeyStates, readKey } from './keys.ts';
import { boundsOf, offsetOf, readPage } from './pages.ts';
import { Partition } from './partition.ts';
import { appendPlain, sweepPlain } from './plain.ts';
import type { Signal } from './server.ts';
import { VersionedAppends } from './versioned.ts';

/** Options of {@link NatsStreamEngine}. The engine closes `server` and `store`. */
export interface NatsStreamEngineOptions extends Omit<CatalogOptions, 'partitionsOf'> {
  readonly prefix: string;
}

type EngineResult<Name extends 'read' | 'bounds' | 'readKey'> = ReturnType<StreamEngine[Name]>;

/** The maximum number of streams whose partitions are cached. */
const MAX_CACHED_STREAMS = 2000;

/**
 * Streams on JetStream. Each partition is a separate JetStream stream, so that sequence numbers count the partition's
 * records.
 */
export class NatsStreamEngine implements StreamEngine {
  readonly name = 'nats';
  readonly caps = {
    wakes: true,
    versions: true,
    transactions: false,
    deduplicates: true,
    administers: true,
    fillsOffsets: true,
    bytes: true,
    reusesOffsets: true,
  };
  readonly groups: GroupEngine;
  readonly #options: NatsStreamEngineOptions;
  readonly #catalog: Catalog;
  readonly #keys = new KeyStates();
  readonly #partitions = new Map<string, readonly Partition[]>();
  readonly #watchers = new Set<{ readonly id: string; readonly wake: (partition: number | null) => void }>();

  constructor(options: NatsStreamEngineOptions) {
    this.#options = options;
    this.#catalog = new Catalog({ ...options, partitionsOf: (stream) => this.#partitionsOf(stream) });
    this.groups = storeGroups(options.store);
  }

  /** How many offsets one message spans, which is the offset at which the second message begins. */
  strideOf(stream: StreamInfo): number {
    return offsetOf(stream, 2);
  }

  open(definition: StreamDefinition, options?: CallOptions): Promise<StreamInfo> {
    return this.#catalog.open(definition, options?.signal);
  }

  list(options?: CallOptions): Promise<readonly StreamInfo[]> {
    return this.#catalog.list(options?.signal);
  }

  find(name: string, options?: CallOptions): Promise<StreamInfo | undefined> {
    return this.#catalog.find(name, options?.signal);
  }

  async append(stream: StreamInfo, appends: readonly Append[], options?: CallOptions): Promise<readonly Appended[]> {
    options?.signal?.throwIfAborted();
    const partitionNumbers = [...new Set(appends.map(({ partition }) => partition))];
    const answers: Appended[] = [];
    const results = await Promise.allSettled(
      partitionNumbers.map(async (partitionNumber) => {
        const indexes = [...appends.keys()].filter((index) => appends[index]!.partition === partitionNumber);
        const partitionAppends = indexes.map((index) => appends[index]!);
        const partitionAnswers = await this.#append(
          this.#partitionsOf(stream)[partitionNumber]!,
          partitionAppends,
          options?.signal,
        );
        for (const [n, index] of indexes.entries()) answers[index] = partitionAnswers[n]!;
      }),
    );
    this.#publishHint(stream, partitionNumbers);
    const failure = results.find((result) => result.status === 'rejected');
    if (failure === undefined) return answers;
    const error: unknown = failure.reason;
    if (isQuorateError(error, 'stream-deleted') || error === options?.signal?.reason) throw error;
    const isFull = isQuorateError(error, 'store-full') || isJetStreamError(error, 'server-full');
    throw withUnknownOutcome(isFull ? streamFull(stream, 'raise the limits of the account or the server') : error);
  }

  #append(partition: Partition, appends: readonly Append[], signal: Signal): Promise<Appended[]> {
    if (!partition.stream.versioned) return appendPlain(partition, appends, signal);
    return new VersionedAppends(partition, this.#keys, signal).write(appends);
  }

  read(stream: StreamInfo, partition: number, from: number, options?: CallOptions): EngineResult<'read'> {
    return readPage(this.#partitionsOf(stream)[partition]!, from, options?.signal);
  }

  async bounds(stream: StreamInfo, options?: CallOptions): EngineResult<'bounds'> {
    const states = await Promise.all(this.#partitionsOf(stream).map((partition) => partition.state(options?.signal)));
    return states.map((state) => ({ ...boundsOf(stream, state), bytes: state.bytes }));
  }

  async boundsOf(stream: StreamInfo, partition: number, options?: CallOptions): Promise<Bounds> {
    return boundsOf(stream, await this.#partitionsOf(stream)[partition]!.state(options?.signal));
  }

  async offsetAt(
    stream: StreamInfo,
    partitionNumber: number,
    since: number,
    { signal }: CallOptions = {},
  ): Promise<number> {
    const partition = this.#partitionsOf(stream)[partitionNumber]!;
    return offsetOf(stream, await partition.search(signal, await partition.state(signal), ({ time }) => time >= since));
  }

  readKey(
    stream: StreamInfo,
    query: Parameters<StreamEngine['readKey']>[1],
    options?: CallOptions,
  ): EngineResult<'readKey'> {
    return readKey(this.#partitionsOf(stream)[query.partition]!, query, options?.signal);
  }

  async erase(stream: StreamInfo, partition: number, key: string, options?: CallOptions): Promise<void> {
    await eraseKey(this.#partitionsOf(stream)[partition]!, key, options?.signal);
    this.#publishHint(stream, [partition]);
  }

  async trim(stream: StreamInfo, partitionNumber: number, before: number, { signal }: CallOptions = {}): Promise<void> {
    const partition = this.#partitionsOf(stream)[partitionNumber]!;
    const state = await partition.state(signal);
    await partition.purge(signal, state, Math.min(before, state.last) + 1);
  }

  async sweep(stream: StreamInfo, options?: CallOptions): Promise<boolean> {
    const now = this.#options.server.clock.wall();
    let hasMore = false;
    for (const partition of this.#partitionsOf(stream))
      if (await sweepPlain(partition, now, options?.signal)) hasMore = true;
    return hasMore;
  }

  async delete(stream: StreamInfo, options?: CallOptions): Promise<void> {
    await this.#catalog.delete(stream, options?.signal);
    this.#publishHint(stream, []);
  }

  watch({ id }: StreamInfo, wake: (partition: number | null) => void): Cancel {
    const watcher = { id, wake };
    this.#watchers.add(watcher);
    this.#listen([watcher]);
    return () => void this.#watchers.delete(watcher);
  }

  /** Wakes all watchers after a reconnect. */
  wakeAll(): void {
    if (this.#watchers.size > 0) this.#listen([...this.#watchers]);
  }

  async close(): Promise<void> {
    this.#watchers.clear();
    await Promise.all([this.#options.store.close(), this.#options.server.close()]);
  }

  /**
   * Subscribes to hints (notifications that a partition has new records), and wakes `watchers` once the subscription is
   * active.
   */
  #listen(watchers: readonly { readonly id: string; readonly wake: (partition: null) => void }[]): void {
    const { server } = this.#options;
    const listening = server.run(undefined, 'failed', ({ connection }) => {
      server.open.link.subscribeToHints((hint) => this.#onHint(hint));
      return connection.flush();
    });
    const wake = (): void => {
      for (const watcher of this.#watchers) if (watchers.includes(watcher)) watcher.wake(null);
    };
    listening.then(wake, wake);
  }

  /**
   * Publishes a hint that partitions have changed. A subscription to the records themselves would fire before they are
   * stored.
   * @param partitions - empty for all partitions
   */
  #publishHint({ id }: StreamInfo, partitions: readonly number[]): void {
    const { link, connection } = this.#options.server.open;
    if (!connection.isClosed()) link.publishHint([id, ...partitions].join(' '));
  }

  #onHint(hint: string): void {
    const [id, ...partitions] = hint.split(' ');
    for (const watcher of this.#watchers) {
      if (watcher.id !== id) continue;
      if (partitions.length === 0) watcher.wake(null);
      for (const partition of partitions) watcher.wake(Number(partition));
    }
  }

  #partitionsOf(stream: StreamInfo): readonly Partition[] {
    const { server, prefix } = this.#options;
    const key = `${stream.name} ${stream.id} ${stream.partitions} ${stream.versioned}`;
    const all =
      this.#partitions.get(key) ??
      Array.from(
        { length: stream.partitions },
        (_, partitionNumber) => new Partition(server, prefix, stream, partitionNumber),
      );
    this.#partitions.set(key, all);
    evictOldest(this.#partitions, MAX_CACHED_STREAMS);
    return all;
  }
}
