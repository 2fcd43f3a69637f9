import type { Heartbeat } from '../../../src/detector/heartbeats/messages.ts';
import { NOTHING, type Input, type NodeId, type Outgoing } from '../../../src/entries/core.ts';
import {
  create,
  initialState,
  type HeartbeatCommand,
  type HeartbeatMachine,
  type HeartbeatMessage,
  type HeartbeatOptions,
  type HeartbeatOutput,
  type HeartbeatPeer,
} from '../../../src/entries/detector/heartbeats.ts';
import { gpidOf, runOf } from './any-message.ts';

/** An output and its time. */
export type TimedOutput = readonly [at: number, output: HeartbeatOutput];

/** Drives a heartbeat machine by hand, with manually advanced time. */
export class MachineRun {
  readonly machine: HeartbeatMachine;
  now = 0;
  /** All outputs, oldest first; cleared by {@link MachineRun.takeOutputs}. */
  outputs: TimedOutput[] = [];
  sent: { readonly at: number; readonly to: NodeId; readonly message: HeartbeatMessage }[] = [];
  wakes = 0;
  readonly #sequences = new Map<string, number>();

  constructor(options: Partial<HeartbeatOptions> = {}, start = 0) {
    const all = { gpid: gpidOf(1, 1), ...options };
    this.machine = create(all, initialState(all));
    this.now = start;
    this.step({ type: 'wake' });
  }

  step(...inputs: readonly Input<HeartbeatMessage, HeartbeatCommand>[]): void {
    for (const input of inputs) this.machine.step(input, this.now);
    for (let effects = this.machine.take(); effects !== NOTHING; effects = this.machine.take()) {
      for (const { output } of effects.outputs) this.outputs.push([this.now, output]);
      for (const { to, message } of effects.messages as Outgoing<HeartbeatMessage>[])
        this.sent.push({ at: this.now, to, message });
    }
  }

  command(...commands: readonly HeartbeatCommand[]): void {
    this.step(...commands.map((command) => ({ type: 'command', command }) as const));
  }

  watch(...peers: readonly NodeId[]): void {
    for (const peer of peers) this.machine.step({ type: 'command', command: { type: 'watch', peer } }, this.now);
    this.step();
  }

  /** Delivers a heartbeat from a peer. The sequence number defaults to the next number of that incarnation. */
  beat(from: NodeId, fields: Partial<Heartbeat> = {}): void {
    this.step(this.arrival(from, fields));
  }

  arrival(from: NodeId, fields: Partial<Heartbeat> = {}): Input<HeartbeatMessage, HeartbeatCommand> {
    const run = fields.run ?? runOf(2, 1);
    const sequence = fields.sequence ?? (this.#sequences.get(`${from} ${run}`) ?? -1) + 1;
    this.#sequences.set(`${from} ${run}`, sequence);
    const beat: Heartbeat = { type: 'beat', run, intervalMs: 1000, sentAt: this.now, ...fields, sequence };
    return { type: 'message', from, message: beat };
  }

  /** Advances time, waking the machine at each `wakeAt`. */
  run(ms: number): void {
    const end = this.now + ms;
    while (this.machine.wakeAt <= end) {
      this.now = Math.max(this.now, this.machine.wakeAt);
      this.wakes++;
      this.step({ type: 'wake' });
    }
    this.now = end;
  }

  /** Advances time while `peers` send a heartbeat every second. */
  runWith(peers: readonly NodeId[], ms: number, fields: Partial<Heartbeat> = {}): void {
    for (const end = this.now + ms; this.now < end;) {
      this.run(Math.min(1000, end - this.now));
      for (const peer of peers) this.beat(peer, fields);
    }
  }

  /** Advances time without waking the machine, as if the process were paused. */
  freeze(ms: number): void {
    this.now += ms;
  }

  /** Returns and clears the recorded outputs. */
  takeOutputs(): TimedOutput[] {
    const { outputs } = this;
    this.outputs = [];
    return outputs;
  }

  /** Returns and clears the recorded outputs, each formatted as its type and peer. */
  takeEvents(): string[] {
    return this.takeOutputs().map(([, output]) => ('peer' in output ? `${output.type} ${output.peer}` : output.type));
  }

  peer(id: NodeId): HeartbeatPeer {
    return this.machine.peer(id, this.now)!;
  }
}
