import { NOTHING, type Effects, type Input, type Machine, type NodeId } from '../../src/entries/core.ts';
import type { Member, MembershipChange } from '../../src/entries/host.ts';
import {
  configurationOf as newConfiguration,
  create,
  initialState,
  isEntry,
  replay,
  type Configuration,
  type Entry,
  type RaftCommand,
  type RaftMachine,
  type RaftMessage,
  type RaftOptions,
  type RaftRecord,
  type RaftState,
} from '../../src/entries/raft.ts';
import type { LeaderLogOutput } from '../../src/raft/leader-log/commands.ts';
import { voterIdsIn } from '../../src/raft/leader-log/configuration.ts';
import type { LeaderLogMessage } from '../../src/raft/leader-log/messages.ts';
import type { LeaderLogOptions } from '../../src/raft/leader-log/options.ts';
import type { LeaderLogState } from '../../src/raft/leader-log/state.ts';
import type { VoteMessage } from '../../src/raft/messages.ts';

/** A message of one type. */
export type Message<T extends RaftMessage['type']> = Extract<RaftMessage, { type: T }>;
/** An output of one type. */
export type Output<T extends LeaderLogOutput['type']> = Extract<LeaderLogOutput, { type: T }>;

/** The messages that a protocol adds to those of the log. */
interface Typed {
  readonly type: string;
}
type AnyMessage<Own> = Own | LeaderLogMessage;
type StepEffects<Own> = Effects<AnyMessage<Own>, LeaderLogOutput, RaftRecord>;

/** The factory functions for a protocol's machine. */
interface Module<Own, State, Options> {
  initialState(options: Options): State;
  create(options: Options, state: State): Machine<AnyMessage<Own>, RaftCommand, LeaderLogOutput, RaftRecord, State>;
}

/** The effects of one step, with helpers to query them. */
export class StepResult<Own extends Typed = VoteMessage> {
  readonly writes: readonly RaftRecord[];
  readonly messages: StepEffects<Own>['messages'];
  readonly outputs: readonly LeaderLogOutput[];

  constructor(effects: readonly StepEffects<Own>[]) {
    this.writes = effects.flatMap(({ writes }) => writes);
    this.messages = effects.flatMap(({ messages }) => messages);
    this.outputs = effects.flatMap(({ outputs }) => outputs.map(({ output }) => output));
  }

  /** The messages of a type, to one server or to all. */
  sent<T extends AnyMessage<Own>['type']>(type: T, to?: NodeId): Extract<AnyMessage<Own>, { type: T }>[] {
    const fits = this.messages.filter(({ message, to: other }) => message.type === type && (to ?? other) === other);
    return fits.map(({ message }) => message as Extract<AnyMessage<Own>, { type: T }>);
  }

  /** Which write each message of a type waits for. */
  after(type: AnyMessage<Own>['type']): number[] {
    return this.messages.filter(({ message }) => message.type === type).map(({ after }) => after);
  }

  /** The outputs of a type. */
  outputsOf<T extends LeaderLogOutput['type']>(type: T): Output<T>[] {
    return this.outputs.filter((output): output is Output<T> => output.type === type);
  }
}

/** The initial state of a scripted server. */
export interface InitialServerState {
  /**
   * The voters, including this server.
   * @defaultValue a, b, c
   */
  readonly members?: readonly NodeId[];
  /**
   * The outgoing voters of a joint configuration.
   * @defaultValue none
   */
  readonly outgoing?: readonly NodeId[];
  /** @defaultValue none */
  readonly learners?: readonly NodeId[];
  /** The term of each entry of its log, from index 1. @defaultValue an empty log */
  readonly log?: readonly number[];
  /** @defaultValue the term of the last entry */
  readonly term?: number;
  readonly votedFor?: NodeId;
  readonly committed?: number;
}

/** The initial state and options of a scripted Raft server. */
export interface ServerOptions extends InitialServerState, Partial<RaftOptions> {}

/** Members without an address. */
export function membersOf(ids: readonly NodeId[]): Member[] {
  return ids.map((id) => ({ id, address: null }));
}

