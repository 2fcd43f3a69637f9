import type { Machine, NodeId } from 'quorate/core';
import { messagePackCodec } from 'quorate/codec';
import {
  create,
  initialState,
  packMessage,
  type KnownMember,
  type MemberMetadata,
  type MembershipCommand,
  type MembershipMachineOptions,
  type MembershipMessage,
  type MembershipOutput,
  type MembershipState,
} from 'quorate/membership';
import { Simulation, type TraceEvent } from 'quorate/testing';

/** An event that member `by` emitted about member `of`. */
export interface Observation {
  readonly at: number;
  readonly by: NodeId;
  readonly of: NodeId;
  /** `event` means that `by` received a broadcast from `of`. */
  readonly type: 'suspected' | 'failed' | 'updated' | 'event';
}

/** A member's state machine, or a wrapper around it. */
export type GroupMachine = Machine<MembershipMessage, MembershipCommand, MembershipOutput, never, MembershipState> & {
  readonly size: number;
};

/** Creates a member's state machine. */
export type MachineFactory = (options: MembershipMachineOptions, state: MembershipState) => GroupMachine;

/** The time allowed for members to discover each other. */
const SETTLE_MS = 120_000;

/** A simulated group of members. The network has a latency of 0.1 to 1 ms, and initially no loss. */
export class SimulatedGroup {
  readonly names: readonly NodeId[];
  /** The events emitted by all members, in order. */
  readonly said: Observation[] = [];
  /** The number of messages delivered. */
  messages = 0;
  /** The bytes received by a 1 % sample of the members. */
  bytes = 0;
  /** Called for each delivered message. */
  onMessage: ((from: NodeId, to: NodeId, message: MembershipMessage) => void) | null = null;
  readonly #machines = new Map<NodeId, GroupMachine>();
  readonly #simulation;
  readonly #indexes: ReadonlyMap<NodeId, number>;
  /** The members that know each other from the start. */
  #initialMembers: readonly KnownMember[] = [];

  /**
   * @param settleMs - the time allowed for discovery; `null` if all members know each other from the start
   * @param make - creates a member's state machine
   */
  constructor(
    size: number,
    options: Partial<MembershipMachineOptions>,
    seed: number,
    settleMs: number | null = SETTLE_MS,
    make: MachineFactory = create,
  ) {
    this.names = Array.from({ length: size }, (_, i) => `m${i}`);
    this.#indexes = new Map(this.names.map((name, i) => [name, i]));
    if (settleMs === null)
      this.#initialMembers = this.names.map((_, i) => {
        const { self } = initialState({ ...identityOf(i, 0), seed });
        return { update: { member: self, accuser: null }, suspicion: null, goneAt: Infinity };
      });
    const conditions = { latencyMs: [0.1, 1], delayed: 0, loss: 0, duplication: 0, clockDrift: 0 } as const;
    const peerNotices = settleMs !== null; // peer notices would need 6 GB for 10,000 members
    const sampledNames = new Set(this.names.filter((_, i) => i % 100 === 50));
    const onEvent = ({ node, what }: TraceEvent): void => {
      if (what.type !== 'message') return;
      this.messages++;
      const { from, message } = what as { type: string; from: NodeId; message: MembershipMessage };
      if (sampledNames.has(node)) this.bytes += bytesOf(message);
      this.onMessage?.(from, node, message);
    };
    this.#simulation = new Simulation<
      MembershipMessage,
      MembershipCommand,
      MembershipOutput,
      never,
      MembershipState,
      null,
      null
    >(
      { seed, nodes: this.names, conditions, onEvent, peerNotices },
      {
        start: (name) => {
          const fullOptions = { ...identityOf(this.#indexes.get(name)!, this.now), seed, ...options };
          const state = initialState(fullOptions);
          const machine = make(fullOptions, this.now === 0 ? { ...state, members: this.#knownTo(name) } : state);
          this.#machines.set(name, machine);
          return { machine, application: null };
        },
        deliver: ({ id }, output) => this.#record(id, output),
        check() {},
      },
    );
    this.#initialMembers = [];
    if (settleMs === null) return;
    for (const name of this.names) this.#join(name);
    this.run(settleMs);
  }

  get now(): number {
    return (this.#simulation as { readonly now: number } | undefined)?.now ?? 0;
  }

  /** Whether each member knows all others. */
  get isComplete(): boolean {
    return this.names.every((name) => this.#machines.get(name)!.size === this.names.length);
  }

  run(ms: number): void {
    this.#simulation.run(ms);
  }

  random(): number {
    return this.#simulation.random();
  }

  /** Crashes a member, which rejoins after `downMs`. */
  crash(name: NodeId, downMs: number): void {
    this.#simulation.fault({ type: 'crash', node: name, downMs });
    this.#simulation.after(downMs + 1, () => this.#join(name));
  }

  /** Updates a member's metadata. */
  describe(name: NodeId, metadata: MemberMetadata): void {
    this.#simulation.nodes.get(name)!.command({ type: 'describe', metadata });
  }

  /** Broadcasts an event from a member. */
  broadcast(name: NodeId, body: Uint8Array): void {
    this.#simulation.nodes.get(name)!.command({ type: 'tell', name: 'news', body, relays: null });
  }

  /** Sets the message loss rate. */
  lose(loss: number): void {
    this.#simulation.setConditions({ loss });
  }

  /** The number of pings that led to a suspicion. */
  get accusations(): number {
    return this.names.reduce((sum, name) => sum + this.#machines.get(name)!.state().counters.accused, 0);
  }

  #knownTo(name: NodeId): KnownMember[] {
    return this.#initialMembers.filter(({ update }) => update.member.name !== name);
  }

  #join(name: NodeId): void {
    const [first, second] = this.names;
    this.#simulation.nodes.get(name)!.command({ type: 'join', seeds: [name === first ? second! : first!] });
  }

  #record(by: NodeId, output: MembershipOutput): void {
    const { type } = output;
    if (type === 'event') this.said.push({ at: this.now, by, of: output.event.origin, type });
    if (type === 'suspected' || type === 'failed' || type === 'updated')
      this.said.push({ at: this.now, by, of: output.member.name, type });
  }
}

const codec = messagePackCodec();

/** The encoded size of a message, excluding transport overhead. */
export function bytesOf(message: MembershipMessage): number {
  return codec.encode(packMessage(message)).length;
}

function identityOf(index: number, now: number): Pick<MembershipMachineOptions, 'gpid' | 'name' | 'address'> {
  const port = 1 + index;
  const gpid = { ip: '10.0.0.1', port, startTimeUs: 1_700_000_000_000_000 + Math.floor(1000 * now), pid: 1 };
  return { gpid, name: `m${index}`, address: `10.0.0.1:${port}` };
}
