import type { NodeId } from '../../../src/entries/core.ts';
import { type Membership, type MembershipChange } from '../../../src/entries/host.ts';
import type {
  LogEntry,
  MultiPaxosCommand,
  MultiPaxosMachine,
  MultiPaxosMessage,
  MultiPaxosOptions,
  MultiPaxosOutput,
  MultiPaxosRecord,
  MultiPaxosState,
  SnapshotHeader,
} from '../../../src/entries/paxos/core.ts';
import type * as Paxos from '../../../src/entries/paxos/core.ts';
import { flexible, isQuorum, majority, type FlexibleSystem } from '../../../src/entries/quorum.ts';
import {
  InvariantViolation,
  type Scenario,
  type SimulatedDisk,
  type SimulatedHost,
} from '../../../src/entries/testing.ts';
import { idsOf } from '../../../src/host/driver/members.ts';
import { flowControlOf, flowControlProblem } from '../../host/consensus/flow-control.ts';

/** The module under test: the real one, or a copy with a bug. */
export type PaxosModule = Pick<
  typeof Paxos,
  'createMultiPaxos' | 'initialMultiPaxosState' | 'replayMultiPaxos' | 'replayMultiPaxosSnapshot'
>;

/** The command that every member proposes as the first of the log. */
const FIRST_COMMAND = payload(0);

type Random = () => number;
type Disk = SimulatedDisk<MultiPaxosRecord, SnapshotHeader>;
type Host = SimulatedHost<MultiPaxosCommand, MultiPaxosRecord, MultiPaxosState, null, SnapshotHeader>;

/** How a cluster is set up. */
export interface Setup {
  /** The initial members. */
  readonly founders: readonly NodeId[];
  /** Nodes that may be added later. */
  readonly spares: readonly NodeId[];
  /** Whether all initial members know each other's journals at the start, or have yet to introduce themselves. */
  readonly founded: boolean;
  readonly options: Omit<MultiPaxosOptions, 'id'>;
  /** Limits messages to and from `node` to `maxBytes`, until `untilMs`. */
  readonly small?: { readonly node: NodeId; readonly maxBytes: number; readonly untilMs: number } | null;
}

/** Counts events to show that the runs exercised the protocol: an idle cluster violates no invariant. */
export class MultiPaxosStats {
  elections = 0;
  chosen = 0;
  noops = 0;
  reads = 0;
  changes = 0;
  snapshots = 0;
  installed = 0;
  /** Snapshots requested because an entry exceeded a member's message size limit. */
  needed = 0;
  /** Runs that ended with enough members for liveness to be required. */
  recovered = 0;
}

const nameOf = ({ type, index, ballot }: LogEntry): string => `${type} ${index} of ${ballot.round}.${ballot.proposer}`;

/**
 * A Multi-Paxos cluster under faults. Checks agreement (one value per slot, on every member), validity (the value was
 * proposed), integrity (applied once, in order, without gaps), that no member rolls back applied entries, and that a
 * read sees every entry applied anywhere before it. After healing, checks that one member leads and that all have the
 * same log.
 */
export class MultiPaxosCluster implements Scenario<
  MultiPaxosMessage,
  MultiPaxosCommand,
  MultiPaxosOutput,
  MultiPaxosRecord,
  MultiPaxosState,
  SnapshotHeader
