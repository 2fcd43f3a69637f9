import { BaseMachine, nextRandom, seedRandom, type NodeId, type RandomState } from '../../../src/entries/core.ts';
import type { EpochRecord } from '../../../src/entries/primary-backup.ts';
import type { FailoverCommand, FailoverOutput } from '../../../src/services/primary-backup/messages.ts';

/** The store's name among the nodes of a model. */
export const STORE = 'store';

/** A write request. It is unconditional if `ifRevision` is omitted. */
interface Write {
  readonly type: 'writeRecord';
  readonly id: number;
  readonly record: EpochRecord;
  readonly ifRevision?: string;
}

/**
 * A member's request to the store. `run` is the member's incarnation, which distinguishes requests from before a crash.
 */
export interface StoreRequest {
  readonly type: 'request';
  readonly run: number;
  readonly request: Write | (FailoverOutput & { readonly type: 'readRecord' });
}

/** The store's response or timeout, as a command for the member's machine. */
export interface StoreAnswer {
  readonly type: 'answer';
  readonly run: number;
  readonly answer: FailoverCommand;
}

/** A register with revisions. */
export interface StoreState {
  record: EpochRecord | null;
  revision: number;
  /** How many requests have failed or timed out. */
  faults: number;
  /** Timed-out writes that can still take effect. Each has a timer named `late INDEX`. */
  late: Write[];
  timers: Record<string, number>;
  random: RandomState;
}

const OUTCOMES = ['answered', 'failed', 'unknown'] as const;

/** One random value for each possible outcome of a request. */
export const STORE_DRAWS = OUTCOMES.map((_, i) => (i + 0.5) / OUTCOMES.length);

/** A store without a record. */
export function emptyStore(): StoreState {
  return { record: null, revision: 0, faults: 0, late: [], timers: {}, random: seedRandom(1) };
}

/**
 * A linearizable single-record store. Up to `maxFaults` requests fail or time out. A timed-out write takes effect
 * before the sender sees the timeout (lost response), at any later time (delayed request), or never (lost request).
 */
export class RecordStore extends BaseMachine<StoreRequest | StoreAnswer, never, never, never, StoreState> {
  readonly #maxFaults: number;

  constructor(state: StoreState, maxFaults: number) {
    super(state);
    this.#maxFaults = maxFaults;
  }

  protected override onMessage(from: NodeId, { run, request }: StoreRequest): void {
    this.send(from, { type: 'answer', run, answer: this.#answer(request) });
  }

  protected override onWake(now: number): void {
    const { late, timers } = this.state();
    this.#write(late.find((_, index) => timers[`late ${index}`]! <= now)!);
  }

  #answer(request: StoreRequest['request']): FailoverCommand {
    const state = this.state();
    const { id } = request;
    const isWrite = request.type === 'writeRecord';
    const revisionMatches = isWrite && Number(request.ifRevision ?? state.revision) === state.revision;
    const fate =
      state.faults < this.#maxFaults ? OUTCOMES[Math.floor(nextRandom(state.random) * OUTCOMES.length)]! : 'answered';
    if (fate !== 'answered') {
      state.faults++;
      if (fate === 'unknown' && revisionMatches) state.timers[`late ${state.late.push(request) - 1}`] = 1;
      return { type: 'recordFailed', id, outcome: isWrite ? fate : 'failed' };
    }
    if (isWrite && !revisionMatches) return { type: 'recordFailed', id, outcome: 'conflict' };
    if (isWrite) this.#write(request);
    return { type: 'record', id, record: state.record, revision: String(state.revision) };
  }

  /** Applies a write and drops the delayed writes, whose revision check can no longer succeed. */
  #write({ record }: Write): void {
    const state = this.state();
    Object.assign(state, { record, revision: state.revision + 1, late: [], timers: {} });
  }
}