/** The configuration of these members, joint if some are outgoing. */
export function configurationOf(
  voters: readonly NodeId[],
  { outgoing = [], learners = [] }: { outgoing?: readonly NodeId[]; learners?: readonly NodeId[] } = {},
): Configuration {
  return { ...newConfiguration(membersOf(voters), membersOf(learners)), outgoing: membersOf(outgoing) };
}

/** A log entry that holds a configuration. */
export function configurationEntry(index: number, term: number, data: Configuration): Entry {
  return { type: 'configuration', index, term, data };
}

/** Formats a configuration: `a b`, `a b|c d` while it is joint, `a b +e` with a learner. */
export function formatConfiguration({ voters, outgoing, learners }: Configuration): string {
  const ids = (members: readonly Member[]): string => members.map(({ id }) => id).join(' ');
  const joint = outgoing.length > 0 ? `|${ids(outgoing)}` : '';
  return `${ids(voters)}${joint}${learners.map(({ id }) => ` +${id}`).join('')}`;
}

/** A command entry whose single byte is its term. */
export function entry(index: number, term: number): Entry {
  return { type: 'command', index, term, data: Uint8Array.of(term) };
}

/** Entries that follow index `after`, one for each term. */
export function entries(after: number, ...terms: readonly number[]): Entry[] {
  return terms.map((term, i) => entry(after + 1 + i, term));
}

/** A machine that the test drives step by step. Time advances and writes complete only on request. */
export abstract class ScriptedServer<
  Own extends Typed,
  State extends LeaderLogState,
  Options extends LeaderLogOptions,
