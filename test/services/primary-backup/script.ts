import { NOTHING, type Input, type NodeId } from '../../../src/entries/core.ts';
import {
  create,
  initialState,
  replay,
  type EpochRecord,
  type PrimaryBackupCommand,
  type PrimaryBackupMachine,
  type PrimaryBackupMessage,
  type PrimaryBackupOptions,
  type PrimaryBackupOutput,
  type PrimaryBackupState,
} from '../../../src/entries/primary-backup.ts';
import type { RaftRecord } from '../../../src/entries/raft.ts';
import type { FailoverCommand, Obstacle } from '../../../src/services/primary-backup/messages.ts';
import { configurationEntry, configurationOf } from '../../raft/script.ts';
import { Register, type StoreRequest } from './simulated-store.ts';

/** The machine output with the given `type`. */
type Output<T> = PrimaryBackupOutput & { readonly type: T };

/** A message with its sender and recipient. */
export interface SentMessage {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: PrimaryBackupMessage;
}

/** One run of a server, from start to stop. */
interface Incarnation {
  readonly machine: PrimaryBackupMachine;
  readonly outputs: PrimaryBackupOutput[];
  /** The records written so far. The first `stored` are durable. */
  readonly writes: RaftRecord[];
  stored: number;
  /** Messages and outputs that wait for a write to become durable. */
  held: { readonly after: number; readonly happen: () => void }[];
}

/** The election timeout of a {@link Cluster}, which is also its `maxLagMs`. */
export const TIMEOUT = 100;
export const HEARTBEAT = 10;

/** Members and a store that respond instantly, unless a test injects a fault. Time advances only on request. */
export class Cluster {
  readonly register = new Register();
  /**
   * Injected faults: `cut` members reach no peer, `withoutStore` members cannot reach the store, and `stalled` members'
   * disks complete no writes.
   */
  readonly cut = new Set<NodeId>();
  readonly withoutStore = new Set<NodeId>();
  readonly stalled = new Set<NodeId>();
  /** Every message sent. `writes` likewise lists every write request to the store. */
  readonly letters: SentMessage[] = [];
  readonly writes: (StoreRequest & { readonly type: 'writeRecord' })[] = [];
  /** Selects additional messages to drop. */
  lose: (sent: SentMessage) => boolean = () => false;
  /**
   * Intercepts store requests. Returns a response, `null` if the test will respond later, or `undefined` to use the
   * store.
   */
  intercept: (request: StoreRequest, id: NodeId) => FailoverCommand | null | undefined = () => undefined;
  now = 0;
  readonly #options: Omit<PrimaryBackupOptions, 'id'>;
  readonly #disks = new Map<NodeId, RaftRecord[]>();
  readonly #running = new Map<NodeId, Incarnation>();
  readonly #queue: (() => void)[] = [];
  #calls = 0;

  /** Each character of `ids` is the id of an initial member. Failover is manual by default. */
  constructor(ids: string, options: Omit<PrimaryBackupOptions, 'id'> = {}) {
    this.#options = { electionTimeoutMs: TIMEOUT, heartbeatIntervalMs: HEARTBEAT, failover: 'manual', ...options };
    for (const id of ids) this.start(id, [configurationEntry(1, 1, configurationOf(Array.from(ids)))]);
  }

  /**
   * Creates a cluster whose first member is the primary of epoch 2, with all members in sync and the record up to date.
   */
  static withPrimary(ids: string, options?: Omit<PrimaryBackupOptions, 'id'>): Cluster {
    const cluster = new Cluster(ids, options);
    cluster.promote(ids[0]!);
    cluster.writes.length = 0;
    return cluster;
  }

  get record(): EpochRecord {
    return this.register.record!;
  }

  /** The concatenated ids of the in-sync set in the store. */
  get inSync(): string {
    return this.record.inSync.join('');
  }

