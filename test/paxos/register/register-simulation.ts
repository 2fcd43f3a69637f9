import { nextRandom, seedRandom, type NodeId } from '../../../src/entries/core.ts';
import {
  initialRegisterState,
  recordsOf,
  RegisterMachine,
  replayRegister,
  type RegisterCommand,
  type RegisterMessage,
  type RegisterOptions,
  type RegisterOutput,
  type RegisterRecord,
  type RegisterState,
} from '../../../src/entries/paxos/core.ts';
import { choose, flexible, type FlexibleSystem } from '../../../src/entries/quorum.ts';
import {
  checkLinearizability,
  HistoryRecorder,
  InvariantViolation,
  nemesis,
  Simulation,
  type History,
  type SimulatedHost,
  type SimulatedProtocol,
} from '../../../src/entries/testing.ts';
import type { RunResult, SeededRun } from '../../support/commands/simulations.ts';
import { textChanges, textModel, withInferredResults, type TextInput, type TextOutput } from './text-model.ts';

/** Identifies an incarnation of a node, so that replies to calls on earlier incarnations are dropped. */
type Incarnation = Record<never, never>;
/** The records that replace the compacted part of a journal. */
type Checkpoint = readonly RegisterRecord[];
type Host = SimulatedHost<RegisterCommand, RegisterRecord, RegisterState, Incarnation, Checkpoint>;

/** A client call in flight on one incarnation of a node. */
interface Call {
  readonly client: number;
  readonly input: TextInput;
  readonly recorded: number;
  /** The number of attempts so far. */
  readonly asked: number;
  readonly sequence: number;
  readonly at: Incarnation;
}

/** The result of a run. Tests should check it for activity, because an idle cluster violates no invariant. */
export interface RegisterRun extends RunResult {
  readonly history: History<TextInput, TextOutput>;
  /** The number of times a node was readmitted after losing its journal. */
  readonly recoveries: number;
}

const FAULTY_MS = 3000;
const CLIENTS = 5;
const CLIENT_TIMEOUT_MS = 700;
/**
 * Changes to this key are deduplicated across retries. Clients never delete it, which would drop the deduplication
 * state.
 */
const ONCE_KEY = 'a';
const MAX_ATTEMPTS = 3;

/**
 * Runs registers under all kinds of faults, including lost journals. Throws on a non-linearizable history, on two
 * values under one ballot, or if changes do not complete or tombstones remain after healing.
 */
export function simulateRegisters(run: SeededRun): RegisterRun {
  return new RegisterCluster(run).run();
}

class RegisterCluster implements SimulatedProtocol<
  RegisterMessage,
  RegisterCommand,
  RegisterOutput,
  RegisterRecord,
  RegisterState,
  Incarnation,
  Checkpoint