> {
  readonly id: NodeId;
  readonly options: Options;
  machine: Machine<AnyMessage<Own>, RaftCommand, LeaderLogOutput, RaftRecord, State>;
  now = 0;
  /** The number of the last write that the machine issued. */
  written = 0;
  /** The simulated journal: the latest entry at each index. */
  readonly journal = new Map<number, Entry>();

  constructor(protocol: Module<Own, State, Options>, id: NodeId, options: InitialServerState & Partial<Options>) {
    const { members = ['a', 'b', 'c'], outgoing, learners, log = [], term, votedFor, committed = 0, ...rest } = options;
    this.id = id;
    this.options = { electionTimeoutMs: 100, heartbeatIntervalMs: 10, ...rest, id } as unknown as Options;
    const state = protocol.initialState(this.options);
    const configuration = configurationOf(members, { outgoing: outgoing ?? [], learners: learners ?? [] });
    state.configurations = [{ index: 0, configuration }];
    for (const item of entries(0, ...log)) {
      replay(state, item);
      this.journal.set(item.index, item);
    }
    const currentTerm = Math.max(term ?? 0, log.at(-1) ?? 0);
    replay(state, { type: 'hardState', term: currentTerm, votedFor: votedFor ?? null });
    state.commitIndex = state.applying = state.lastApplied = committed;
    this.machine = protocol.create(this.options, state);
    this.step({ type: 'wake' });
  }

  get state(): State {
    return this.machine.state();
  }

  /** The term of each entry in the log that is in memory. */
  get terms(): number[] {
    return this.state.log.entries.map(({ term }) => term);
  }

  /** The configuration in force. */
  get configuration(): Configuration {
    return this.state.configurations.at(-1)!.configuration;
  }

  /** Processes the inputs and drains the effects, as a host does at the end of a turn. */
  step(...inputs: readonly Input<AnyMessage<Own>, RaftCommand>[]): StepResult<Own> {
    for (const input of inputs) this.machine.step(input, this.now);
    const all: StepEffects<Own>[] = [];
    for (let effects = this.machine.take(); effects !== NOTHING; effects = this.machine.take()) {
      all.push(effects);
      this.written += effects.writes.length;
      for (const record of effects.writes) if (isEntry(record)) this.journal.set(record.index, record);
    }
    return new StepResult<Own>(all);
  }

  receive(from: NodeId, message: AnyMessage<Own>): StepResult<Own> {
    return this.step({ type: 'message', from, message });
  }

  command(command: RaftCommand): StepResult<Own> {
    return this.step({ type: 'command', command });
  }

  /** Marks the writes up to `upTo` as durable; by default all of them. */
  stored(upTo = this.written): StepResult<Own> {
    return this.step({ type: 'stored', upTo });
  }

  /** Lets time pass and wakes the machine. */
  pass(ms: number): StepResult<Own> {
    this.now += ms;
    return this.step({ type: 'wake' });
  }

  /** Waits for the next deadline of the machine. */
  passToWake(): StepResult<Own> {
    return this.pass(Math.max(0, this.machine.wakeAt - this.now));
  }

  /** Proposes one single-byte command per argument. */
  propose(...payloads: readonly number[]): StepResult<Own> {
    return this.command({ type: 'propose', id: 1, payloads: payloads.map((byte) => Uint8Array.of(byte)) });
  }

  /** Requests a membership change. */
  change(change: MembershipChange, id = 1): StepResult<Own> {
    return this.command({ type: 'changeMembers', id, change });
  }

  /** @throws Error for a leader, which never campaigns */
  expectNotToLead(): void {
    if (this.state.role === 'leader') throw new Error(`${this.id} leads already`);
  }

  /** Makes this server the leader. All its writes become durable, except the no-op that starts its term. */
  abstract elect(): StepResult<Own>;

  /** Delivers an append. By default it has the current term and follows this server's last entry. */
  append(from: NodeId, message: Partial<Message<'appendEntries'>> = {}): StepResult<Own> {
    const { log, currentTerm } = this.state;
    const prevLogIndex = message.prevLogIndex ?? log.lastIndex;
    const prevLogTerm = message.prevLogTerm ?? this.journal.get(prevLogIndex)?.term ?? 0;
    const defaults = { term: Math.max(1, currentTerm), entries: [], leaderCommit: 0, round: 0 };
    return this.receive(from, { type: 'appendEntries', ...defaults, ...message, prevLogIndex, prevLogTerm });
  }

  /** Elects this server and has every peer acknowledge the no-op that starts its term. */
  lead(): this {
    this.elect();
    this.stored();
    for (const { id } of this.state.peers) this.accept(id, this.state.log.lastIndex);
    return this;
  }

  /** Delivers a follower's acknowledgement up to `matchIndex`; by default of the whole log. */
  accept(from: NodeId, matchIndex = this.state.log.lastIndex, round = 0): StepResult<Own> {
    const { currentTerm: term } = this.state;
    return this.receive(from, { type: 'appendEntriesReply', success: true, term, matchIndex, round });
  }
}

/** A scripted Raft server. */
export class Server extends ScriptedServer<VoteMessage, RaftState, RaftOptions> {
  declare machine: RaftMachine;

  constructor(id: NodeId, options: ServerOptions = {}) {
    super({ initialState, create }, id, options);
  }

  /** Starts a campaign and grants it every vote. */
  elect(): StepResult {
    this.expectNotToLead();
    this.now = Math.max(this.now, this.state.timers.election);
    this.step({ type: 'wake' });
    const others = voterIdsIn(this.configuration).filter((id) => id !== this.id);
    for (const id of others) {
      if (this.state.role !== 'preCandidate') break;
      const campaignTerm = this.state.currentTerm + 1;
      this.receive(id, { type: 'preVoteReply', term: campaignTerm - 1, campaignTerm, granted: true });
    }
    this.stored();
    let taken = new StepResult<VoteMessage>([]);
    for (const id of others) {
      if (this.state.role !== 'candidate') break;
      taken = this.receive(id, { type: 'requestVoteReply', term: this.state.currentTerm, voteGranted: true });
    }
    if (this.state.role !== 'leader') throw new Error(`${this.id} was not elected`);
    return taken;
  }
}

interface Envelope<Own> {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: AnyMessage<Own>;
}

