/** Runs whole nodes of any replicated log on a {@link StressNetwork}, with default options. */
import { memoryStore } from 'quorate/coordination';
import type { JournalRecord } from 'quorate/core';
import type { CommittedCommand } from 'quorate/host';
import { MultiPaxosNode } from 'quorate/paxos';
import { PrimaryBackupNode } from 'quorate/primary-backup';
import { RaftNode } from 'quorate/raft';
import { MemoryJournal, MemoryStore } from 'quorate/storage/memory';
import { VirtualClock } from 'quorate/testing';
import { ZabNode } from 'quorate/zab';
import { StressNetwork, type NetworkConditions } from '../network.ts';
import { CORE_NODES } from './core-node.ts';
import { noCosts, type Costs } from './costs.ts';

const NODES = { Raft: RaftNode, 'Multi-Paxos': MultiPaxosNode, Zab: ZabNode, 'primary-backup': PrimaryBackupNode };
export type Protocol = keyof typeof NODES | keyof typeof CORE_NODES;

export interface Setup extends NetworkConditions {
  readonly ids?: string;
  readonly seed?: number;
  readonly snapshotMb?: number;
  /** How long the state machine takes for a batch of commands, and for a megabyte of a snapshot. */
  readonly workMs?: number;
  /** How long the disk takes for a write, and for a read. */
  readonly diskMs?: number;
  readonly readMs?: number;
  /** Where commands are proposed. Followers take turns, and forward them. Default `'leader'`. */
  readonly loadOn?: 'leader' | 'followers';
  readonly options?: object;
}

/** `count` commands of `bytes` each, every `everyMs`. */
export interface Load {
  readonly bytes: number;
  readonly everyMs: number;
  readonly count?: number;
}

/** Its period is prime, so a chunk at a wrong offset has other bytes. */
const MEGABYTE = Uint8Array.from({ length: 1e6 }, (_, at) => at % 251);

/** Folds the commands into a digest. Its snapshot is that digest, padded to `snapshotMb`. */
function digestMachine({ snapshotMb = 0, workMs = 0 }: Setup, sleep: (ms: number) => Promise<void>) {
  async function* chunksOf(digest: number) {
    yield new Uint8Array(Uint32Array.of(digest).buffer);
    for (let mb = 0; mb < snapshotMb; mb++) yield await sleep(workMs).then(() => MEGABYTE);
  }
  return {
    digest: 0,
    snapshotIsFrozen: true,
    async apply(commands: readonly CommittedCommand[]) {
      await sleep(workMs);
      return commands.map(({ data }) => (this.digest = (31 * this.digest + data[0]! + 1) >>> 0));
    },
    snapshot() {
      return chunksOf(this.digest);
    },
    async restore(chunks: AsyncIterable<Uint8Array>) {
      const parts: Uint8Array[] = [];
      for await (const chunk of chunks) parts.push(chunk);
      const all = Buffer.concat(parts);
      for (let mb = 0; mb < snapshotMb; mb++)
        if (!all.subarray(4 + mb * 1e6, 4 + (mb + 1) * 1e6).equals(MEGABYTE)) throw new Error('a damaged snapshot');
      await sleep(workMs * snapshotMb);
      this.digest = all.readUInt32LE();
    },
  };
}

const bytesOf = (records: readonly JournalRecord[]): number => records.reduce((sum, { data }) => sum + data.length, 0);

export class LogCluster {
  readonly clock = new VirtualClock();
  readonly network: StressNetwork;
  readonly ids: readonly string[];
  readonly members = new Map<
    string,
    { node: RaftNode<number>; machine: ReturnType<typeof digestMachine>; journal: MemoryJournal }
  >();
  /** The costs since the cluster was ready. */
  costs = noCosts();
  readonly #protocol: Protocol;
  readonly #setup: Setup;
  readonly #disks = new Map<string, MemoryStore>();
  readonly #unwrittenBytes = new Map<string, number>();
  readonly #store = memoryStore({ clock: this.clock });
  #commands = 0;
  #leftBehind: string | undefined;

