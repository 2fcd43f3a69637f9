import type { NodeId } from 'quorate/core';
import {
  configurationOf,
  create,
  initialState,
  replay,
  type Configuration,
  type RaftCommand,
  type RaftMachine,
  type RaftMessage,
  type RaftOptions,
  type RaftOutput,
  type RaftRecord,
  type RaftState,
} from 'quorate/raft/core';
import { calmConditions, Simulation, type SentMessage, type SimulatedProtocol } from 'quorate/testing';
import type { Action } from './actions.ts';
import { EventLog } from './chronicle.ts';
import { durableLog } from './durable-log.ts';
import { commandOf, valueOf, type Application, type Server } from './server.ts';

/** The ids of all possible servers, whether or not they are members. */
export const SERVERS: readonly NodeId[] = Array.from({ length: 9 }, (_, i) => `n${i + 1}`);

/** Raft timing, slow enough to see each message. */
export const TIMING = { electionTimeoutMs: 120, heartbeatIntervalMs: 60 } as const;
const CONDITIONS = { ...calmConditions, latencyMs: [14, 20], diskMs: [1, 3] } as const;

/** A message in flight, which may be lost. */
export interface InFlightMessage extends SentMessage {
  readonly message: RaftMessage;
}

type Change = Extract<RaftCommand, { type: 'changeMembers' }>;
type Request = Omit<Change, 'id'> | Omit<Extract<RaftCommand, { type: 'propose' }>, 'id'>;

/** How long a dropped message stays visible. */
const LOST_MS = 10;

/** A Raft cluster in the browser: machines from `quorate/raft/core` in a simulation where the user injects faults. */
export class Cluster implements SimulatedProtocol<
  RaftMessage,
  RaftCommand,
  RaftOutput,
  RaftRecord,
  RaftState,
  Application,
  null
