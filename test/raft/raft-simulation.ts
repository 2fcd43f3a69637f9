import type { Machine, NodeId } from '../../src/entries/core.ts';
import { configurationOf, isEntry } from '../../src/entries/raft.ts';
import type * as Raft from '../../src/entries/raft.ts';
import {
  InvariantViolation,
  Simulation,
  type SimulatedHost,
  type SimulatedProtocol,
  type TraceEvent,
} from '../../src/entries/testing.ts';
import type { ZabMessage, ZabOptions } from '../../src/entries/zab.ts';
import type { LeaderLogOutput } from '../../src/raft/leader-log/commands.ts';
import type { LeaderLogState } from '../../src/raft/leader-log/state.ts';
import { flowControlOf, flowControlProblem } from '../host/consensus/flow-control.ts';
import { PrimaryOrderChecker } from './primaries.ts';
import { FIRST_COMMAND, hasQuorum, RaftInvariants } from './raft-invariants.ts';
import type { ChangeAction, ClientAction, LeaderCrash, MembershipChange, Scenario } from './raft-scenario.ts';
import { RequestTracker, type Request } from './request-tracker.ts';

/** A Raft or Zab message. */
export type LogMessage = Raft.RaftMessage | ZabMessage;

/** A Raft or Zab machine. */
export type LogMachine = Machine<LogMessage, Raft.RaftCommand, LeaderLogOutput, Raft.RaftRecord, LeaderLogState>;

/** The module under test, Raft or Zab: the sources, or a copy with a bug planted in it. */
export interface LogModule extends Pick<typeof Raft, 'replay' | 'replaySnapshot'> {
  initialState(options: Raft.RaftOptions & ZabOptions): LeaderLogState;
  create(options: Raft.RaftOptions & ZabOptions, state: LeaderLogState): LogMachine;
}

/** The simulated state machine: a digest of all applied entries, in order. */
export interface Application {
  index: number;
  digest: number;
  /** Whether a command was applied: hosts take no snapshot before. */
  hasCommands: boolean;
  /** The snapshot that the machine is to store. */
  snapshot: { index: number; digest: number } | null;
  /** The chunks received so far of the leader's snapshot. */
  incoming: Uint8Array[];
}

/** A checkpoint on a simulated disk. */
export interface Checkpoint {
  readonly header: Raft.SnapshotHeader;
  readonly bytes: Uint8Array;
}

/** A node of the simulated cluster. */
export type Host = SimulatedHost<Raft.RaftCommand, Raft.RaftRecord, LeaderLogState, Application, Checkpoint>;

/** The statistics of a simulation run. */
export interface RunResult {
  readonly seed: number;
  readonly steps: number;
  readonly simulatedMs: number;
  readonly trace: number;
  readonly elections: number;
  readonly committed: number;
  readonly installed: number;
  /** Whether enough disks were left for liveness to be required. */
  readonly recoverable: boolean;
  /** The number of completed membership changes. */
  readonly changes: number;
  /** The number of completed leadership transfers. */
  readonly transfers: number;
  /** Updates of primaries that were delivered. */
  readonly updates: number;
  /** The number of overload refusals in the middle of a primary's sequence of updates. */
  readonly overloads: number;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/**
 * Runs a cluster through a scenario's faults, heals it, and checks that all members then apply new proposals. An
 * invariant violation is rethrown with the seed and the most recent events.
 */
export function runScenario(scenario: Scenario, protocol: LogModule, onEvent?: (event: TraceEvent) => void): RunResult {
  return runCluster(new LogCluster(scenario, protocol, onEvent));
}

/** Like {@link runScenario}, but for a custom cluster. */
export function runCluster(cluster: LogCluster): RunResult {
  try {
    cluster.run();
  } catch (error) {
    const { steps, now } = cluster.simulation;
    throw new SimulationFailure(cluster.scenario, steps, now, cluster.simulation.describeRecent(), error as Error);
  }
  return cluster.result();
}

/** An invariant violation, with the events that led up to it. */
export class SimulationFailure extends Error {
  readonly scenario: Scenario;
  readonly steps: number;
  /** The time of the violation, in simulated milliseconds. */
  readonly at: number;
  readonly recent: string;

