import { onTestFinished } from 'vitest';
import { seededRandom } from '../../../../src/core/random.ts';
import { messagePackCodec } from '../../../../src/entries/codec.ts';
import type { NodeId, Transport } from '../../../../src/entries/core.ts';
import type { LogNodeOptions } from '../../../../src/entries/host.ts';
import { RaftNode } from '../../../../src/entries/raft.ts';
import { MemoryJournal, MemoryStore } from '../../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import type { ZabNode } from '../../../../src/entries/zab.ts';
import { openPod } from '../../../../src/replication/state/stateful-set/pod.ts';
import { firstPods, type PodSet } from '../../../../src/replication/state/stateful-set/set.ts';
import { VOLUME_ID_LENGTH, type Volume } from '../../../../src/replication/state/stateful-set/volume.ts';
import { line, Notebook } from '../../../support/log-cluster.ts';

export const ELECTION_MS = 100;
export const MAX_PODS = 7;
export const LONG_WAIT_MS = 10 * ELECTION_MS;
export const INITIAL_MEMBERS = { voters: [0, 1, 2], learners: [] };

type Node = RaftNode<string> | ZabNode<string>;

/** A persistent volume claim, which survives pod restarts. */
interface Claim {
  journal: MemoryStore;
  noted: Volume | null;
}

export interface RunningPod {
  readonly node: Node;
  readonly notebook: Notebook;
  readonly transport: Transport;
  /** The peers that this pod has an address for. */
  readonly dials: Set<NodeId>;
  readonly close: () => Promise<void>;
}

export interface ControllerOptions {
  readonly founders?: number;
  readonly domain?: string;
  readonly seed?: number;
  readonly open?: (options: LogNodeOptions<string> & { readonly electionTimeoutMs: number }) => Promise<Node>;
}

const idOf = (ordinal: number): NodeId => `app-${ordinal}`;

/**
 * Simulates a StatefulSet's controller, volumes and DNS for real nodes on a virtual clock. Two pods connect when one
 * has the other's address and the name resolves. They stay connected until one stops or is isolated.
 */
export class Controller {
  readonly clock = new VirtualClock();
  readonly pods = new Map<number, RunningPod>();
  readonly claims = new Map<number, Claim>();
  /** Pods whose names are missing from DNS. */
  readonly unresolved = new Set<number>();
  /** Pods to start as members of another set with the same pod names, reached through stale addresses. */
  readonly foreign = new Set<number>();
  /** The errors that pods passed to `onError`. Their log messages are in `warnings`. */
  readonly errors: unknown[] = [];
  readonly warnings: string[] = [];
  /** The lines whose writes were acknowledged. */
  readonly acknowledged: string[] = [];
  readonly #set: PodSet;
  readonly #open: NonNullable<ControllerOptions['open']>;
  readonly #random: () => number;
  readonly #network = new MemoryNetwork({ latencyMs: 2, clock: this.clock, codec: messagePackCodec() });
  readonly #isolated = new Set<number>();
  #written = 0;

  constructor({
    founders = 3,
    domain = 'app.svc.test',
    seed = 1,
    open = (options) => RaftNode.open(options),
  }: ControllerOptions = {}) {
    this.#set = { name: 'app', domain, port: 4100, initialMemberCount: founders, removeAfterMs: 5 * ELECTION_MS };
    this.#open = open;
    this.#random = seededRandom(seed);
    onTestFinished(() => this.kill(...this.pods.keys()));
  }