> {
  readonly simulation;
  readonly chronicle = new EventLog();
  /** The links that are cut, each in both directions. */
  readonly cut = new Set<string>();
  readonly paused = new Set<NodeId>();
  /** The message loss rate in percent. */
  loss = 0;
  readonly #initialMembers: readonly NodeId[];
  readonly #seed: number;
  #flights: InFlightMessage[] = [];
  #starts = 0;
  /** The number of times each server's disk was initialized. */
  readonly #bootstrapCounts = new Map<NodeId, number>();
  #leader: NodeId | null = null;
  /** The last value proposed to a leader. */
  #lastValue = 0;
  #requests = 0;

  constructor(seed: number, size: number) {
    this.#seed = seed;
    this.#initialMembers = SERVERS.slice(0, size);
    this.simulation = new Simulation(
      { seed, nodes: SERVERS, conditions: CONDITIONS, onSend: (sent) => this.#flights.push(sent as InFlightMessage) },
      this,
    );
  }

  get now(): number {
    return this.simulation.now;
  }

  /** The server that was elected last. */
  get lastLeader(): Server | null {
    return this.#leader === null ? null : this.server(this.#leader);
  }

  /** Returns the messages currently in flight. */
  flights(): readonly InFlightMessage[] {
    const { now } = this;
    this.#flights = this.#flights.filter(({ at, arrivesAt }) => (arrivesAt ?? at + LOST_MS) > now);
    return this.#flights;
  }

  server(id: NodeId): Server {
    return this.simulation.nodes.get(id)!;
  }

  isCut(a: NodeId, b: NodeId): boolean {
    return this.cut.has(linkOf(a, b));
  }

  /** The membership according to the most recent leader. */
  configuration(): Configuration {
    const latest = this.lastLeader?.state().configurations.at(-1)?.configuration;
    return latest ?? configurationOf(this.#initialMembers.map((id) => ({ id, address: null })));
  }

  /** The ids of all members, including joining and leaving members. */
  members(): readonly NodeId[] {
    const { voters, outgoing, learners } = this.configuration();
    const ids = new Set([...voters, ...outgoing, ...learners].map(({ id }) => id));
    return SERVERS.filter((id) => ids.has(id));
  }

  /** Applies a user action. */
  act(action: Action): void {
    const { simulation } = this;
    this.chronicle.acted(this.now, action);
    switch (action.type) {
      case 'stop':
        this.paused.delete(action.node);
        return simulation.fault({ type: 'crash', node: action.node, downMs: Number.MAX_SAFE_INTEGER });
      case 'start':
        return simulation.recover(action.node);
      case 'pause':
        this.paused.add(action.node);
        return simulation.fault({ type: 'pause', node: action.node, ms: Number.MAX_SAFE_INTEGER });
      case 'resume':
        this.paused.delete(action.node);
        return simulation.recover(action.node);
      case 'wipe':
        this.paused.delete(action.node);
        return simulation.fault({ type: 'wipe', node: action.node, downMs: 30 });
      case 'cut':
        for (const [a, b] of action.links) this.cut.add(linkOf(a, b));
        return simulation.fault({ type: 'cut', links: bothWays(action.links), ms: Infinity });
      case 'mend':
        for (const [a, b] of action.links) this.cut.delete(linkOf(a, b));
        return simulation.mend(bothWays(action.links));
      case 'lose':
        this.loss = action.percent;
        return simulation.setConditions({ loss: action.percent / 100 });
      case 'write':
        return this.#write(action.node);
      case 'add':
        return this.#change({ type: 'add', member: { id: action.node, address: null }, as: 'voter' });
      case 'remove':
        return this.#change({ type: 'remove', member: action.node });
    }
  }

  /** Proposes the next number. A non-leader will reject it, so the number is then reused. */
  #write(node: NodeId): void {
    const value = this.#lastValue + 1;
    if (this.server(node).state().role === 'leader') this.#lastValue = value;
    this.#submit(node, { type: 'propose', payloads: [commandOf(value)] });
  }

  #change(change: Change['change']): void {
    if (this.#leader !== null) this.#submit(this.#leader, { type: 'changeMembers', change });
  }

  #submit(node: NodeId, request: Request): void {
    const server = this.server(node);
    if (server.up) server.command({ ...request, id: ++this.#requests });
  }

  start(id: NodeId, disk: Server['disk']): { machine: RaftMachine; application: Application } {
    const options: RaftOptions = { id, seed: this.#seed, incarnation: ++this.#starts, ...TIMING };
    if (disk.records.length === 0 && this.#initialMembers.includes(id)) disk.records.push(...this.#bootstrapDisk(id));
    const state = initialState(options);
    for (const record of disk.records) replay(state, record);
    return { machine: create(options, state), application: { value: 0 } };
  }

  /**
   * The records that an initial member writes to an empty disk. Peers know the first disk's identity, but not that of a
   * wiped disk.
   */
  #bootstrapDisk(id: NodeId): RaftRecord[] {
    const count = (this.#bootstrapCounts.get(id) ?? 0) + 1;
    this.#bootstrapCounts.set(id, count);
    const first = count === 1;
    const others = first ? this.#initialMembers.filter((other) => other !== id) : [];
    const voters = this.#initialMembers.map((voter) => ({ id: voter, address: null }));
    return [
      { type: 'identity', identity: `disk ${count} of ${id}`, admitted: first, introduced: first },
      ...others.map((member) => ({ type: 'introduced', member, identity: `disk 1 of ${member}` }) as const),
      { type: 'configuration', index: 1, term: 1, data: configurationOf(voters) },
    ];
  }

  deliver(server: Server, output: RaftOutput): void {
    if (output.type === 'role' && output.role === 'leader') this.#leader = server.id;
    this.chronicle.happened(this.now, server, output);
    if (output.type === 'apply') {
      for (const entry of output.entries) server.application.value = valueOf(entry) ?? server.application.value;
      server.command({ type: 'applied', index: output.entries.at(-1)!.index });
    }
    if (output.type === 'readLog') {
      const { reader, from, to } = output;
      const entries = durableLog(server.disk.records).filter(({ index }) => from <= index && index <= to);
      server.command({ type: 'logRead', reader, entries });
    }
    if (output.type === 'denied') this.simulation.fault({ type: 'crash', node: server.id, downMs: Infinity });
  }

  written(server: Server, records: readonly RaftRecord[]): void {
    this.chronicle.written(this.now, server, records);
  }

  check(): void {}
}

/** Returns a link's key, which is the same in both directions. */
export function linkOf(a: NodeId, b: NodeId): string {
  return a < b ? `${a} ${b}` : `${b} ${a}`;
}

function bothWays(links: readonly (readonly [NodeId, NodeId])[]): [NodeId, NodeId][] {
  return links.flatMap(([a, b]): [NodeId, NodeId][] => [
    [a, b],
    [b, a],
  ]);
}
