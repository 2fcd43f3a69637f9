import { onTestFinished } from 'vitest';
import { messagePackCodec } from '../../src/entries/codec.ts';
import type { JournalRecord, NodeId, Transport } from '../../src/entries/core.ts';
import type { CommittedCommand, LogNodeOptions, ReplicatedLog, StateMachine } from '../../src/entries/host.ts';
import { MemoryJournal, MemoryStore } from '../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../src/entries/testing.ts';
import { MemoryNetwork } from '../../src/entries/transport/memory.ts';
import { CountingClock } from '../host/driver/counting-clock.ts';

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Encodes a command that appends a line to a `Notebook`. */
export function line(text: string): Uint8Array {
  return encoder.encode(text);
}

/** A state machine that stores each command as a line, and returns the line with its number. */
export class Notebook implements StateMachine<string> {
  lines: string[] = [];
  /** The lines passed to each `apply` call. */
  readonly batches: string[][] = [];
  restored = 0;
  /** Awaited before each batch is applied. */
  beforeApply: (() => Promise<void>) | null = null;

  apply(commands: readonly CommittedCommand[]): string[] | Promise<string[]> {
    if (this.beforeApply !== null) return this.beforeApply().then(() => this.#apply(commands));
    return this.#apply(commands);
  }

  #apply(commands: readonly CommittedCommand[]): string[] {
    const batch = commands.map(({ data }) => decoder.decode(data));
    this.batches.push(batch);
    return batch.map((text) => `${this.lines.push(text)}: ${text}`);
  }

  snapshot(): Iterable<Uint8Array> | AsyncIterable<Uint8Array> {
    return [encoder.encode(JSON.stringify(this.lines))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    let text = '';
    for await (const chunk of chunks) text += decoder.decode(chunk);
    this.lines = JSON.parse(text) as string[];
    this.restored++;
  }
}

/** An in-memory journal whose appends can be observed, delayed or made to fail. */
export class WatchedJournal extends MemoryJournal {
  readonly appended: (readonly JournalRecord[])[] = [];
  beforeAppend: (() => Promise<void>) | null = null;

  override async append(records: readonly JournalRecord[]): Promise<void> {
    this.appended.push(records);
    await this.beforeAppend?.();
    return super.append(records);
  }
}

/** A running member. */
export interface Member<Node> {
  readonly node: Node;
  readonly notebook: Notebook;
  readonly journal: WatchedJournal;
  readonly transport: Transport;
}

/** The node methods that `LogCluster` uses. */
export type AnyNode = Pick<ReplicatedLog<string>, 'propose' | 'status' | 'close'>;

/** The node options common to all protocols. */
type Options = LogNodeOptions<string> & { readonly electionTimeoutMs?: number; readonly heartbeatIntervalMs?: number };

/** The node options that a test can override. */
export type MemberOptions<All extends Options> = Partial<Omit<All, 'transport' | 'clock'>>;

/** Opens a node of a protocol. */
export type Open<Node, All extends Options> = (options: All) => Promise<Node>;

interface RunningNode {
  readonly node: { close(): Promise<void>; status(): unknown };
  readonly transport: Transport;
}

/** Nodes of any protocol in one process, on a virtual clock. Each member's storage survives restarts. */
export class NodeCluster<Running extends RunningNode> {
  readonly clock = new VirtualClock();
  readonly timers = new CountingClock(this.clock);
  readonly network = new MemoryNetwork({ latencyMs: 1, clock: this.clock, codec: messagePackCodec() });
  readonly running = new Map<NodeId, Running>();
  /** Message size limits by member, applied at its next start. Members without an entry have no limit. */
  readonly maxMessageBytes = new Map<NodeId, number>();
  /** The initial members. */
  readonly ids: readonly NodeId[];
  readonly #stores = new Map<NodeId, MemoryStore>();
  readonly #limitMs: number;

  /** @param limitMs - how long `until` and `settled` wait before they throw */
  constructor(ids: readonly NodeId[], limitMs = 10_000) {
    this.ids = ids;
    this.#limitMs = limitMs;
  }

  /** Opens a member's transport, and returns it with the other options that the cluster determines. */
  protected connect(id: NodeId) {
    const maxMessageBytes = this.maxMessageBytes.get(id);
    const transport = this.network.transport(id, maxMessageBytes === undefined ? {} : { maxMessageBytes });
    const members = Object.fromEntries(this.ids.map((member) => [member, null]));
    return { transport, members, clock: this.timers, seed: 1 };
  }

  /** Returns a member's storage. */
  store(id: NodeId): MemoryStore {
    const store = this.#stores.get(id) ?? new MemoryStore();
    this.#stores.set(id, store);
    return store;
  }

  /** Erases the storage of a stopped member. */
  wipe(id: NodeId): void {
    this.#stores.delete(id);
  }

  /** Stops a member, keeping only its storage. */
  async stop(id: NodeId): Promise<void> {
    const { node, transport } = this.running.get(id)!;
    this.running.delete(id);
    await node.close();
    await transport.close();
  }

  async stopAll(): Promise<void> {
    for (const id of [...this.running.keys()]) await this.stop(id);
  }