/** Servers whose messages reach each other in order, whose disks answer at once, and whose hosts apply at once. */
export class ScriptedGroup<Own extends Typed, TServer extends ScriptedServer<Own, LeaderLogState, LeaderLogOptions>> {
  readonly servers: ReadonlyMap<NodeId, TServer>;
  /** Every message that arrived. */
  readonly letters: Envelope<Own>[] = [];
  /** The outputs of all servers. */
  readonly outputs: { readonly id: NodeId; readonly output: LeaderLogOutput }[] = [];
  /** Selects messages to drop, in addition to those of partitioned servers. */
  lose: (envelope: Envelope<Own>) => boolean = () => false;
  readonly #isolated = new Set<NodeId>();
  #inFlight: Envelope<Own>[] = [];

  constructor(...servers: readonly TServer[]) {
    this.servers = new Map(servers.map((server) => [server.id, server]));
  }

  /** Sends a command to a server and delivers all resulting messages. */
  command(id: NodeId, command: RaftCommand): void {
    this.settle(id, this.servers.get(id)!.command(command));
  }

  /** A server's outputs of the given type. */
  outputsOf<T extends LeaderLogOutput['type']>(id: NodeId, type: T): Output<T>[] {
    const own = this.outputs.filter((item) => item.id === id).map(({ output }) => output);
    return own.filter((output): output is Output<T> => output.type === type);
  }

  /** Partitions the servers, dropping all their messages. Messages to members outside the group are always dropped. */
  isolate(...ids: readonly NodeId[]): void {
    for (const id of ids) this.#isolated.add(id);
  }

  /** Heals all links. */
  heal(): void {
    this.#isolated.clear();
    this.lose = () => false;
  }

  /** Carries out a server's effects and delivers messages until none are left. */
  settle(id: NodeId, taken: StepResult<Own>): void {
    this.#carryOut(id, taken);
    for (let envelope = this.#inFlight.shift(); envelope !== undefined; envelope = this.#inFlight.shift()) {
      const server = this.servers.get(envelope.to);
      const lost = this.#isolated.has(envelope.from) || this.#isolated.has(envelope.to) || this.lose(envelope);
      if (server === undefined || lost) continue;
      this.letters.push(envelope);
      if (this.letters.length > 10_000) throw new Error('the servers talk for ever');
      this.#carryOut(envelope.to, server.receive(envelope.from, envelope.message));
    }
  }

  /** Advances all clocks to the server's election timeout, and lets it campaign. */
  campaign(id: NodeId): void {
    const server = this.servers.get(id)!;
    server.expectNotToLead();
    for (const other of this.servers.values()) other.now = Math.max(other.now, server.state.timers.election);
    this.settle(id, server.step({ type: 'wake' }));
  }

  /** Lets the leader send its next heartbeat. */
  heartbeat(id: NodeId): void {
    const server = this.servers.get(id)!;
    if (server.state.role !== 'leader') throw new Error(`${id} does not lead`);
    server.now = Math.max(server.now, server.state.timers.heartbeat);
    this.settle(id, server.step({ type: 'wake' }));
  }

  /** How many messages of a type arrived. */
  count(type: AnyMessage<Own>['type'], to?: NodeId): number {
    return this.letters.filter((envelope) => envelope.message.type === type && (to ?? envelope.to) === envelope.to)
      .length;
  }

  #carryOut(id: NodeId, taken: StepResult<Own>): void {
    for (const { to, message } of taken.messages) this.#inFlight.push({ from: id, to, message });
    const server = this.servers.get(id)!;
    if (taken.writes.length > 0) this.#carryOut(id, server.stored());
    for (const output of taken.outputs) {
      this.outputs.push({ id, output });
      this.#answer(server, output);
    }
  }

  #answer(server: TServer, output: LeaderLogOutput): void {
    if (output.type === 'apply') {
      this.#carryOut(server.id, server.command({ type: 'applied', index: output.entries.at(-1)!.index }));
    } else if (output.type === 'readLog') {
      const { reader, from, to } = output;
      const found = Array.from({ length: to - from + 1 }, (_, i) => server.journal.get(from + i)!);
      this.#carryOut(server.id, server.command({ type: 'logRead', reader, entries: found }));
    }
  }
}

/** A group of scripted Raft servers. */
export class Group extends ScriptedGroup<VoteMessage, Server> {}