  /** Starts the given pods, unless they are already running. */
  async start(...ordinals: readonly number[]): Promise<void> {
    for (const ordinal of ordinals) if (!this.pods.has(ordinal)) this.pods.set(ordinal, await this.#start(ordinal));
  }

  async #start(ordinal: number): Promise<RunningPod> {
    const claim = this.claims.get(ordinal) ?? { journal: new MemoryStore(), noted: null };
    this.claims.set(ordinal, claim);
    this.#disconnect(ordinal);
    const { clock } = this;
    const set = this.foreign.has(ordinal) ? { ...this.#set, domain: 'other.svc.test' } : this.#set;
    const transport = this.#network.transport(idOf(ordinal));
    const dials = new Set(firstPods(set, set.initialMemberCount));
    transport.setAddress = (id, address) => {
      if (address === null) dials.delete(id);
      else if (address === `${id}.${set.domain}:${set.port}`) dials.add(id);
      else if (id !== transport.id) this.errors.push(`${transport.id} dials ${address}, outside its domain`);
    };
    const store = { read: async () => claim.noted, write: async (volume: Volume) => void (claim.noted = volume) };
    const onError = (error: unknown): void => void this.errors.push(error);
    const log = (_: string, message: string): void => void this.warnings.push(message);
    const newVolumeId = this.#seed().toString(16).padStart(VOLUME_ID_LENGTH, '0');
    const common = { clock, onError, log, electionTimeoutMs: ELECTION_MS };
    const notebook = new Notebook();
    const nodeOptions = {
      ...{ journal: new MemoryJournal({ store: claim.journal }), stateMachine: notebook },
      ...{ seed: this.#seed(), incarnation: this.#seed(), heartbeatIntervalMs: 25, snapshotEveryEntries: 40 },
    };
    const pod = await openPod({ ...common, set, transport, group: 'raft', store, newVolumeId }, (gate) =>
      this.#open({ ...common, ...nodeOptions, transport: gate }),
    );
    const close = async (): Promise<void> => {
      await Promise.all([transport.close(), pod.node.close(), pod.close()]);
    };
    return { node: pod.node, notebook, transport, dials, close };
  }

  #seed(): number {
    return Math.floor(this.#random() * 2 ** 32);
  }

  #disconnect(ordinal: number): void {
    for (let other = 0; other < MAX_PODS; other++) this.#network.disconnect(idOf(ordinal), idOf(other));
  }

  /** Stops these pods simultaneously. */
  async kill(...ordinals: readonly number[]): Promise<void> {
    const pods = ordinals.flatMap((ordinal) => this.pods.get(ordinal) ?? []);
    for (const ordinal of ordinals) this.pods.delete(ordinal);
    await Promise.all(pods.map((pod) => pod.close()));
  }

  /** Restarts these pods on empty volumes. */
  async wipe(...ordinals: readonly number[]): Promise<void> {
    await this.kill(...ordinals);
    for (const ordinal of ordinals) this.claims.delete(ordinal);
    await this.start(...ordinals);
  }

  /** Returns a set in another domain, with copies of the current volumes and no running pods. */
  clone(): Controller {
    const clone = new Controller({
      domain: 'app.staging.test',
      founders: this.#set.initialMemberCount,
      open: this.#open,
    });
    for (const [ordinal, { journal, noted }] of this.claims)
      clone.claims.set(ordinal, { journal: Object.assign(new MemoryStore(), structuredClone(journal)), noted });
    clone.acknowledged.push(...this.acknowledged);
    clone.#written = this.#written;
    return clone;
  }

  /** Like `kubectl scale` with `podManagementPolicy: Parallel`. */
  async scale(replicas: number): Promise<void> {
    await this.kill(...[...this.pods.keys()].filter((ordinal) => ordinal >= replicas));
    await this.start(...Array(replicas).keys());
  }

  isolate(ordinal: number): void {
    this.#isolated.add(ordinal);
    this.#disconnect(ordinal);
  }

  /** Ends all partitions and DNS outages. */
  heal(): void {
    this.#isolated.clear();
    this.unresolved.clear();
  }

  /** Advances time. Meanwhile pods connect, and every pod that considers itself leader receives writes. */
  async run(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= 25) {
      this.#connect();
      for (const { node } of this.leaders) {
        const text = `line ${++this.#written}`;
        node.propose(line(text)).then(
          () => this.acknowledged.push(text),
          () => {},
        );
      }
      await this.clock.run(25);
    }
  }