  /** Stops all members when the test ends, and fails the test if a timer leaks. */
  stopAfterTest(): this {
    onTestFinished(async () => {
      await this.stopAll();
      if (this.timers.armed > 0) throw new Error(`${this.timers.armed} timers are left armed`);
    });
    return this;
  }

  get(id: NodeId): Running {
    return this.running.get(id)!;
  }

  /** Advances the virtual clock. */
  run(ms: number): Promise<void> {
    return this.clock.run(ms);
  }

  /** Advances the clock until the condition holds. */
  async until(description: string, condition: () => boolean): Promise<void> {
    for (let waited = 0; !condition(); waited++) {
      if (waited > this.#limitMs)
        throw new Error(`${description}: not within ${this.#limitMs} ms; ${JSON.stringify(this.status())}`);
      await this.run(1);
    }
  }

  /** Returns the ids of the other initial members. */
  others(id: NodeId): NodeId[] {
    return this.ids.filter((other) => other !== id);
  }

  /** Partitions a member from all others. `rejoin` heals the partition. */
  isolate(id: NodeId): void {
    for (const other of this.others(id)) this.network.disconnect(id, other);
  }

  rejoin(id: NodeId): void {
    for (const other of this.others(id)) this.network.connect(id, other);
  }

  /** Advances the clock until the promise settles. */
  async settled<T>(promise: Promise<T>): Promise<T> {
    let done = false;
    const watch = promise.finally(() => (done = true));
    watch.catch(() => {});
    await this.until('an answer', () => done);
    return promise;
  }

  /** Advances the clock until the promise settles, and returns its rejection reason. */
  async failure(promise: Promise<unknown>): Promise<unknown> {
    return this.settled(
      promise.then(
        (value) => `no error but ${String(value)}`,
        (error: unknown) => error,
      ),
    );
  }

  status(): unknown {
    return [...this.running.values()].map(({ node }) => node.status());
  }
}

/** The nodes of a replicated log, each with a `Notebook`. */
export class LogCluster<Node extends AnyNode, All extends Options> extends NodeCluster<Member<Node>> {
  readonly #open: Open<Node, All>;
  readonly #options: MemberOptions<All>;

  constructor(open: Open<Node, All>, ids: readonly NodeId[], options: MemberOptions<All>) {
    super(ids);
    this.#open = open;
    this.#options = options;
  }

  /** Starts or restarts a member. */
  async start(id: NodeId, options: Partial<MemberOptions<All>> = {}): Promise<Member<Node>> {
    const { transport, clock, ...defaults } = this.connect(id);
    const journal = new WatchedJournal({ store: this.store(id) });
    const notebook = new Notebook();
    const node = await this.#open({
      journal,
      stateMachine: notebook,
      ...defaults,
      electionTimeoutMs: 100,
      heartbeatIntervalMs: 10,
      ...this.#options,
      ...options,
      transport,
      clock,
    } as unknown as All).catch(async (error: unknown) => {
      await transport.close();
      throw error;
    });
    // A test that collects the errors expects a failure there, and not as an uncaught exception.
    const onError = options.onError ?? this.#options.onError;
    if (onError) (node as { on?(event: 'failed', listener: unknown): unknown }).on?.('failed', onError);
    const member = { node, notebook, journal, transport };
    this.running.set(id, member);
    return member;
  }

  /** Waits until all running members, except those in `without`, agree on a leader, and returns it. */
  async leader(without: readonly NodeId[] = []): Promise<Member<Node> & { readonly id: NodeId }> {
    const nodes = (): Node[] => [...this.running].filter(([id]) => !without.includes(id)).map(([, { node }]) => node);
    await this.until('one leader', () => {
      const [first, ...others] = nodes();
      const id = first?.status().leader ?? null;
      if (id === null || !this.running.has(id) || without.includes(id)) return false;
      return others.every((node) => node.status().leader === id);
    });
    const id = nodes()[0]!.status().leader!;
    return { id, ...this.get(id) };
  }
}

/** Starts a cluster, of three members by default. Stops it when the test ends, and fails if any timer leaks. */
export async function startLogCluster<Node extends AnyNode, All extends Options>(
  open: Open<Node, All>,
  options: MemberOptions<All> & { readonly ids?: readonly NodeId[] },
): Promise<LogCluster<Node, All>> {
  const { ids = ['a', 'b', 'c'], ...rest } = options;
  const cluster = new LogCluster(open, ids, rest as unknown as MemberOptions<All>);
  for (const id of ids) await cluster.start(id);
  return cluster.stopAfterTest();
}

/** Returns {@link startLogCluster} for one protocol. */
export function clusterStarter<Node extends AnyNode, All extends Options>(open: Open<Node, All>) {
  return (options: MemberOptions<All> & { readonly ids?: readonly NodeId[] } = {}) => startLogCluster(open, options);
}

/** Proposes lines one after the other. */
export async function write<Node extends AnyNode, All extends Options>(
  cluster: LogCluster<Node, All>,
  { node }: Member<Node>,
  ...texts: readonly string[]
): Promise<void> {
  for (const text of texts) await cluster.settled(node.propose(line(text)));
}

/** Returns `count` numbered lines. */
export const numberedLines = (count: number, name = 'line'): string[] =>
  Array.from({ length: count }, (_, i) => `${name} ${i + 1}`);