  constructor(scenario: Scenario, steps: number, at: number, recent: string, cause: Error) {
    super(`seed ${scenario.seed}, step ${steps}: ${cause.message}`, { cause });
    this.scenario = scenario;
    this.steps = steps;
    this.at = at;
    this.recent = recent;
  }
}

/** The servers of a scenario with their hosts, clients and operators. */
export class LogCluster implements SimulatedProtocol<
  LogMessage,
  Raft.RaftCommand,
  LeaderLogOutput,
  Raft.RaftRecord,
  LeaderLogState,
  Application,
  Checkpoint
> {
  readonly simulation;
  readonly scenario: Scenario;
  readonly #protocol: LogModule;
  readonly #invariants: RaftInvariants;
  readonly #requests = new RequestTracker();
  readonly #primaries = new PrimaryOrderChecker();
  /** How many times each member has started on a blank disk. */
  readonly #bootstrapCounts = new Map<NodeId, number>();
  /** Members that were denied after restarting with a lost journal. */
  readonly #denied = new Set<NodeId>();
  #starts = 0;
  #healed = false;
  #sizeLimit: Scenario['small'];
  #recoverable = true;
  #elections = 0;
  #proposals = 0;
  #installed = 0;
  #changes = 0;
  #transfers = 0;

  constructor(
    scenario: Scenario,
    protocol: LogModule,
    onEvent?: (event: TraceEvent) => void,
    invariants = new RaftInvariants(),
  ) {
    this.scenario = scenario;
    this.#invariants = invariants;
    this.#sizeLimit = scenario.small;
    this.#protocol = protocol;
    const { seed, ids, spares, conditions, faults } = scenario;
    const events = onEvent === undefined ? {} : { onEvent };
    this.simulation = new Simulation({ seed, nodes: [...ids, ...spares], conditions, faults, ...events }, this);
  }

  run(): void {
    this.#actNext(0);
    this.simulation.run(this.scenario.faultyMs);
    this.#healed = true;
    this.simulation.heal();
    this.#raiseLimit();
    this.#keepProposing();
    this.simulation.run(2000);
    this.#recoverable = this.canRecover();
    if (!this.#recoverable) return;
    this.#cancelStuckChanges();
    const { committed } = this.#invariants;
    this.#runWhileProgressing(committed + 1);
    this.#requireProgress(committed);
  }

  result(): RunResult {
    const { steps, now: simulatedMs, trace } = this.simulation;
    const { elections, committed } = this.#invariants;
    const { updates, overloads } = this.#primaries;
    const counts = {
      installed: this.#installed,
      changes: this.#changes,
      transfers: this.#transfers,
      updates,
      overloads,
    };
    const recoverable = this.#recoverable;
    return { seed: this.scenario.seed, steps, simulatedMs, trace, elections, committed, recoverable, ...counts };
  }

  start(id: NodeId, disk: Host['disk']): { machine: LogMachine; application: Application } {
    const protocol = this.#protocol;
    const { seed, ids, spares, priorities } = this.scenario;
    const electionPriority = priorities[[...ids, ...spares].indexOf(id)]!;
    const incarnation = ++this.#starts;
    const options = {
      id,
      seed,
      incarnation,
      electionPriority,
      ...flowControlOf(seed),
      ...this.scenario.options,
    };
    const state = protocol.initialState(options);
    state.firstCommand = FIRST_COMMAND;
    const application: Application = { index: 0, digest: 0, hasCommands: false, snapshot: null, incoming: [] };
    if (disk.checkpoint !== null) {
      protocol.replaySnapshot(state, disk.checkpoint.header);
      restore(application, disk.checkpoint.bytes);
    }
    const blank = disk.records.length === 0 && disk.checkpoint === null;
    if (blank && ids.includes(id)) disk.records.push(...this.#bootstrapRecords(id));
    for (const record of disk.records) protocol.replay(state, record);
    const machine = protocol.create(options, state);
    if (this.#sizeLimit !== null) this.#dropOversized(id, machine);
    return { machine, application };
  }

  /** Simulates a transport size limit: drops oversized messages and reports the limit to the machine. */
  #dropOversized(id: NodeId, machine: LogMachine): void {
    const take = machine.take.bind(machine);
    machine.take = () => {
      const effects = take();
      const small = this.#sizeLimit;
      if (small === null) return effects;
      const messages = effects.messages.filter(({ to, message }) => {
        if ((id !== small.node && to !== small.node) || sizeOf(message) <= small.maxBytes) return true;
        const host = this.simulation.nodes.get(id)!;
        host.command({ type: 'limit', peer: to, maxBytes: small.maxBytes });
        host.command({ type: message.type === 'appendEntries' ? 'unreachable' : 'snapshotFailed', peer: to });
        return false;
      });
      return messages.length === effects.messages.length ? effects : { ...effects, messages };
    };
  }

  /** Returns the bootstrap records for a member's new or wiped disk. */
  #bootstrapRecords(id: NodeId): Raft.RaftRecord[] {
    const { ids, founded } = this.scenario;
    const first = !this.#bootstrapCounts.has(id);
    const count = (this.#bootstrapCounts.get(id) ?? 0) + 1;
    this.#bootstrapCounts.set(id, count);
    const settled = founded && first;
    const others = settled ? ids.filter((other) => other !== id) : [];
    return [
      { type: 'identity', identity: `disk ${count} of ${id}`, admitted: settled, introduced: settled },
      ...others.map((member) => ({ type: 'introduced', member, identity: `disk 1 of ${member}` }) as const),
      {
        type: 'configuration',
        index: 1,
        term: 1,
        data: configurationOf(ids.map((voter) => ({ id: voter, address: null }))),
      },
    ];
  }

  written(host: Host, writes: readonly Raft.RaftRecord[]): void {
    this.#invariants.written(host, writes);
  }

  check(host: Host): void {
    this.#invariants.check(host);
    const problem = flowControlProblem(host.state());
    if (problem !== undefined) throw new InvariantViolation(`on ${host.id}, ${problem}`);
  }

  deliver(host: Host, output: LeaderLogOutput): void {
    if ('id' in output) this.#requests.recordReply(host, output.id);
    switch (output.type) {
      case 'apply':
        return this.#apply(host, output.entries);
      case 'readLog':
        return this.#readLog(host, output);
      case 'accepted':
      case 'refused':
        return this.#primaries.answered(host, output);
      case 'readable':
        return this.#invariants.readable(output.id, output.index);
      case 'membersChanged':
        this.#changes++;
        return this.#invariants.changed(host, output.index, this.#requests.change(output.id));
      case 'transferred':
        this.#transfers++;
        return;
      case 'snapshotNeeded':
        return this.#takeSnapshot(host);
      case 'checkpoint':
        return this.#checkpoint(host, output);
      case 'readSnapshot':
        return this.#readSnapshot(host, output);
      case 'receiveSnapshot':
        return this.#receiveSnapshot(host, output);
      case 'abandonSnapshot':
        host.application.incoming = [];
        return;
      case 'denied':
        this.#denied.add(host.id);
        return this.simulation.fault({ type: 'crash', node: host.id, downMs: Infinity });
      case 'removed':
        return this.#invariants.removed(host);
      case 'role':
        return output.role === 'leader' ? this.#disruptLeader(host) : undefined;
      default: // `lost` and `drained` need no handling
    }
  }

  #disruptLeader(host: Host): void {
    if (this.#healed) return;
    const { leaderCrashes, leaderChanges } = this.scenario;
    const election = this.#elections++;
    const crash = leaderCrashes[election] ?? null;
    const change = leaderChanges[election] ?? null;
    if (crash !== null) this.#crashLater(host, crash);
    if (change !== null) this.#submit(host, { type: 'changeMembers', id: this.#requests.next(), change });
  }

  #crashLater({ id: node }: Host, { afterMs, downMs }: NonNullable<LeaderCrash>): void {
    this.simulation.after(afterMs, () => this.simulation.fault({ type: 'crash', node, downMs }));
  }

  #apply(host: Host, entries: readonly Raft.Entry[]): void {
    const { application } = host;
    for (const entry of entries) {
      application.digest = this.#invariants.applied(host, application, entry);
      const isUpdate = this.scenario.inOrder && entry.type === 'command' && entry.data !== FIRST_COMMAND;
      if (isUpdate) this.#primaries.delivered(host, entry);
      application.index = entry.index;
      application.hasCommands ||= entry.type === 'command';
    }
    host.command({ type: 'applied', index: application.index }, this.simulation.random() < 0.5 ? 0 : 5);
  }

  #readLog(host: Host, output: LeaderLogOutput & { type: 'readLog' }): void {
    const { reader } = output;
    const entries = readEntries(host.disk.records, output);
    if (!host.disk.readable(entries)) return this.#readFailed(host);
    host.command({ type: 'logRead', reader, entries }, this.simulation.random() * 5);
  }