  /** The concatenated ids of the members that believe they are the primary. */
  get primaries(): string {
    return [...this.#running.keys()].filter((id) => this.state(id).role === 'leader').join('');
  }

  state(id: NodeId): PrimaryBackupState {
    return this.#running.get(id)!.machine.state();
  }

  /** The epoch of each entry in the log of a member. */
  epochs(id: NodeId): number[] {
    return this.state(id).log.entries.map(({ term }) => term);
  }

  /** The outputs of a type since the member was started. */
  outputs<T extends PrimaryBackupOutput['type']>(id: NodeId, type: T): Output<T>[] {
    return this.#running.get(id)!.outputs.filter((output): output is Output<T> => output.type === type);
  }

  /** The messages of a type that a member has sent. */
  sent(id: NodeId, type: PrimaryBackupMessage['type']): PrimaryBackupMessage[] {
    return this.letters
      .filter(({ from, message }) => from === id && message.type === type)
      .map(({ message }) => message);
  }

  /** Copies a member's durable records. */
  disk(id: NodeId): RaftRecord[] {
    return [...(this.#disks.get(id) ?? [])];
  }

  /** Starts or restarts a member, by default on its own disk. */
  start(id: NodeId, disk = this.disk(id)): void {
    const options = { ...this.#options, id };
    const state = initialState(options);
    for (const record of disk) replay(state, record);
    this.#disks.set(id, disk);
    this.#running.set(id, { machine: create(options, state), outputs: [], writes: [], stored: 0, held: [] });
    this.step(id, { type: 'wake' });
  }

  stop(...ids: readonly NodeId[]): void {
    for (const id of ids) this.#running.delete(id);
  }

  /** Disconnects members from their peers and from the store. */
  isolate(...ids: readonly NodeId[]): void {
    for (const id of ids) for (const set of [this.cut, this.withoutStore]) set.add(id);
  }

  /** Removes all injected faults. */
  heal(): void {
    for (const set of [this.cut, this.withoutStore, this.stalled]) set.clear();
    this.lose = () => false;
    this.intercept = () => undefined;
    for (const id of this.#running.keys()) this.step(id, { type: 'wake' });
  }

  /** Advances time, waking each machine at its deadlines. */
  advance(ms: number): void {
    const end = this.now + ms;
    for (;;) {
      const [next] = [...this.#running].sort(([, a], [, b]) => a.machine.wakeAt - b.machine.wakeAt);
      if (next === undefined || next[1].machine.wakeAt > end) break;
      this.now = Math.max(this.now, next[1].machine.wakeAt);
      this.step(next[0], { type: 'wake' });
    }
    this.now = end;
  }

  /**
   * Advances time until the condition holds.
   * @throws Error if it does not hold within 20 election timeouts
   */
  until(holds: () => boolean): void {
    for (const end = this.now + 20 * TIMEOUT; !holds(); this.advance(1))
      if (this.now > end) throw new Error(`waited in vain for ${holds.toString()}`);
  }

  command(id: NodeId, command: PrimaryBackupCommand): void {
    this.step(id, { type: 'command', command });
  }

  receive(id: NodeId, from: NodeId, message: PrimaryBackupMessage): void {
    this.step(id, { type: 'message', from, message });
  }

  /** Proposes commands. Returns a function that checks whether this incarnation of the member has applied them all. */
  propose(id: NodeId, count = 1): () => boolean {
    const state = this.state(id);
    if (state.role !== 'leader') throw new Error(`${id} is not the primary`);
    const index = state.log.lastIndex + count;
    this.command(id, { type: 'propose', id: 0, payloads: Array.from({ length: count }, () => Uint8Array.of(1)) });
    return () => state.lastApplied >= index;
  }

  /** Calls `promote`, waits for its answer, and lets a new primary bring the record up to date. */
  promote(id: NodeId, force = false): Obstacle | 'promoted' {
    const call = ++this.#calls;
    const answer = (): Obstacle | 'promoted' | undefined =>
      this.outputs(id, 'promoted').some((output) => output.id === call)
        ? 'promoted'
        : this.outputs(id, 'notPromoted').find((output) => output.id === call)?.obstacle;
    this.command(id, { type: 'promote', id: call, force });
    this.until(() => answer() !== undefined);
    if (answer() === 'promoted') this.advance(3 * HEARTBEAT);
    return answer()!;
  }

  /** Feeds an input to a member, and runs the cluster until it is idle. */
  step(id: NodeId, input: Input<PrimaryBackupMessage, PrimaryBackupCommand>): void {
    this.#enqueue(id, input);
    for (let steps = 0; this.#queue.length > 0; steps++) {
      if (steps > 10_000) throw new Error('the members talk for ever');
      this.#queue.shift()!();
    }
  }

  #enqueue(id: NodeId, input: Input<PrimaryBackupMessage, PrimaryBackupCommand>): void {
    this.#queue.push(() => {
      const server = this.#running.get(id);
      if (server === undefined) return;
      const { machine, writes, held } = server;
      machine.step(input, this.now);
      for (let effects = machine.take(); effects !== NOTHING; effects = machine.take()) {
        writes.push(...effects.writes);
        for (const { to, message, after } of effects.messages)
          held.push({ after, happen: () => this.#send({ from: id, to, message }) });
        for (const { output, after } of effects.outputs) held.push({ after, happen: () => this.#deliver(id, output) });
      }
      if (writes.length > server.stored && !this.stalled.has(id)) {
        this.#disks.get(id)!.push(...writes.slice(server.stored));
        this.#enqueue(id, { type: 'stored', upTo: (server.stored = writes.length) });
      }
      server.held = held.filter(({ after }) => after > server.stored);
      for (const { after, happen } of held) if (after <= server.stored) happen();
    });
  }

  #send(sent: SentMessage): void {
    const { from, to, message } = sent;
    this.letters.push(sent);
    if (!this.cut.has(from) && !this.cut.has(to) && !this.lose(sent))
      this.#enqueue(to, { type: 'message', from, message });
  }

  #deliver(id: NodeId, output: PrimaryBackupOutput): void {
    this.#running.get(id)!.outputs.push(output);
    const command = this.#answer(id, output);
    if (command !== null) this.#enqueue(id, { type: 'command', command });
  }

  /** Returns the host's response to an output. Snapshots hold no real data and leave the disk unchanged. */
  #answer(id: NodeId, output: PrimaryBackupOutput): PrimaryBackupCommand | null {
    switch (output.type) {
      case 'readRecord':
      case 'writeRecord': {
        if (output.type === 'writeRecord') this.writes.push(output);
        if (this.withoutStore.has(id)) return { type: 'recordFailed', id: output.id, outcome: 'failed' };
        const answer = this.intercept(output, id);
        return answer === undefined ? this.register.run(output) : answer;
      }
      case 'apply':
        return { type: 'applied', index: output.entries.at(-1)!.index };
      case 'checkpoint':
        return { type: 'compacted', index: output.index, firstIndex: output.index + 1 };
      case 'readSnapshot':
        return { ...output, type: 'snapshotRead', data: new Uint8Array(1), done: true };
      case 'receiveSnapshot':
        return { type: 'installed', index: output.index };
      default:
        return null;
    }
  }
}
