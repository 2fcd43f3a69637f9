import type { NodeId } from '../../src/entries/core.ts';
import { configurationOf, type Entry, type RaftCommand, type RaftRecord } from '../../src/entries/raft.ts';
import {
  HistoryRecorder,
  nemesis,
  Simulation,
  type History,
  type KeyValueInput,
  type KeyValueOutput,
  type SimulatedHost,
  type SimulatedProtocol,
} from '../../src/entries/testing.ts';
import type { LeaderLogOutput } from '../../src/raft/leader-log/commands.ts';
import type { LeaderLogState } from '../../src/raft/leader-log/state.ts';
import { readEntries, type LogMachine, type LogMessage, type LogModule } from './raft-simulation.ts';

/** The application state of one server incarnation: the map and the pending reads. */
interface Application {
  readonly map: Map<string, string>;
  /** The ids of applied writes, used to skip duplicates in the log. */
  readonly applied: Set<number>;
  index: number;
  /** Reads that wait until `index` is applied. */
  readonly reads: { readonly call: number; readonly index: number }[];
}

type Host = SimulatedHost<RaftCommand, RaftRecord, LeaderLogState, Application, null>;

/** An in-flight client call, with the servers that it was sent to. */
interface Call {
  readonly sentTo: Set<Application>;
  attempts: number;
  readonly recorded: number;
  readonly input: KeyValueInput;
}

/** What to simulate. */
export interface ClientHistoryOptions {
  readonly protocol: LogModule;
  readonly seed: number;
  /**
   * Injects a bug that the checker must find: servers answer reads from their local map.
   * @defaultValue `false`
   */
  readonly localReads?: boolean;
  /**
   * Injects a bug that the checker must find: retried writes are not deduplicated.
   * @defaultValue `false`
   */
  readonly forgetful?: boolean;
}

const KEYS = ['a', 'b'];
const CLIENTS = 4;
/** The call id for operator commands, whose replies are ignored. */
const OPERATOR = 0;
const TIMEOUT_MS = 400;
/** How long a client waits before retrying a write with the same id, possibly on another server. */
const REPEAT_MS = 100;
const FAULTY_MS = 4000;
const initialMembers: readonly NodeId[] = ['n1', 'n2', 'n3'];
const ids: readonly NodeId[] = [...initialMembers, 'n4'];

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/**
 * Runs a replicated map on three servers and one spare through faults, membership changes and leadership transfers, and
 * returns the client history.
 */
export function clientHistory(options: ClientHistoryOptions): History<KeyValueInput, KeyValueOutput> {
  return new ReplicatedMap(options).run();
}

class ReplicatedMap implements SimulatedProtocol<
  LogMessage,
  RaftCommand,
  LeaderLogOutput,
  RaftRecord,
  LeaderLogState,
  Application,
  null