  /** Crashes the node, as a journal read that finds a corrupt record would. */
  #readFailed(host: Host): void {
    this.simulation.fault({ type: 'crash', node: host.id, downMs: 1 });
  }

  #checkpoint(host: Host, output: LeaderLogOutput & { type: 'checkpoint' }): void {
    const { index, term, configuration, firstIndex, carry } = output;
    const { snapshot } = host.application;
    if (snapshot?.index !== index) return;
    const checkpoint = { header: { index, term, configuration }, bytes: encoder.encode(JSON.stringify(snapshot)) };
    this.#replace(host, checkpoint, firstIndex, carry, () => {
      host.command({ type: 'compacted', index, firstIndex });
    });
  }

  #replace(
    host: Host,
    checkpoint: Checkpoint,
    keepFrom: number,
    carry: readonly Raft.RaftRecord[],
    done: () => void,
  ): void {
    // `carry` replaces the non-entry records appended so far; later records are kept.
    const before = [...host.disk.records, ...host.disk.pending()];
    const latest = latestOf(before);
    const gone = new Set(before.filter((record) => !isEntry(record) || !latest.has(record)));
    const keep = (record: Raft.RaftRecord): boolean =>
      !gone.has(record) && (!isEntry(record) || record.index >= keepFrom);
    host.disk.replace({ checkpoint, keep, carry }, done);
  }

  #readSnapshot(host: Host, { to, index, offset, maxBytes }: LeaderLogOutput & { type: 'readSnapshot' }): void {
    const { checkpoint } = host.disk;
    const bytes = checkpoint?.header.index === index ? checkpoint.bytes : null;
    if (bytes !== null && !host.disk.checkpointReadable) return this.#readFailed(host);
    const data = bytes === null ? null : bytes.slice(offset, offset + maxBytes);
    const done = data !== null && offset + data.length >= bytes!.length;
    host.command({ type: 'snapshotRead', to, index, offset, data, done }, this.simulation.random() * 5);
  }

  #receiveSnapshot(host: Host, output: LeaderLogOutput & { type: 'receiveSnapshot' }): void {
    const { application } = host;
    const { index, term, configuration, offset, data, done, firstIndex, carry } = output;
    if (offset === 0) application.incoming = [];
    application.incoming.push(data);
    host.command({ type: 'snapshotReceived', index, offset: offset + data.length }, 1);
    if (!done) return;
    const bytes = Uint8Array.from(application.incoming.flatMap((chunk) => [...chunk]));
    this.#replace(host, { header: { index, term, configuration }, bytes }, firstIndex!, carry, () => {
      restore(application, bytes);
      this.#invariants.restored(host, application);
      this.#installed++;
      host.command({ type: 'installed', index }, 2);
    });
  }

  /** Waits for one action at a time, so that the queue of events stays short. */
  #actNext(index: number): void {
    const action = this.scenario.actions[index];
    if (action === undefined) return;
    this.simulation.after(action.at - this.simulation.now, () => {
      this.#act(action);
      this.#actNext(index + 1);
    });
  }

  #act(action: ClientAction): void {
    switch (action.type) {
      case 'propose':
        return this.#propose(action.entries);
      case 'read':
        return this.#read();
      case 'snapshot':
        return this.#takeSnapshots();
      case 'change':
        return this.#whenLeaderExists(() => this.#change(action));
      case 'transfer':
        return this.#whenLeaderExists(() =>
          this.#requestFromLeaders((id) => ({ type: 'transfer', id, to: action.to })),
        );
      case 'forgetLeader':
        return this.#notify(action.node, { type: 'forgetLeader' });
      case 'unreachable':
        this.#notify(action.node, { type: 'snapshotFailed', peer: action.peer });
        return this.#notify(action.node, { type: 'unreachable', peer: action.peer });
    }
  }

  /** Operators wait for a leader, so that many requests come right after an election. */
  #whenLeaderExists(act: () => void, timeoutMs = 400): void {
    const hosts = [...this.simulation.nodes.values()];
    if (timeoutMs <= 0 || hosts.some((host) => host.up && host.state().role === 'leader')) act();
    else this.simulation.after(20, () => this.#whenLeaderExists(act, timeoutMs - 20));
  }

  #notify(id: NodeId, command: Raft.RaftCommand): void {
    const host = this.simulation.nodes.get(id)!;
    if (host.up) host.command(command);
  }

  /**
   * Sends a request to every server that believes it leads, and occasionally to others. Each request must be answered.
   */
  #requestFromLeaders(request: (id: number, host: Host) => Request, asked?: (id: number, host: Host) => void): void {
    for (const host of this.simulation.nodes.values()) {
      if (!host.up || (host.state().role !== 'leader' && this.simulation.random() > 0.1)) continue;
      const id = this.request(host, (next) => request(next, host));
      asked?.(id, host);
    }
  }

  /** Gives a server a request that it must answer, and returns its id. */
  protected request(host: Host, request: (id: number) => Request): number {
    const id = this.#requests.next();
    this.#submit(host, request(id));
    return id;
  }

  #submit(host: Host, command: Request): void {
    host.command(command);
    this.#requests.recordRequest(host, command);
  }

  #change({ change, cancelAfterMs, crash }: ChangeAction): void {
    const changeOf = (host: Host): MembershipChange => {
      return change === 'removeLeader' ? { type: 'remove', member: host.id } : change;
    };
    this.#requestFromLeaders(
      (id, host) => ({ type: 'changeMembers', id, change: changeOf(host) }),
      (id, host) => {
        if (cancelAfterMs !== null) host.command({ type: 'cancelChange', id }, cancelAfterMs);
        if (crash !== null) this.#crashLater(host, crash);
      },
    );
  }

  #propose(entries: number): void {
    if (this.scenario.inOrder) return this.#sendUpdates(entries);
    this.#requestFromLeaders((id) => {
      return { type: 'propose', id, payloads: Array.from({ length: entries }, () => this.#command()) };
    });
  }

  /** Sends the updates in shrinking proposals, so that a later proposal may fit after an earlier one was refused. */
  #sendUpdates(updates: number): void {
    for (const host of this.simulation.nodes.values()) {
      if (!host.up || !this.#primaries.leads(host)) continue;
      for (let left = updates; left > 0; left >>= 1) {
        const payloads = Array.from({ length: Math.ceil(left / 2) }, () => this.#command());
        this.#submit(host, this.#primaries.proposal(host, this.#requests.next(), payloads));
      }
    }
  }

  /** Hosts refuse commands that are too large for a member; but there may be some in the log. */
  #command(): Uint8Array {
    const isLarge = this.#sizeLimit !== null && !this.#healed && this.simulation.random() < 0.02;
    return numberedPayload(++this.#proposals, isLarge ? 200 : 4);
  }

  /** Keeps proposing at a rate that even the slowest options can sustain. */
  #keepProposing(): void {
    this.#propose(1);
    this.simulation.after(200, () => this.#keepProposing());
  }

  #read(): void {
    for (const host of this.simulation.nodes.values()) {
      if (!host.up || this.simulation.random() > 0.5) continue;
      const id = this.#requests.next();
      this.#invariants.startRead(id);
      this.#submit(host, { type: 'read', id });
    }
  }

  #takeSnapshots(): void {
    for (const host of this.simulation.nodes.values()) {
      if (host.up && host.application.hasCommands && this.simulation.random() >= 0.7) this.#takeSnapshot(host);
    }
  }

  #takeSnapshot(host: Host): void {
    const { index, digest } = host.application;
    host.application.snapshot = { index, digest };
    host.command({ type: 'snapshot', index });
  }

  /**
   * Lifts the message size limit if the limited server is needed for a quorum, since an oversized entry would block
   * progress.
   */
  #raiseLimit(): void {
    const small = this.#sizeLimit?.node;
    if (small === undefined || this.canRecover(small)) return;
    this.#sizeLimit = null;
    for (const [id, host] of this.simulation.nodes) {
      const peers = id === small ? this.simulation.nodes.keys() : [small];
      for (const peer of peers) host.command({ type: 'limit', peer, maxBytes: Infinity });
    }
  }

  /**
   * Whether the surviving servers form a quorum in the latest committed configuration, and in every configuration that
   * may replace it.
   */
  protected canRecover(without?: NodeId): boolean {
    const living = this.living().flatMap(({ id }) => (id === without ? [] : [id]));
    const logs = this.living().flatMap((host) => host.state().configurations);
    const latest = this.#invariants.latestConfiguration;
    const possible = latest === null ? logs : [latest, ...logs.filter(({ index }) => index > latest.index)];
    return possible.every(({ configuration }) => hasQuorum(configuration, living));
  }

  /** Cancels membership changes that wait for a permanently lost server. */
  #cancelStuckChanges(): void {
    const living = this.living().map(({ id }) => id);
    for (const host of this.living()) {
      const { change } = host.state();
      if (change === null) continue;
      if (change.voters.every(({ id }) => living.includes(id))) continue;
      host.command({ type: 'cancelChange', id: change.id });
    }
  }

  /**
   * Runs until the liveness conditions hold, or until the slowest log has not grown towards `index` for 20 seconds.
   * There is no fixed deadline, because a long log replicates slowly at one entry per round trip.
   */
  #runWhileProgressing(index: number): void {
    // A new leader commits nothing until followers have its whole log.
    const goal = Math.max(index, ...this.members().map((host) => host.state().storedIndex));
    let slowest = -1;
    for (let waited = 0; waited < 20_000 && this.missing(index) !== null; waited += 1000) {
      this.simulation.run(1000);
      this.#raiseLimit();
      const logs = this.members().map((host) => host.state().storedIndex);
      const least = Math.min(goal, ...logs);
      if (least > slowest) waited = 0;
      slowest = Math.max(slowest, least);
    }
  }

  /** All servers except those that lost their disk or restarted with a new one. */
  protected living(): Host[] {
    return [...this.simulation.nodes.values()].filter((host) => !host.lost && !this.#hasLostJournal(host));
  }

  /**
   * Whether the server lost its journal and no leader has readmitted it. Any peer that knows the old journal will deny
   * it.
   */
  #hasLostJournal(host: Host): boolean {
    const { id } = host;
    if (host.up && host.state().admitted && host.state().acquaintances[id] !== undefined) return false;
    return this.#denied.has(id) || (this.#bootstrapCounts.get(id) ?? 0) > 1;
  }

  /** The leader with the highest term. */
  #leader(): Host | undefined {
    const leaders = this.living().filter((host) => host.state().role === 'leader');
    return leaders.sort((a, b) => b.state().currentTerm - a.state().currentTerm)[0];
  }

  /** The surviving members of the leader's configuration. */
  protected members(): Host[] {
    const members = this.#leader()?.state().configurations.at(-1)?.configuration;
    if (members === undefined) return this.living();
    return this.living().filter((host) => idsIn(members).includes(host.id));
  }

  /** Describes the first unmet liveness condition, or returns `null` if all are met. */
  protected missing(index: number): string | null {
    const leader = this.#leader();
    if (leader === undefined) return 'nobody leads';
    const { configurations, commitIndex, change, transfer } = leader.state();
    const last = configurations.at(-1)!;
    if (last.configuration.outgoing.length > 0) return `the joint configuration at ${last.index} is not left`;
    if (last.index > commitIndex) return `the configuration at ${last.index} is not committed`;
    if (change !== null) return `the change ${change.id} does not end`;
    if (transfer !== null) return `the transfer ${transfer.id} does not end`;
    const late = this.members().filter(({ application }) => application.index < index);
    if (late.length > 0) return `${index} is not applied by ${late.map(({ id }) => id).join(', ')}`;
    const unaware = this.living().filter((host) => !this.members().includes(host) && this.#couldLearnOfRemoval(host));
    if (unaware.length > 0) return `${unaware.map(({ id }) => id).join(', ')} does not hear of its removal`;
    const unanswered = this.members().flatMap((host) => this.#requests.unanswered(host));
    return unanswered.length === 0 ? null : `nothing came of ${unanswered.join(', ')}`;
  }

  /** Whether a server still acts as a member, although a voter that it knows could notify it of its removal. */
  #couldLearnOfRemoval(host: Host): boolean {
    const { id } = host;
    const { configurations, timers } = host.state();
    const own = configurations.at(-1)?.configuration;
    if (own === undefined || !idsIn(own).includes(id) || timers.election === Infinity) return false;
    const asked = idsIn({ ...own, learners: [] });
    return this.living().some((other) => {
      const { admitted, commitIndex, configurations: theirs } = other.state();
      const last = theirs.at(-1);
      return (
        asked.includes(other.id) && admitted && last!.index <= commitIndex && !idsIn(last!.configuration).includes(id)
      );
    });
  }

  #requireProgress(committed: number): void {
    const missing = this.missing(committed + 1);
    if (missing === null) return;
    const positions = Array.from(this.simulation.nodes.values(), ({ id, application }) => `${id} ${application.index}`);
    const after = `${committed} was committed after healing, much later still: ${positions.join(', ')}`;
    throw new Error(`liveness: ${missing}; ${after}`);
  }
}