> {
  readonly #seed: number;
  readonly #faultyMs: number;
  readonly #ids: readonly NodeId[];
  readonly #keys: readonly string[];
  readonly #quorums: FlexibleSystem;
  readonly #simulation;
  readonly #recorder;
  readonly #calls = new Map<number, Call>();
  /** The accepted value for each key and ballot. */
  readonly #proposed = new Map<string, unknown>();
  #lastCall = 0;
  #admissions = 0;

  constructor({ seed, nodes = 0, faultyMs = FAULTY_MS }: SeededRun) {
    this.#seed = seed;
    this.#faultyMs = faultyMs;
    const random = seedRandom(seed, 0xca5);
    const draw = (below: number): number => Math.floor(nextRandom(random) * below);
    const size = nodes > 0 ? nodes : draw(4) === 0 ? 5 : 3;
    this.#ids = Array.from({ length: size }, (_, i) => `n${i + 1}`);
    this.#keys = ['a', 'b', 'c'].slice(0, 1 + draw(3));
    const majority = (size >> 1) + 1;
    const accepting = [majority, majority, Math.min(2, size), size][draw(4)]!; // fewer or all for phase 2 in some runs
    this.#quorums = flexible({
      phase1: choose(size + 1 - accepting, ...this.#ids),
      phase2: choose(accepting, ...this.#ids),
    });
    const wipeEveryMs = accepting >= majority ? 1500 : Infinity;
    const weights = { lostDiskEveryMs: Infinity, wipeEveryMs };
    const faults = nemesis({ seed, nodes: this.#ids, durationMs: faultyMs, weights });
    this.#simulation = new Simulation({ seed, nodes: this.#ids, faults }, this);
    this.#recorder = new HistoryRecorder<TextInput, TextOutput>({ clock: { now: () => this.#simulation.now } });
  }

  run(): RegisterRun {
    const simulation = this.#simulation;
    for (let client = 0; client < CLIENTS; client++) this.#scheduleCall(client);
    this.#scheduleCheckpoint();
    simulation.run(this.#faultyMs);
    simulation.heal();
    simulation.run(2 * CLIENT_TIMEOUT_MS);
    this.#requireProgress();
    this.#requireNoTombstones();
    const history = this.#recorder.history();
    const { verdict } = checkLinearizability(withInferredResults(history), textModel);
    if (verdict !== 'ok') throw new InvariantViolation(`seed ${this.#seed}: what clients saw: ${verdict}`);
    const recoveries = this.#admissions - this.#ids.length;
    return { steps: simulation.steps, simulatedMs: simulation.now, trace: simulation.trace, history, recoveries };
  }

  start(id: NodeId, disk: Host['disk']): { machine: RegisterMachine; application: Incarnation } {
    const options: RegisterOptions = {
      id,
      members: this.#ids,
      changes: textChanges,
      quorums: this.#quorums,
      seed: this.#seed,
      repeatMs: 40,
      backoffMs: 30,
      changeTimeoutMs: CLIENT_TIMEOUT_MS / 2,
      collectEveryMs: 200,
      maxMessageBytes: 1500,
    };
    const state = initialRegisterState(options);
    for (const record of [...(disk.checkpoint ?? []), ...disk.records]) replayRegister(state, record);
    return { machine: new RegisterMachine(options, state), application: {} };
  }

  /** Checks that each ballot has only one value. */
  written(_host: Host, writes: readonly RegisterRecord[]): void {
    for (const record of writes) {
      if (record.type !== 'accepted') continue;
      const { round, proposer } = record.accepted!;
      const name = `${record.key} ${round} ${proposer}`;
      if (!this.#proposed.has(name)) this.#proposed.set(name, record.value);
      if (this.#proposed.get(name) !== record.value) throw new InvariantViolation(`two values under ballot ${name}`);
    }
  }

  check(): void {
    // Nothing to check per step: the writes and the client history are checked instead.
  }

  deliver(host: Host, output: RegisterOutput): void {
    if (output.type === 'admitted') {
      this.#admissions++;
      return;
    }
    const call = this.#calls.get(output.id);
    if (call?.at !== host.application) return;
    this.#calls.delete(output.id);
    const rejected = output.type === 'failed' && output.reason === 'rejected';
    if (output.type !== 'done' && !rejected) return this.#fail(call, output.type === 'unknown');
    const text = rejected ? output.cause : (output as { value: unknown }).value;
    this.#recorder.ok(call.recorded, {
      text: call.asked > 1 && rejected ? undefined : (text as string | null),
      rejected,
    });
    this.#scheduleCall(call.client);
  }

  /** Retries the call if it is deduplicated. Otherwise records the outcome and schedules the client's next call. */
  #fail(call: Call, isUnknown: boolean): void {
    const hosts = this.#running();
    const { client, input, recorded, asked } = call;
    if (isOnce(input) && asked < MAX_ATTEMPTS && hosts.length > 0) {
      return this.#send(this.#pick(hosts), { ...call, asked: asked + 1 });
    }
    if (isUnknown || asked > 1) this.#recorder.unknown(recorded);
    else this.#recorder.failed(recorded);
    this.#scheduleCall(client);
  }

  /** Schedules the client's next call after a random delay. Each client has one call in flight at a time. */
  #scheduleCall(client: number): void {
    const { now } = this.#simulation;
    if (now > this.#faultyMs) return;
    this.#simulation.after(60 * this.#simulation.random(), () => {
      const hosts = this.#running();
      if (hosts.length === 0) return this.#scheduleCall(client);
      this.#call(client, this.#pick(hosts), this.#input());
    });
  }

  #running(): Host[] {
    return [...this.#simulation.nodes.values()].filter(({ up }) => up);
  }

  #input(): TextInput {
    const key = this.#pick(this.#keys);
    const dice = this.#simulation.random();
    const piece = `${this.#lastCall + 1}.`;
    if (dice < 0.3) return { op: 'read', key };
    if (dice < 0.4 && key !== ONCE_KEY) return { op: 'delete', key };
    if (dice < 0.5) return { op: 'swap', key, from: null, piece };
    return { op: 'append', key, piece };
  }

  #call(client: number, host: Host, input: TextInput): void {
    const recorded = this.#recorder.call(client, input);
    this.#send(host, { client, input, recorded, asked: 1, sequence: this.#lastCall + 1 });
  }

  #send(host: Host, request: Omit<Call, 'at'>): void {
    const id = ++this.#lastCall;
    const call = { ...request, at: host.application };
    this.#calls.set(id, call);
    host.command(commandOf(id, call));
    this.#simulation.after(CLIENT_TIMEOUT_MS, () => {
      if (this.#calls.delete(id)) this.#fail(call, true);
    });
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[Math.floor(choices.length * this.#simulation.random())]!;
  }

  #scheduleCheckpoint(): void {
    this.#simulation.after(400 * this.#simulation.random(), () => {
      const host = this.#pick([...this.#simulation.nodes.values()]);
      if (host.up) {
        const checkpoint = [...recordsOf(host.state())];
        host.disk.replace({ checkpoint, keep: () => false, carry: [] }, () => {});
      }
      this.#scheduleCheckpoint();
    });
  }

  /** Checks that every node can change every register after healing. */
  #requireProgress(): void {
    if (this.#calls.size > 0) throw new InvariantViolation(`${this.#calls.size} calls have no end`);
    const first = this.#recorder.history().length;
    for (const host of this.#simulation.nodes.values()) {
      for (const key of this.#keys) this.#call(CLIENTS, host, { op: 'append', key, piece: `${this.#lastCall + 1}.` });
      this.#simulation.run(CLIENT_TIMEOUT_MS / 2);
    }
    const stuck = this.#recorder.history().slice(first);
    const count = stuck.filter(({ outcome }) => outcome !== 'ok').length;
    if (count > 0) throw new InvariantViolation(`${count} changes were not done though all is well`);
  }

  /** Checks that every node soon garbage-collects deleted registers. */
  #requireNoTombstones(): void {
    const [first] = this.#simulation.nodes.values();
    for (const key of this.#keys) this.#call(CLIENTS, first!, { op: 'delete', key });
    this.#simulation.run(1000);
    for (const host of this.#simulation.nodes.values()) {
      const { id } = host;
      const { registerCount, registers, fastPaths } = host.state();
      const left = Object.keys({ ...registers, ...fastPaths });
      if (left.length !== registerCount)
        throw new InvariantViolation(`${id} counts ${registerCount} of ${left.length}`);
      if (left.length > 0) throw new InvariantViolation(`${id} still knows ${left.join()}, which were deleted`);
    }
  }
}

function isOnce({ op, key }: TextInput): boolean {
  return key === ONCE_KEY && (op === 'append' || op === 'swap');
}

function commandOf(id: number, { client, input, sequence }: Call): RegisterCommand {
  const { op, key } = input;
  const once = isOnce(input) ? { client: `c${client}`, sequence } : null;
  switch (op) {
    case 'read':
    case 'delete':
      return { type: op, id, key };
    case 'append':
      return { type: 'change', id, key, name: op, argument: input.piece, once };
    case 'swap':
      return { type: 'change', id, key, name: op, argument: { from: input.from, piece: input.piece }, once };
  }
}