> {
  readonly #paxos: PaxosModule;
  readonly #setup: Setup;
  readonly #stats: MultiPaxosStats;
  readonly #log: LogEntry[] = [];
  /** The last applied index of each node. */
  readonly #applied = new Map<NodeId, number>();
  readonly #disks = new Map<NodeId, Disk>();
  /** Nodes that are writing a checkpoint. A journal accepts one checkpoint at a time. */
  readonly #storing = new Set<NodeId>();
  readonly #proposed = new Set<number>([readNumber(FIRST_COMMAND)]);
  readonly #reads = new Map<number, number>();
  readonly #bootstrapCounts = new Map<NodeId, number>();
  #leader: Host | null = null;
  #next = 0;
  #starts = 0;

  constructor(paxos: PaxosModule, setup: Setup, stats: MultiPaxosStats) {
    this.#paxos = paxos;
    this.#setup = setup;
    this.#stats = stats;
  }

  start(id: NodeId, disk: Disk): MultiPaxosMachine {
    const paxos = this.#paxos;
    const { founders, options } = this.#setup;
    const nodeOptions = {
      ...flowControlOf(options.seed ?? 0),
      ...options,
      id,
      incarnation: ++this.#starts,
    };
    const state = paxos.initialMultiPaxosState(nodeOptions);
    state.firstCommand = FIRST_COMMAND;
    const blank = disk.records.length === 0 && disk.checkpoint === null;
    if (blank && founders.includes(id)) disk.records.push(...this.#bootstrapRecords(id));
    if (disk.checkpoint !== null) paxos.replayMultiPaxosSnapshot(state, disk.checkpoint);
    for (const record of disk.records) paxos.replayMultiPaxos(state, record);
    this.#applied.set(id, disk.checkpoint?.index ?? 0);
    this.#disks.set(id, disk);
    this.#storing.delete(id);
    const machine = paxos.createMultiPaxos(nodeOptions, state);
    if (this.#setup.small) this.#dropOversized(id, machine, this.#setup.small);
    return machine;
  }

  check(host: Host): void {
    const problem = flowControlProblem(host.state());
    if (problem !== undefined) throw new InvariantViolation(`on ${host.id}, ${problem}`);
  }

  /** Simulates a transport size limit: drops oversized messages and reports the limit to the machine. */
  #dropOversized(id: NodeId, machine: MultiPaxosMachine, small: NonNullable<Setup['small']>): void {
    const [step, take] = [machine.step.bind(machine), machine.take.bind(machine)];
    const others = id === small.node ? [...this.#setup.founders, ...this.#setup.spares] : [small.node];
    let now = 0;
    let isOver = false;
    const limit = (peer: NodeId, maxBytes: number): void => {
      step({ type: 'command', command: { type: 'limit', peer, maxBytes } }, now);
    };
    machine.step = (input, at) => {
      now = at;
      step(input, at);
      if (isOver || at < small.untilMs) return;
      isOver = true;
      for (const peer of others) limit(peer, Infinity);
    };
    machine.take = () => {
      const effects = take();
      const fits = ({ to, message }: (typeof effects.messages)[number]): boolean =>
        isOver || (id !== small.node && to !== small.node) || sizeOf(message) <= small.maxBytes;
      if (effects.messages.every(fits)) return effects;
      for (const outgoing of effects.messages) if (!fits(outgoing)) limit(outgoing.to, small.maxBytes);
      return { ...effects, messages: effects.messages.filter(fits) };
    };
  }

  /** Returns the bootstrap records for a member's new or wiped disk. */
  #bootstrapRecords(id: NodeId): MultiPaxosRecord[] {
    const { founders, founded } = this.#setup;
    const count = (this.#bootstrapCounts.get(id) ?? 0) + 1;
    this.#bootstrapCounts.set(id, count);
    const voters = founders.map((voter) => ({ id: voter, address: null }));
    const membership: Membership = { voters, learners: [] };
    const admitted = founded && count === 1;
    const own: MultiPaxosRecord = { type: 'founding', membership, identity: `disk ${count} of ${id}`, admitted };
    if (!admitted) return [own];
    const others = founders.filter((other) => other !== id);
    const known = others.map((member) => ({ type: 'acquaintance', member, identity: `disk 1 of ${member}` }) as const);
    return [own, { type: 'introduced' }, ...known];
  }

  /** Sends most commands to the leader, and the rest to any host. */
  command(anyHost: Host, random: Random): null {
    const leader = random() < 0.8 ? this.#leader : null;
    const host = leader?.up === true ? leader : anyHost;
    host.command(this.#request(host, random));
    return null;
  }

  #request(host: Host, random: Random): MultiPaxosCommand {
    const id = ++this.#next;
    const kind = random();
    if (kind < 0.3) {
      this.#reads.set(id, this.#log.length);
      return { type: 'read', id };
    }
    if (kind < 0.4) return { type: 'snapshot', index: this.#indexToCover(host) };
    if (kind < 0.5 && this.#setup.spares.length > 0) {
      return { type: 'changeMembers', id, change: this.#drawChange(random) };
    }
    const isLarge = Boolean(this.#setup.small) && random() < 0.05;
    const payloads = Array.from({ length: 1 + Math.floor(random() * 3) }, (_, i) => payload(id * 4 + i, isLarge));
    for (const data of payloads) this.#proposed.add(readNumber(data));
    return { type: 'propose', id, payloads };
  }

  /** Hosts take no snapshot before a command was applied. */
  #indexToCover({ id }: Host): number {
    const index = this.#applied.get(id)!;
    return this.#log.slice(0, index).some((entry) => entry.type === 'command') ? index : 0;
  }

  #drawChange(random: Random): MembershipChange {
    const nodes = [...this.#setup.founders, ...this.#setup.spares];
    const member = { id: nodes[Math.floor(random() * nodes.length)]!, address: null };
    const kind = random();
    if (kind < 0.3) return { type: 'add', member, as: 'voter' };
    if (kind < 0.4) return { type: 'add', member, as: 'learner' };
    if (kind < 0.7) return { type: 'remove', member: member.id };
    const some = (share: number): Membership['voters'] =>
      nodes.filter(() => random() < share).map((id) => ({ id, address: null }));
    return { type: 'set', voters: some(0.6), learners: some(0.2) };
  }

  deliver(host: Host, output: MultiPaxosOutput): void {
    switch (output.type) {
      case 'apply':
        return this.#apply(host, output.entries);
      case 'snapshotNeeded':
        this.#stats.needed++;
        return host.command({ type: 'snapshot', index: this.#indexToCover(host) });
      case 'readLog':
        return this.#readLog(host, output);
      case 'readable':
        return this.#readable(output);
      case 'checkpoint':
        return this.#checkpoint(host, output);
      case 'fetchCheckpoint':
        return this.#fetchCheckpoint(host, output);
      case 'membersChanged':
        this.#stats.changes++;
        return;
      case 'role':
        if (output.role !== 'leader') return;
        this.#leader = host;
        this.#stats.elections++;
        return;
      default: // other outputs need no handling
    }
  }

  #apply(host: Host, entries: readonly LogEntry[]): void {
    for (const entry of entries) {
      const last = this.#applied.get(host.id)!;
      if (entry.index !== last + 1) throw new InvariantViolation(`${host.id} applies ${entry.index} after ${last}`);
      this.#learn(entry);
      this.#applied.set(host.id, entry.index);
    }
    host.command({ type: 'applied', index: entries.at(-1)!.index }, 1);
  }

  #learn(entry: LogEntry): void {
    const known = this.#log[entry.index - 1];
    if (known !== undefined) {
      if (nameOf(known) === nameOf(entry)) return;
      throw new InvariantViolation(`both ${nameOf(known)} and ${nameOf(entry)} are chosen`);
    }
    if (entry.index !== this.#log.length + 1) throw new InvariantViolation(`${nameOf(entry)} is applied after a gap`);
    if (entry.type === 'command' && this.#log.every(({ type }) => type !== 'command')) {
      if (entry.data !== FIRST_COMMAND) throw new InvariantViolation(`the log begins with ${nameOf(entry)}`);
    }
    this.#log.push(entry);
    this.#stats.chosen++;
    if (entry.type === 'noop') this.#stats.noops++;
    if (entry.type === 'command' && !this.#proposed.has(readNumber(entry.data))) {
      throw new InvariantViolation(`nobody proposed ${nameOf(entry)}`);
    }
  }

  #readLog(host: Host, { reader, from, to }: MultiPaxosOutput & { type: 'readLog' }): void {
    const entries = host.disk.records.flatMap((record) => {
      return record.type === 'vote' && record.number >= from && record.number <= to ? [record.entry] : [];
    });
    host.command({ type: 'logRead', reader, entries: entries.slice(0, 5) }, 2);
  }

  #readable({ id, index }: MultiPaxosOutput & { type: 'readable' }): void {
    this.#stats.reads++;
    const least = this.#reads.get(id)!;
    if (index < least) throw new InvariantViolation(`a read sees ${index} entries of ${least}`);
  }

  #checkpoint(host: Host, { header, keepFrom, carry }: MultiPaxosOutput & { type: 'checkpoint' }): void {
    const { index, firstIndex } = header;
    if (this.#storing.has(host.id)) return;
    this.#replace(host, header, keepFrom, carry, () => {
      this.#stats.snapshots++;
      host.command({ type: 'compacted', index, firstIndex });
    });
  }

  #fetchCheckpoint(host: Host, output: MultiPaxosOutput & { type: 'fetchCheckpoint' }): void {
    const { from, index: least, keepFrom, carry } = output;
    const theirs = this.#disks.get(from)!.checkpoint;
    if (theirs === null || theirs.index < least || this.#storing.has(host.id))
      return host.command({ type: 'installFailed' }, 5);
    const { index, membership } = theirs;
    const header = { index, firstIndex: index + 1, voteCount: keepFrom - 1, membership };
    this.#replace(host, header, keepFrom, carry, () => {
      this.#stats.installed++;
      if (this.#applied.get(host.id)! > index) throw new InvariantViolation(`${host.id} goes back to ${index}`);
      this.#applied.set(host.id, index);
      host.command({ type: 'installed', index, membership }, 2);
    });
  }

  /** Writes a checkpoint. `carry` replaces the non-vote records appended so far; later records are kept. */
  #replace(
    { id, disk }: Host,
    header: SnapshotHeader,
    keepFrom: number,
    carry: readonly MultiPaxosRecord[],
    done: () => void,
  ): void {
    const gone = new Set([...disk.records, ...disk.pending()].filter(({ type }) => type !== 'vote'));
    const keep = (record: MultiPaxosRecord): boolean =>
      record.type === 'vote' ? record.number >= keepFrom : !gone.has(record);
    this.#storing.add(id);
    disk.replace({ checkpoint: header, keep, carry }, () => {
      this.#storing.delete(id);
      done();
    });
  }

  healed(hosts: readonly Host[]): void {
    const survivors = hosts.filter((host) => host.state().admitted);
    if (!this.#canRecover(survivors)) return;
    this.#stats.recovered++;
    const leaders = survivors.filter((host) => host.state().role === 'leader');
    if (leaders.length !== 1) throw new InvariantViolation(`${leaders.length} nodes lead after all is healed`);
    const { voters, learners } = leaders[0]!.state().memberships.at(-1)!.data;
    const members = idsOf(voters, learners);
    for (const { id } of survivors) {
      const applied = this.#applied.get(id)!;
      if (!members.includes(id) || applied === this.#log.length) continue;
      throw new InvariantViolation(`${id} has ${applied} of ${this.#log.length}`);
    }
  }

  /** Whether the surviving hosts form a quorum in every membership that may apply: chosen, known or still in a log. */
  #canRecover(survivors: readonly Host[]): boolean {
    const ids = survivors.map(({ id }) => id);
    const { quorums = majorities } = this.#setup.options;
    const voted = survivors.flatMap((host) => host.state().log.entries);
    const entries = [...this.#log, ...voted].filter((entry) => entry?.type === 'membership');
    const known = survivors.map((host) => host.state().memberships.at(-1)!);
    const oldest = Math.min(...known.filter(({ index }) => index > 0).map(({ index }) => index));
    return [...known, ...entries.filter(({ index }) => index >= oldest)].every(({ data: { voters } }) => {
      if (voters.length === 0) return true;
      const { phase1, phase2 } = quorums(idsOf(voters));
      return isQuorum(phase1, ids) && isQuorum(phase2, ids);
    });
  }
}

function majorities(voters: readonly NodeId[]): FlexibleSystem {
  return flexible({ phase1: majority(voters), phase2: majority(voters) });
}

/** The approximate size of a message in bytes, excluding its fixed overhead. */
function sizeOf(message: MultiPaxosMessage): number {
  const votes = message.type === 'promised' ? message.votes.map(({ entry }) => entry) : [];
  const entries = message.type === 'accept' ? message.entries : votes;
  const bytes = entries.map((entry) => (entry.type === 'command' ? entry.data.length : 0));
  return bytes.length === 1 ? bytes[0]! : bytes.reduce((sum, one) => sum + one + 13, 0);
}

function payload(number: number, isLarge = false): Uint8Array {
  const data = new Uint8Array(isLarge ? 200 : 4);
  new DataView(data.buffer).setUint32(0, number);
  return data;
}

function readNumber(data: Uint8Array): number {
  return new DataView(data.buffer, data.byteOffset).getUint32(0);
}
