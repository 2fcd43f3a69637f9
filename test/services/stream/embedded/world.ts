import type { EventEmitter } from 'node:events';
import type { NewRecord, StoredRecord, StreamEngine, StreamInfo } from '../../../../src/entries/stream.ts';
import * as Embedded from '../../../../src/entries/stream/embedded.ts';
import { MemberCluster } from '../../../support/member-cluster.ts';
import { drive } from '../../jobs/drive.ts';

type Call = keyof Embedded.SegmentFiles;

/** A simulated disk that can lose unsynced writes in a crash. */
class Volume {
  /** A hook that runs before each file operation, and may throw or block. */
  before: (call: Call, name: string) => unknown = () => {};
  /** Simulates the latency of each file operation. */
  delay: () => unknown = () => {};
  files = Embedded.memorySegmentFiles();
  readonly #durable = new Map<string, Uint8Array>();
  #incarnation = 0;

  /** Opens the files for one incarnation of a member. */
  open(): Embedded.SegmentFiles {
    const incarnation = this.#incarnation;
    const perform = async <Result>(call: Call, name: string, work: () => Promise<Result>): Promise<Result> => {
      await this.delay();
      if (incarnation === this.#incarnation) await this.before(call, name);
      if (incarnation !== this.#incarnation) throw new Error('the machine has crashed');
      return work();
    };
    return {
      list: () => perform('list', '', () => this.files.list()),
      read: (name, ...more) => perform('read', name, () => this.files.read(name, ...more)),
      write: (name, ...more) => perform('write', name, () => this.files.write(name, ...more)),
      truncate: (name, size) => perform('truncate', name, () => this.files.truncate(name, size)),
      remove: (name) => perform('remove', name, () => this.files.remove(name)),
      sync: (names) => perform('sync', names.join(), () => this.#sync(names)),
    };
  }

  async #sync(names: readonly string[]): Promise<void> {
    const [sizes, contents] = [this.files.list(), names.map((name) => this.files.read(name, 0, Infinity))];
    for (const [at, name] of names.entries()) this.#durable.set(name, await contents[at]!);
    for (const name of this.#durable.keys()) if (!(await sizes).has(name)) this.#durable.delete(name);
  }

  /** Makes all further file operations of the current incarnation fail. */
  halt(): void {
    this.#incarnation++;
    this.before = () => {};
  }

  /**
   * Simulates a power failure. Each file keeps its synced content, its written content, or a mix of both and zeros at
   * the new size.
   */
  async losePower(random: () => number): Promise<void> {
    const written = await this.contents();
    this.files = Embedded.memorySegmentFiles();
    for (const name of new Set([...written.keys(), ...this.#durable.keys()])) {
      const [old, fresh, fate] = [this.#durable.get(name), written.get(name), random()];
      const mixed = () => fresh?.map((byte, at) => ((at >> 6) % 2 === 0 ? (old?.[at] ?? 0) : byte));
      const bytes = fate < 0.3 ? old : fate < 0.8 ? mixed() : fresh;
      if (bytes !== undefined) await this.files.write(name, 0, bytes);
    }
    this.#durable.clear();
    await this.#sync([...(await this.files.list()).keys()]);
  }

  async contents(): Promise<Map<string, Uint8Array>> {
    const names = [...(await this.files.list()).keys()];
    return new Map(
      await Promise.all(names.map(async (name) => [name, await this.files.read(name, 0, Infinity)] as const)),
    );
  }

  async segments(): Promise<string[]> {
    return [...(await this.files.list()).keys()].filter((name) => /^\d/.test(name)).sort();
  }

  async has(text: string): Promise<boolean> {
    return [...(await this.contents()).values()].some((bytes) => Buffer.from(bytes).includes(text));
  }
}

/** An in-memory cluster of stream members, on a virtual clock. */
export class World extends MemberCluster {
  readonly running = new Map<string, Embedded.MemberStreams>();
  readonly volumes = new Map<string, Volume>();
  readonly #options: Partial<Embedded.StreamsReplicaOptions>;
  readonly #clients: Embedded.ClientStreams[] = [];

  constructor(ids: readonly string[], options: Partial<Embedded.StreamsReplicaOptions> = {}) {
    super(ids, 1.8e12);
    this.#options = options;
  }

  static async open(...settings: ConstructorParameters<typeof World>): Promise<World> {
    const world = new World(...settings);
    for (const id of world.ids) await world.start(id);
    await world.run(world.running.get(world.ids[0]!)!.member.ready());
    return world;
  }

  run<Value>(work: Promise<Value>): Promise<Value> {
    return drive(this.clock, work, 20);
  }

  volume(id: string): Volume {
    return this.volumes.get(id) ?? this.volumes.set(id, new Volume()).get(id)!;
  }

  async start(id: string, more: Partial<Embedded.StreamsReplicaOptions> = {}): Promise<Embedded.MemberStreams> {
    const parts = { ...this.memberParts(id), files: this.volume(id).open(), onError: this.onError };
    const opening = Embedded.openStreamsReplica({ ...parts, ...this.#options, ...more });
    const streams = await this.run(opening).catch((error: unknown) =>
      parts.transport.close().then(() => Promise.reject(error)),
    );
    (streams.member.node as unknown as EventEmitter).on('failed', this.onError);
    this.running.set(id, streams);
    return streams;
  }

  /** Kills a member. With `random`, its disk also loses power; otherwise all writes survive. */
  async crash(id: string, random?: () => number): Promise<void> {
    const streams = this.running.get(id)!;
    this.running.delete(id);
    this.volume(id).halt();
    await streams.member.node.close();
    await streams.member.transport.close();
    streams.close().catch(() => {});
    if (random !== undefined) await this.volume(id).losePower(random);
  }

  client(more: Partial<Embedded.StreamsClientOptions> = {}): Embedded.ClientStreams {
    this.#clients.push(Embedded.openStreamsClient({ ...this.clientParts(), onError: this.onError, ...more }));
    return this.#clients.at(-1)!;
  }

  /** Transfers leadership to a member, so that reads come from its files. */
  async lead(id: string, engine: StreamEngine = this.running.get(id)!.engine): Promise<StreamEngine> {
    const { member } = this.running.get(id)!;
    for (let tries = 0; member.status().leader !== id; tries++) {
      if (tries === 50) throw new Error(`${id} does not come to lead`);
      await this.run(member.transferLeadership(id)).catch(() => this.clock.run(500));
    }
    return engine;
  }

  snapshot(id: string): Promise<number> {
    return this.run(this.running.get(id)!.member.node.snapshot());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.run(Promise.all([...this.#clients, ...this.running.values()].map((streams) => streams.close())));
  }
}

export function definition(name: string, more: Partial<StreamInfo> = {}) {
  return { name, id: name, partitions: 1, hash: 'murmur3', versioned: false, ...more };
}

export function record(id: string, key: string | null = null, data = JSON.stringify(`data of ${id}`)): NewRecord {
  return { id, key, data, headers: {} };
}

export function append(engine: StreamEngine, stream: StreamInfo, records: readonly NewRecord[], partition = 0) {
  return engine.append(stream, [{ partition, records, expected: null }]).then(([answer]) => answer!);
}

export async function readAll(engine: StreamEngine, stream: StreamInfo, partition = 0): Promise<StoredRecord[]> {
  const records: StoredRecord[] = [];
  for (let { start: next, end } = (await engine.bounds(stream))[partition]!; next < end;) {
    const page = await engine.read(stream, partition, next);
    records.push(...page.records);
    ({ next, end } = page);
  }
  return records;
}