> {
  readonly #options: ClientHistoryOptions;
  readonly #simulation;
  readonly #recorder;
  readonly #calls = new Map<number, Call>();
  #lastCall = 0;

  constructor(options: ClientHistoryOptions) {
    this.#options = options;
    const { seed } = options;
    const faults = nemesis({ seed, nodes: ids, durationMs: FAULTY_MS, weights: { lostDiskEveryMs: Infinity } });
    this.#simulation = new Simulation({ seed, nodes: ids, faults }, this);
    this.#recorder = new HistoryRecorder<KeyValueInput, KeyValueOutput>({
      clock: { now: () => this.#simulation.now },
    });
  }

  run(): History<KeyValueInput, KeyValueOutput> {
    for (let client = 0; client < CLIENTS; client++) this.#scheduleCall(client);
    this.#operate();
    this.#simulation.run(FAULTY_MS);
    this.#simulation.heal();
    this.#simulation.run(1500);
    return this.#recorder.history();
  }

  start(id: NodeId, disk: Host['disk']): { machine: LogMachine; application: Application } {
    const options = {
      id,
      seed: this.#options.seed,
      electionTimeoutMs: 100,
      heartbeatIntervalMs: 20,
      logMemoryBytes: 2000,
    };
    const { protocol } = this.#options;
    const state = protocol.initialState(options);
    if (disk.records.length === 0 && initialMembers.includes(id)) {
      const voters = initialMembers.map((voter) => ({ id: voter, address: null }));
      disk.records.push({ type: 'configuration', index: 1, term: 1, data: configurationOf(voters) });
    }
    for (const record of disk.records) protocol.replay(state, record);
    return {
      machine: protocol.create(options, state),
      application: { map: new Map(), applied: new Set(), index: 0, reads: [] },
    };
  }

  check(): void {
    // Only the client history is checked.
  }

  deliver(host: Host, output: LeaderLogOutput): void {
    const { application } = host;
    if (output.type === 'apply') {
      for (const entry of output.entries) this.#apply(application, entry);
      host.command({ type: 'applied', index: application.index });
    } else if (output.type === 'readLog') {
      host.command({ type: 'logRead', reader: output.reader, entries: readEntries(host.disk.records, output) }, 1);
    } else if (output.type === 'readable') {
      application.reads.push({ call: output.id, index: output.index });
    } else if (output.type === 'refused') {
      this.#onRefused(output.id, application);
    }
    this.#answerReads(application);
  }

  #apply(application: Application, entry: Entry): void {
    application.index = entry.index;
    if (entry.type !== 'command') return;
    const { id, input } = JSON.parse(decoder.decode(entry.data)) as { id: number; input: KeyValueInput };
    if (!application.applied.has(id) || this.#options.forgetful === true) write(application.map, input);
    application.applied.add(id);
    const call = this.#takeCall(id, application);
    if (call !== null) this.#recorder.ok(call.recorded, undefined);
  }

  #answerReads(application: Application): void {
    for (const read of application.reads.splice(0)) {
      if (read.index > application.index) application.reads.push(read);
      else this.#answerRead(read.call, application);
    }
  }

  #answerRead(id: number, application: Application): void {
    const call = this.#takeCall(id, application);
    if (call === null) return;
    const value = application.map.get(call.input.key);
    this.#recorder.ok(call.recorded, { found: value !== undefined, value: value ?? null });
  }

  /** Removes and returns the call, if it is still pending and was sent to this server incarnation. */
  #takeCall(id: number, application: Application): Call | null {
    const call = this.#calls.get(id);
    if (call?.sentTo.has(application) !== true) return null;
    this.#calls.delete(id);
    return call;
  }

  /** Records a refused call as failed, unless it has other attempts that may still succeed. */
  #onRefused(id: number, application: Application): void {
    if (this.#calls.get(id)?.attempts !== 1) return;
    const call = this.#takeCall(id, application);
    if (call !== null) this.#recorder.failed(call.recorded);
  }

  /** Simulates an operator who makes random membership changes and leadership transfers. */
  #operate(): void {
    this.#simulation.after(400 * this.#simulation.random(), () => {
      if (this.#simulation.now > FAULTY_MS) return;
      const host = this.#someHost();
      const id = this.#pick(ids);
      const voters = ids.filter((other) => other !== id && this.#simulation.random() < 0.8);
      const set = voters.map((voter) => ({ id: voter, address: null }));
      const changes = [
        { type: 'transfer', id: OPERATOR, to: null },
        { type: 'changeMembers', id: OPERATOR, change: { type: 'remove', member: id } },
        { type: 'changeMembers', id: OPERATOR, change: { type: 'add', member: { id, address: null }, as: 'voter' } },
        { type: 'changeMembers', id: OPERATOR, change: { type: 'set', voters: set, learners: [] } },
      ] as const;
      host?.command(this.#pick(changes));
      this.#operate();
    });
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[Math.floor(choices.length * this.#simulation.random())]!;
  }

  /** Picks a running host, usually the leader. */
  #someHost(): Host | undefined {
    const hosts = [...this.#simulation.nodes.values()].filter(({ up }) => up);
    const leaders = hosts.filter((host) => host.state().role === 'leader');
    const choices = leaders.length > 0 && this.#simulation.random() < 0.8 ? leaders : hosts;
    return choices.length === 0 ? undefined : this.#pick(choices);
  }

  /** Starts the client's next call after a random delay, then waits for the result or a timeout. */
  #scheduleCall(client: number): void {
    this.#simulation.after(60 * this.#simulation.random(), () => {
      const id = this.#call(client);
      const { now } = this.#simulation;
      this.#await(client, id, now + TIMEOUT_MS, now + REPEAT_MS);
    });
  }

  #await(client: number, id: number, giveUpAt: number, repeatAt: number): void {
    const call = this.#calls.get(id);
    if (call === undefined) return this.#scheduleCall(client);
    const { now } = this.#simulation;
    if (now >= giveUpAt) {
      this.#calls.delete(id);
      this.#recorder.unknown(call.recorded);
      return this.#scheduleCall(client);
    }
    const repeat = now >= repeatAt && call.input.op !== 'get';
    if (repeat) this.#send(id, call, this.#someHost());
    this.#simulation.after(5, () => this.#await(client, id, giveUpAt, repeat ? now + REPEAT_MS : repeatAt));
  }

  #call(client: number): number {
    const id = ++this.#lastCall;
    const host = this.#someHost();
    if (host === undefined) return id;
    const key = this.#pick(KEYS);
    const dice = this.#simulation.random();
    const value = `${id}.`;
    const input: KeyValueInput = dice < 0.5 ? { op: 'get', key } : { op: dice < 0.6 ? 'put' : 'append', key, value };
    const call: Call = { sentTo: new Set(), attempts: 0, recorded: this.#recorder.call(client, input), input };
    this.#calls.set(id, call);
    this.#send(id, call, host);
    return id;
  }

  #send(id: number, call: Call, host: Host | undefined): void {
    if (host === undefined) return;
    const { input } = call;
    call.attempts++;
    call.sentTo.add(host.application);
    if (input.op !== 'get') {
      host.command({ type: 'propose', id, payloads: [encoder.encode(JSON.stringify({ id, input }))] });
    } else if (this.#options.localReads === true) this.#answerRead(id, host.application);
    else host.command({ type: 'read', id });
  }
}

function write(map: Map<string, string>, input: KeyValueInput): void {
  if (input.op === 'put') map.set(input.key, String(input.value));
  if (input.op === 'append') map.set(input.key, (map.get(input.key) ?? '') + input.value);
}