  private constructor(protocol: Protocol, setup: Setup) {
    this.#protocol = protocol;
    this.#setup = setup;
    this.ids = [...(setup.ids ?? 'abc')];
    this.network = new StressNetwork(this.clock, setup, setup.seed ?? 1);
    this.network.onSend = (bytes) => {
      this.costs.packets++;
      this.costs.networkBytes += bytes;
    };
  }

  static async open(protocol: Protocol, setup: Setup, costs: Costs = noCosts()): Promise<LogCluster> {
    const cluster = new LogCluster(protocol, setup);
    for (const id of cluster.ids) await cluster.start(id);
    await cluster.until(() => cluster.leader !== undefined);
    await cluster.clock.run(2000);
    cluster.network.bytesTo.clear();
    cluster.costs = costs;
    return cluster;
  }

  get leader(): RaftNode<number> | undefined {
    return [...this.members.values()].find(({ node }) => node.status().role === 'leader')?.node;
  }

  /** The ids of all members, starting with the leader's. */
  get byRole(): [string, string, string, ...string[]] {
    const leader = this.leader!.status().id;
    return [leader, ...this.ids.filter((id) => id !== leader)] as [string, string, string];
  }

  async start(id: string): Promise<void> {
    const { seed = 1, loadOn, options } = this.#setup;
    const journal = this.#openJournal(id);
    const machine = digestMachine(this.#setup, this.#sleep);
    const opening = ({ ...NODES, ...CORE_NODES }[this.#protocol] as typeof RaftNode).open({
      transport: this.network.connect(id),
      ...(this.ids.includes(id) && { members: Object.fromEntries(this.ids.map((member) => [member, null])) }),
      ...{ journal, stateMachine: machine, clock: this.clock, seed, onError() {}, log() {} },
      ...(this.#protocol === 'primary-backup' && { store: this.#store, key: 'primary' }),
      ...(loadOn === 'followers' && { forwardProposals: true }),
      ...options,
    });
    this.members.set(id, { node: await this.settle(opening), machine, journal });
  }

  #openJournal(id: string): MemoryJournal {
    const { diskMs = 0, readMs = 0 } = this.#setup;
    const store = this.#disks.get(id) ?? this.#disks.set(id, new MemoryStore()).get(id)!;
    const journal = new MemoryJournal({ store });
    const [append, read] = [journal.append.bind(journal), journal.read.bind(journal)];
    journal.append = async (records) => {
      const bytes = bytesOf(records);
      this.costs.writes++;
      this.costs.writtenBytes += bytes;
      this.#measureMemory(id, bytes);
      await append(records);
      await this.#sleep(diskMs);
      this.#measureMemory(id, -bytes);
    };
    journal.read = async (...range) => {
      const records = await read(...range);
      this.costs.reads++;
      this.costs.readBytes += bytesOf(records);
      await this.#sleep(readMs);
      return records;
    };
    return journal;
  }

  /** Called before and after each write, since a member writes all that it adds to its log. */
  #measureMemory(id: string, addedBytes: number): void {
    const unwritten = (this.#unwrittenBytes.get(id) ?? 0) + addedBytes;
    this.#unwrittenBytes.set(id, unwritten);
    const logBytes = this.members.get(id)?.node.status().queues.logBytes ?? 0;
    const bytes = logBytes + unwritten + (this.network.queuedBy.get(id) ?? 0);
    this.costs.peakBytes = Math.max(this.costs.peakBytes, bytes);
  }

  async addLearner(id: string): Promise<void> {
    await this.start(id);
    await this.settle(this.leader!.changeMembers({ type: 'add', member: { id, address: null }, as: 'learner' }));
  }

  async crash(id: string): Promise<void> {
    const { node } = this.members.get(id)!;
    this.members.delete(id);
    await this.settle(node.close());
  }

  /** The nodes that get the load now. A follower gets none if it is cut off from the leader, or was left behind. */
  #proposers(): RaftNode<number>[] {
    const { leader, network } = this;
    if (leader === undefined) return [];
    if (this.#setup.loadOn !== 'followers') return [leader];
    const [leaderId, ...others] = this.byRole;
    const followers = others
      .filter((id) => id !== this.#leftBehind)
      .filter((id) => !network.cuts.has(`${id}>${leaderId}`) && !network.cuts.has(`${leaderId}>${id}`))
      .flatMap((id) => this.members.get(id)?.node ?? []);
    return followers.length > 0 ? followers : [leader];
  }

  /** Proposes commands where `loadOn` says. The returned function stops that, and waits for the outcomes. */
  offer({ bytes, everyMs, count = 1 }: Load) {
    const outcome = { offered: 0, committed: 0, slowestMs: 0, errors: new Set<string>() };
    const propose = async (node: RaftNode<number> | undefined): Promise<void> => {
      const start = this.clock.now();
      outcome.offered++;
      if (node === undefined) return void outcome.errors.add('not-leader');
      await node.propose(new Uint8Array(bytes).fill(this.#commands++, 0, 1));
      outcome.committed++;
      outcome.slowestMs = Math.max(outcome.slowestMs, this.clock.now() - start);
      this.costs.slowestCommandMs = Math.max(this.costs.slowestCommandMs, outcome.slowestMs);
    };
    const calls: Promise<unknown>[] = [];
    const tick = (): void => {
      const nodes = this.#proposers();
      for (let i = 0; i < count; i++) {
        const node = nodes[outcome.offered % nodes.length];
        calls.push(propose(node).catch(({ code }: { code: string }) => outcome.errors.add(code)));
      }
      cancel = this.clock.after(everyMs, tick);
    };
    let cancel = this.clock.after(0, tick);
    return async () => {
      cancel();
      await this.settle(Promise.all(calls));
      return { ...outcome, errors: [...outcome.errors] };
    };
  }

  /** Offers a load for `ms`. `copies` is how often each committed byte was sent to the member that got the most. */
  async run(load: Load, ms: number) {
    this.network.bytesTo.clear();
    const stop = this.offer(load);
    await this.clock.run(ms - 1);
    const outcome = await stop();
    return { ...outcome, copies: Math.max(...this.network.bytesTo.values()) / (outcome.committed * load.bytes) };
  }

  /** Restarts a follower after the others have compacted the entries that it lacks. Needs a low `trailingEntries`. */
  async leaveBehind(): Promise<string> {
    const [, id] = this.byRole;
    this.#leftBehind = id;
    await this.crash(id);
    await this.run({ bytes: 1, everyMs: 100 }, 3000);
    await this.settle(Promise.all([...this.members.values()].map(({ node }) => node.snapshot())));
    this.network.bytesTo.clear();
    await this.start(id);
    return id;
  }

  /** Waits until a member has installed a snapshot, and returns how long that took. */
  installed(id: string, limitMs?: number): Promise<number> {
    return this.until(() => this.members.get(id)!.node.status().snapshotIndex > 0, limitMs);
  }

  /** Waits until all running members have applied the same commands in the same order. */
  converged(limitMs?: number): Promise<number> {
    return this.until(
      () => new Set([...this.members.values()].map(({ machine }) => machine.digest)).size === 1,
      limitMs,
    );
  }

  /** Runs the clock until a condition holds, and returns how long that took. */
  async until(isMet: () => boolean, limitMs = 120_000): Promise<number> {
    for (let ms = 0; ms <= limitMs; ms += 50) {
      if (isMet()) return ms;
      await this.clock.run(50);
      this.costs.waitedMs += 50;
    }
    throw new Error(`not reached in ${limitMs} ms: ${isMet.toString()}`);
  }

  async settle<Value>(promise: Promise<Value>): Promise<Value> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    await this.until(() => isSettled);
    return promise;
  }

  /** @throws the error of a member that has failed */
  async [Symbol.asyncDispose](): Promise<void> {
    const [failure] = [...this.members.values()].flatMap(({ node }) => node.status().failed ?? []);
    for (const id of this.members.keys()) await this.crash(id);
    await this.settle(this.#store.close());
    if (failure !== undefined) throw failure;
  }

  readonly #sleep = async (ms: number): Promise<void> => {
    if (ms > 0) await new Promise<void>((resolve) => this.clock.after(ms, resolve));
  };
}
