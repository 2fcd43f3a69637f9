import { BaseMachine, nextRandom, seedRandom, type NodeId, type RandomState } from '../../../src/entries/core.js';
import type { EpochRecord, FailoverCommand, FailoverOutput } from '../../../src/entries/primary-backup.js';

/** The store's name among the nodes of a model. */
export const STORE = 'store';

/** Without `ifRevision` it compares nothing. */
interface Write {
  readonly type: 'writeRecord';
  readonly id: number;
  readonly record: EpochRecord;
  readonly ifRevision?: string;
}

/** What a member asks the store. `run` tells its requests from those that it made before a crash. */
export interface StoreRequest {
  readonly type: 'request';
  readonly run: number;
  readonly request: Write | (FailoverOutput & { readonly type: 'readRecord' });
}

/** What the member's host makes of the store's answer, or of its silence. */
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
  /** Writes that have timed out and can still take place. Each has the timer that is named by its place. */
  late: Write[];
  timers: Record<string, number>;
  random: RandomState;
}

const FATES = ['answered', 'failed', 'unknown'] as const;

/** A random draw for each fate of a request. */
export const STORE_DRAWS = FATES.map((_, i) => (i + 0.5) / FATES.length);

/** A store without a record. */
export function emptyStore(): StoreState {
  return { record: null, revision: 0, faults: 0, late: [], timers: {}, random: seedRandom(1) };
}

/**
 * A linearizable store of one record, of whose requests up to `maxFaults` fail or time out. A write that times out takes place before its
 * sender hears of the time-out (the answer was lost), at any time after that (it is late), or never (it was lost).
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
    this.#write(late.find((_, place) => timers[`late ${place}`]! <= now)!);
  }

  #answer(request: StoreRequest['request']): FailoverCommand {
    const state = this.state();
    const { id } = request;
    const isWrite = request.type === 'writeRecord';
    const fits = isWrite && Number(request.ifRevision ?? state.revision) === state.revision;
    const fate =
      state.faults < this.#maxFaults ? FATES[Math.floor(nextRandom(state.random) * FATES.length)]! : 'answered';
    if (fate !== 'answered') {
      state.faults++;
      if (fate === 'unknown' && fits) state.timers[`late ${state.late.push(request) - 1}`] = 1;
      return { type: 'recordFailed', id, outcome: isWrite ? fate : 'failed' };
    }
    if (isWrite && !fits) return { type: 'recordFailed', id, outcome: 'conflict' };
    if (isWrite) this.#write(request);
    return { type: 'record', id, record: state.record, revision: String(state.revision) };
  }

  /** Late writes compare the revision that ends here, so they never take place. */
  #write({ record }: Write): void {
    const state = this.state();
    Object.assign(state, { record, revision: state.revision + 1, late: [], timers: {} });
  }
}
