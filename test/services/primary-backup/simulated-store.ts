import type { NodeId } from '../../../src/entries/core.ts';
import type { EpochRecord } from '../../../src/entries/primary-backup.ts';
import type { FailoverCommand, FailoverOutput } from '../../../src/services/primary-backup/messages.ts';
import { formatRecord, parseRecord } from '../../../src/services/primary-backup/record.ts';

/** A request from a machine to the store. */
export type StoreRequest = FailoverOutput & { readonly type: 'readRecord' | 'writeRecord' };

/** A single compare-and-set key. Records pass through their serialized form, as in a real store. */
export class Register {
  record: EpochRecord | null = null;
  /** 0 without a record. */
  revision = 0;
  #writes = 0;

  /** Executes a request and returns the response. */
  run(request: StoreRequest): FailoverCommand {
    const { id } = request;
    if (request.type === 'writeRecord') {
      if (request.ifRevision !== String(this.revision)) return { type: 'recordFailed', id, outcome: 'conflict' };
      this.put(request.record);
    }
    return { type: 'record', id, record: this.record, revision: String(this.revision) };
  }

  /** Replaces the record unconditionally. */
  put(record: EpochRecord | null): void {
    const read = record === null ? null : parseRecord(formatRecord(record));
    if (read === undefined) throw new Error(`nobody can read the record ${formatRecord(record!)}`);
    this.record = read;
    this.revision = read === null ? 0 : ++this.#writes;
  }
}

/** The store's faults, which last until `heal` is called. */
export interface StoreConditions {
  /** The maximum one-way latency. */
  readonly latencyMs: number;
  /** The fraction of requests that fail. */
  readonly trouble: number;
  /** Time ranges in which the listed members cannot reach the store. */
  readonly cuts: readonly { readonly from: number; readonly to: number; readonly members: readonly NodeId[] }[];
}

interface World {
  readonly now: number;
  random(): number;
  after(ms: number, action: () => void): void;
}

const TIMEOUT_MS = 100;
/** How long after being sent a timed-out write may still take effect. */
const LATEST_WRITE_MS = 600;

/** A {@link Register} behind a network, and a client that times out and retries. */
export class SimulatedStore {
  readonly register = new Register();
  /** The number of writes that took effect although the sender saw a failure. */
  hiddenWrites = 0;
  #conditions: StoreConditions;
  readonly #world: World;
  readonly #onWrite: (record: EpochRecord, before: EpochRecord | null) => void;

  constructor(
    world: World,
    conditions: StoreConditions,
    onWrite: (record: EpochRecord, before: EpochRecord | null) => void,
  ) {
    this.#world = world;
    this.#conditions = conditions;
    this.#onWrite = onWrite;
  }

  /** Removes all faults for new requests. Delayed writes may still arrive. */
  heal(): void {
    this.#conditions = { latencyMs: 2, trouble: 0, cuts: [] };
  }

  /** Disconnects a member from the store for `ms`. */
  cut(member: NodeId, ms: number): void {
    const { now } = this.#world;
    this.#conditions = {
      ...this.#conditions,
      cuts: [...this.#conditions.cuts, { from: now, to: now + ms, members: [member] }],
    };
  }

  /** Sends a request. Calls `answer` exactly once, after a delay. */
  send(member: NodeId, request: StoreRequest, answer: (command: FailoverCommand) => void): void {
    const world = this.#world;
    const { latencyMs, trouble, cuts } = this.#conditions;
    const fail = (ms: number, outcome: 'conflict' | 'failed' | 'unknown'): void =>
      world.after(ms, () => answer({ type: 'recordFailed', id: request.id, outcome }));
    const [requestMs, responseMs] = [latencyMs * world.random(), latencyMs * world.random()];
    const isCut = cuts.some(({ from, to, members }) => from <= world.now && world.now < to && members.includes(member));
    if (!isCut && world.random() >= trouble) {
      return world.after(requestMs, () => {
        const result = this.#run(request);
        world.after(responseMs, () => answer(result));
      });
    }
    const roll = world.random();
    if (roll < 0.2) return fail(requestMs, 'failed');
    if (isCut || roll < 0.3 || request.type === 'readRecord') return fail(TIMEOUT_MS, 'unknown');
    const arrivesMs = roll < 0.7 ? requestMs : LATEST_WRITE_MS * world.random();
    world.after(arrivesMs, () => (this.hiddenWrites += Number(this.#run(request).type === 'record')));
    // A client that retries a write after a lost response conflicts with its own first attempt.
    if (roll < 0.5) fail(requestMs + responseMs, 'conflict');
    else fail(TIMEOUT_MS, 'unknown');
  }

  #run(request: StoreRequest): FailoverCommand {
    const before = this.register.record;
    const result = this.register.run(request);
    if (this.register.record !== before) this.#onWrite(this.register.record!, before);
    return result;
  }
}