  #connect(): void {
    const reachable = [...this.pods].filter(([ordinal]) => !this.#isolated.has(ordinal));
    for (const [from, { dials }] of reachable) {
      for (const [to] of reachable)
        if (to !== from && dials.has(idOf(to)) && !this.unresolved.has(to)) this.#network.connect(idOf(from), idOf(to));
    }
  }

  async until(description: string, condition: () => boolean): Promise<void> {
    for (let waited = 0; !condition(); waited += 25) {
      if (waited > 100 * ELECTION_MS) throw new Error(`${description}: never; ${JSON.stringify(this.problems())}`);
      await this.run(25);
    }
  }

  get leaders(): RunningPod[] {
    return [...this.pods.values()].filter(({ node }) => node.status().role === 'leader');
  }

  /**
   * Returns the ordinals of the voters and learners according to the leader, or `null` unless there is exactly one
   * leader.
   */
  members(): { voters: number[]; learners: number[] } | null {
    const [leader, ...others] = this.leaders;
    if (leader === undefined || others.length > 0) return null;
    const { members, learners } = leader.node.status();
    const ordinals = (ids: readonly NodeId[]): number[] => ids.map((id) => Number(id.slice('app-'.length)));
    return { voters: ordinals(members), learners: ordinals(learners) };
  }

  problems(): Record<number, string[]> {
    const problemsOf = ({ node }: RunningPod): string[] =>
      node.status().problems.map(({ member, reason }) => `${member} ${reason}`);
    return Object.fromEntries(Array.from(this.pods, ([ordinal, pod]) => [ordinal, problemsOf(pod)]));
  }

  /**
   * Waits until the running pods are exactly the members, each has its final role, and all have applied a new write.
   */
  async settle(): Promise<void> {
    const before = this.#written;
    const hasNewWrite = ({ notebook }: RunningPod): boolean => Number(notebook.lines.at(-1)?.slice(5)) > before;
    await this.until('all pods are ready', () => {
      const { voters = [], learners = [] } = this.members() ?? {};
      const isReady = (pod: RunningPod): boolean => pod.node.steward!.hasRole() && hasNewWrite(pod);
      const isQuiet = this.leaders[0]?.node.status().changing === false;
      return isQuiet && voters.length + learners.length === this.pods.size && [...this.pods.values()].every(isReady);
    });
  }

  /**
   * Waits for the set to settle, and returns the acknowledged lines that any pod lacks. Throws if two pods' logs
   * differ.
   */
  async lostWrites(): Promise<string[]> {
    const acknowledged = [...this.acknowledged];
    await this.settle();
    this.checkAgreement();
    const kept = Array.from(this.pods.values(), ({ notebook }) => new Set(notebook.lines));
    return acknowledged.filter((text) => kept.some((lines) => !lines.has(text)));
  }

  checkAgreement(): void {
    const logs = Array.from(this.pods.values(), ({ notebook }) => notebook.lines).sort((a, b) => b.length - a.length);
    if (logs.some((lines) => lines.some((text, at) => text !== logs[0]![at]))) throw new Error('two logs differ');
  }
}

/** Starts `replicas` pods, and waits until all are ready. */
export async function startPods(replicas: number, options?: ControllerOptions): Promise<Controller> {
  const controller = new Controller(options);
  await controller.scale(replicas);
  await controller.settle();
  return controller;
}

export const ordinalOfLeader = (set: Controller): number =>
  Number(set.leaders[0]!.node.status().id.slice('app-'.length));

export async function makeLeader(set: Controller, ordinal: number): Promise<void> {
  if (ordinalOfLeader(set) !== ordinal) void set.leaders[0]!.node.transferLeadership(`app-${ordinal}`);
  await set.until('it leads', () => set.pods.get(ordinal)!.node.status().role === 'leader');
  await set.settle();
}
