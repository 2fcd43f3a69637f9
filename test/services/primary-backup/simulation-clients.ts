import type { Entry } from '../../../src/entries/raft.ts';
import {
  checkLinearizability,
  HistoryRecorder,
  InvariantViolation,
  keyValueModel,
  type KeyValueInput,
  type KeyValueOutput,
} from '../../../src/entries/testing.ts';
import type { LeaderLogOutput } from '../../../src/raft/leader-log/commands.ts';
import type { Application, Host } from '../../raft/raft-simulation.ts';
import type { Request } from '../../raft/request-tracker.ts';

/** The part of a simulated cluster that clients use. */
export interface Service {
  readonly simulation: { readonly now: number; random(): number; after(ms: number, action: () => void): void };
  /** Submits a request to some member. Returns that member's host and the request id. */
  submit(request: (id: number) => Request): { host: Host; id: number } | null;
}

interface Call {
  readonly client: number;
  readonly recorded: number;
  readonly application: Application;
  /** For a read, the index that must be applied before the read is answered. */
  index: number;
}

const CLIENTS = 2;
const TIMEOUT_MS = 300;

/** Clients that read and write one register alongside the simulation's other commands, and record the history. */
export class RegisterClients {
  /** How many calls were answered. */
  answered = 0;
  readonly #service: Service;
  readonly #recorder: HistoryRecorder<KeyValueInput, KeyValueOutput>;
  readonly #calls = new Map<number, Call>();
  /** The id of each write, which is also its value, by its payload. */
  readonly #writes = new Map<unknown, number>();
  /** The register's value by index and digest, since a simulated state machine keeps only an index and a digest. */
  readonly #values: Map<number, number | undefined>[] = [];
  #untilMs = 0;

  constructor(service: Service) {
    this.#service = service;
    this.#recorder = new HistoryRecorder({ clock: { now: () => service.simulation.now } });
  }

  /** Starts the clients. Each makes sequential calls until `untilMs`. */
  start(untilMs: number): void {
    this.#untilMs = untilMs;
    for (let client = 0; client < CLIENTS; client++) this.#scheduleCall(client);
  }

  #scheduleCall(client: number): void {
    const { simulation } = this.#service;
    if (simulation.now < this.#untilMs) simulation.after(80 * simulation.random(), () => this.#call(client));
  }

  #call(client: number): void {
    const { simulation } = this.#service;
    const isRead = simulation.random() < 0.6;
    const sent = this.#service.submit((id) => {
      if (isRead) return { type: 'read', id };
      const payload = Uint8Array.of(id >>> 8, id);
      this.#writes.set(payload, id);
      return { type: 'propose', id, payloads: [payload] };
    });
    if (sent === null) return this.#scheduleCall(client);
    const { host, id } = sent;
    const recorded = this.#recorder.call(client, isRead ? { op: 'get', key: 'x' } : { op: 'put', key: 'x', value: id });
    this.#calls.set(id, { client, recorded, application: host.application, index: Infinity });
    simulation.after(TIMEOUT_MS, () => this.#end(id, () => this.#recorder.unknown(recorded)));
  }

  #end(id: number, record: (recorded: number) => void): void {
    const call = this.#calls.get(id);
    if (call === undefined) return;
    this.#calls.delete(id);
    record(call.recorded);
    this.#scheduleCall(call.client);
  }

  #answer(id: number, output: KeyValueOutput): void {
    this.answered++;
    this.#end(id, (recorded) => this.#recorder.ok(recorded, output));
  }

  /** Called when a state machine applies an entry. */
  onApplied(host: Host, { index, data }: Entry, before: number, after: number): void {
    const id = this.#writes.get(data);
    (this.#values[index] ??= new Map()).set(after, id ?? this.#values[index - 1]?.get(before));
    if (id !== undefined && this.#calls.get(id)?.application === host.application) this.#answer(id, undefined);
  }

  /** Called after a host has handled an output of its machine. */
  onOutput({ application }: Host, output: LeaderLogOutput): void {
    if (output.type === 'refused') this.#end(output.id, (recorded) => this.#recorder.failed(recorded));
    for (const [id, call] of this.#calls) {
      if (output.type === 'readable' && output.id === id) call.index = output.index;
      if (call.application !== application || call.index > application.index) continue;
      const value = this.#values[application.index]!.get(application.digest);
      this.#answer(id, { found: value !== undefined, value: value ?? null });
    }
  }

  /** @throws InvariantViolation */
  requireLinearizable(): void {
    const { verdict } = checkLinearizability(this.#recorder.history(), keyValueModel());
    if (verdict !== 'ok') throw new InvariantViolation(`the history of the clients is not linearizable: ${verdict}`);
  }
}