/** The members of a configuration, learners too. */
function idsIn(configuration: Raft.Configuration | undefined): NodeId[] {
  const { voters = [], outgoing = [], learners = [] } = configuration ?? {};
  return [...voters, ...outgoing, ...learners].map(({ id }) => id);
}

/** A unique payload. */
function numberedPayload(count: number, length: number): Uint8Array {
  const payload = new Uint8Array(length);
  payload.set([count >>> 24, count >>> 16, count >>> 8, count]);
  return payload;
}

/** The approximate size of a message in bytes, excluding its fixed overhead. */
function sizeOf(message: LogMessage): number {
  if (message.type === 'installSnapshot') return message.data.length;
  if (message.type !== 'appendEntries') return 0;
  const { entries } = message;
  const bytes = entries.map((entry) => (entry.type === 'command' ? entry.data.length : 0));
  return bytes.length === 1 ? bytes[0]! : bytes.reduce((sum, one) => sum + one + 13, 0);
}

function restore(application: Application, bytes: Uint8Array): void {
  const { index, digest } = JSON.parse(decoder.decode(bytes)) as { index: number; digest: number };
  application.index = index;
  application.digest = digest;
  application.hasCommands = true;
}

/** The live entries of a journal: appending at an index discards the entry at that index and all later entries. */
function latestOf(records: readonly Raft.RaftRecord[]): Set<Raft.Entry> {
  const latest: Raft.Entry[] = [];
  for (const record of records) {
    if (!isEntry(record)) continue;
    while (latest.length > 0 && latest.at(-1)!.index >= record.index) latest.pop();
    latest.push(record);
  }
  return new Set(latest);
}

/** Simulates a journal read: the latest entry at each index, up to the first gap or `maxBytes`. */
export function readEntries(
  records: readonly Raft.RaftRecord[],
  { from, to, maxBytes }: LeaderLogOutput & { type: 'readLog' },
): Raft.Entry[] {
  const latest = new Map<number, Raft.Entry>();
  for (const record of records) if (isEntry(record)) latest.set(record.index, record);
  const entries: Raft.Entry[] = [];
  let bytes = 0;
  for (let index = from; index <= to && latest.has(index) && (bytes < maxBytes || entries.length === 0); index++) {
    const entry = latest.get(index)!;
    entries.push(entry);
    bytes += entry.type === 'command' ? entry.data.length + 64 : 64;
  }
  return entries;
}
