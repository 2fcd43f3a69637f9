import { QuorateError } from '../../core/errors.ts';
import { writeObserved } from '../../core/waiting/index.ts';
import { Attempt } from '../../core/waiting/runner.ts';
import { encode } from '../engine-client/strings.ts';
import type { HeldJob } from './engine-parts.ts';
import { MAX_TEXT_BYTES, type CancelMode, type ChildOutcome, type Settlement, type StoredJob } from './engine.ts';
import type { JobsLink } from './link.ts';
import { decode, failedError, weightOf, type Meta, type Outcome } from './values.ts';

/** A {@link Job} as a worker passes it to its handler. */
export interface WorkerJob<Input = unknown> extends Job<Input> {
  /** When the job was first added, in milliseconds since the Unix epoch, by the engine's clock. */
  readonly addedAt: number;
}

/** A running job, as its handler sees it. */
export interface Job<Input = unknown> {
  readonly queue: string;
  /** The job's id. It is the same in each attempt, so use it to make the work idempotent. */
  readonly id: string;
  /** The job's input, as parsed by the queue's schema. */
  readonly input: Input;
  readonly key: string | null;
  /**
   * When the job was first added, in milliseconds since the Unix epoch, by the engine's clock. Workers always set it;
   * it is optional so that tests can build a `Job` without it.
   */
  readonly addedAt?: number;
  /** The number of this attempt, from 1. */
  readonly attempt: number;
  /**
   * A fencing token, higher than at every earlier start of this job or of another job with its key. Send it with writes
   * to other systems, so that they can refuse writes from a former worker; `Fence.check` takes the whole job. On a
   * custom engine without `keyTokens`, it grows only within one job. On SQL it also grows across a restore, and when
   * the id of a job without a key is reused; on other engines, give such jobs a key. If the same id starts more than
   * once a second, it also needs a key for its tokens to keep growing after a restore.
   */
  readonly token: number;
  /** For a scheduled job, the time for which it was scheduled, in milliseconds since the Unix epoch. */
  readonly slot: number | undefined;
  /**
   * A signal that aborts when the handler must stop. The `code` of its reason is `timeout`, `cancelled`, `lease-lost`
   * (another worker may have the job, or it was removed) or `closed` (the worker stops). A handler that has read this
   * property cannot succeed after the abort, since it may have returned early. `JSON.stringify(job)` omits it.
   */
  readonly signal: AbortSignal;
  /** The value saved by the last {@link Job.checkpoint}, in this or an earlier attempt. */
  readonly lastCheckpoint: unknown;
  /**
   * Reports progress, which `get` and the status page show. The value is stored in the background, and may take up
   * to 4 KiB.
   */
  progress(value: unknown): void;
  /**
   * Saves progress. If this attempt ends early, the next attempt can resume from the saved value.
   *
   * @throws QuorateError with code `lease-lost`, `cancelled`, `not-encodable` or `too-large`
   */
  checkpoint(value: unknown): Promise<void>;
  /**
   * Returns the results of the job's children, in the order in which the children were given. Children that are dead or
   * were removed are `rejected`.
   *
   * @throws QuorateError with code `too-large` if the results exceed 128 MiB in total
   */
  children(): Promise<PromiseSettledResult<unknown>[]>;
}

/**
 * The state that a job moves to when an attempt ends. With `isUncounted`, the attempt does not count towards
 * `maxAttempts`.
 */
export type NextState = { readonly outcome?: string; readonly isUncounted?: boolean } & (
  | { readonly type: 'retry'; readonly delayMs: number; readonly keepsRunAt?: boolean }
  | { readonly type: 'done' | 'dead' }
);

/** Stores a run's pending updates, and resolves with whether it still owned the job. */
type WriteUpdates = (run: JobRun) => Promise<boolean>;

const MAX_PROGRESS_BYTES = 4096;
const MAX_CHILDREN_MIB = 128;

/** One attempt at a job, from its claim until the engine has stored its result. */
export class JobRun extends Attempt {
  readonly stored: StoredJob;
  /** When the lease expires, by this process's clock. Until then no other worker can claim the job. */
  validUntil: number;
  /** Whether the job has a slot, and is past prefetching. */
  hasStarted = false;
  /** The error for an expired lease; cleared if the engine renews it after all. */
  leaseError: QuorateError | undefined;
  /** Whether the lease expiry must abort the handler as soon as it reads its signal. */
  isOverdue = false;
  /** The cancellation mode, once the engine has reported that the job was cancelled. */
  cancelled: CancelMode | undefined;
  nextState: NextState | undefined;
  /** Whether the engine has accepted this run's result. */
  isStored = false;
  /** Whether the request that carried this attempt's last update also claimed new jobs, and got a response. */
  wasExchanged = false;
  /** How far `Queue.complete` has got. A `written` completion may still be rolled back. */
  completion: 'requested' | 'written' | 'committed' | undefined;
  readonly held: HeldJob;
  #unsentUpdates: { progress?: string; checkpoint?: string; outcome?: string } = {};

  constructor(stored: StoredJob, claim: string, validUntil: number) {
    super();
    this.stored = stored;
    this.held = { id: stored.id, claim };
    this.validUntil = validUntil;
  }

  override get signal(): AbortSignal {
    if (this.isOverdue) this.abort(this.leaseError);
    return super.signal;
  }

  /** How much of a batch's capacity this run's next update uses. */
  get weight(): number {
    return weightOf(
      this.#unsentUpdates.checkpoint,
      this.#unsentUpdates.progress,
      this.nextState?.outcome ?? this.#unsentUpdates.outcome,
    );
  }

  /** Aborts the handler of a cancelled job. The run keeps its lease and its key until the handler stops. */
  cancel(mode: CancelMode): void {
    const { id } = this.stored;
    this.cancelled = mode;
    this.abort(
      mode === 'removed'
        ? leaseLost(id, 'the job was removed')
        : new QuorateError('cancelled', `the job ${id} was cancelled`, { outcome: 'unknown' }),
    );
  }

  /** Buffers a value for the job's `outcome` field, to be sent with the next write. It does not end the attempt. */
  queueOutcome(outcome: Outcome): void {
    this.#unsentUpdates.outcome = JSON.stringify(outcome);
  }

  /**
   * Builds the next update for the engine (a settlement): the attempt's result or a lease renewal, with any unsent
   * progress. Clears the unsent values.
   */
  takeSettlement(ttlMs: number): Settlement {
    const unsent = this.#unsentUpdates;
    this.#unsentUpdates = {};
    return { id: this.stored.id, claim: this.held.claim, ...unsent, ...(this.nextState ?? { type: 'renew', ttlMs }) };
  }

  /** Builds the settlement for `Queue.complete`. The unsent values stay, since its transaction may roll back. */
  completionWith(outcome: string): Settlement {
    return { ...this.held, ...this.#unsentUpdates, type: 'done', outcome };
  }

  /** Creates the `Job` object that the handler receives. */
  createJob(input: unknown, link: JobsLink, write: WriteUpdates): Job {
    const { queue, id, key, addedAt, attempts, token, meta, checkpoint } = this.stored;
    const job = {
      queue,
      id,
      input,
      key,
      addedAt,
      attempt: attempts,
      token,
      slot: (decode(meta) as Meta | undefined)?.slot,
      lastCheckpoint: decode(checkpoint),
      progress: (value: unknown) => {
        const needsWrite = this.#unsentUpdates.progress === undefined;
        this.#unsentUpdates.progress = encode('the progress', value, MAX_PROGRESS_BYTES);
        if (needsWrite) void write(this);
      },
      checkpoint: async (value: unknown) => {
        const text = encode('the checkpoint', value, MAX_TEXT_BYTES);
        // Report the write to any observer here, in the handler's async context. The actual request is sent later by
        // the worker's loop, where it could not be attributed to the handler.
        const wasStored = await writeObserved(link.clock, 'job.checkpoint', () => {
          this.#unsentUpdates.checkpoint = text;
          return write(this);
        });
        if (!wasStored) throw this.signal.reason ?? leaseLost(id, 'this attempt has ended');
        job.lastCheckpoint = decode(text);
        if (this.cancelled !== undefined) this.signal.throwIfAborted();
      },
      children: () => this.#children(link),
    };
    return this.addSignalTo(job);
  }

  async #children(link: JobsLink): Promise<PromiseSettledResult<unknown>[]> {
    const { queue, id, children } = this.stored;
    const all: PromiseSettledResult<unknown>[] = [];
    for (let length = 0; all.length < children;) {
      const page = await link.call(this.signal, (signal) =>
        link.engine.childOutcomes(queue, id, all.length, { signal }),
      );
      if (page.length === 0) throw leaseLost(id, 'the job was removed');
      length += page.reduce((sum, { outcome }) => sum + (outcome?.length ?? 0), 0);
      if (length > MAX_CHILDREN_MIB * 1024 ** 2) {
        const message = `the children of the job ${id} have over ${MAX_CHILDREN_MIB} MiB of results`;
        throw new QuorateError('too-large', `${message}; store them elsewhere, and return their names`);
      }
      for (const child of page) all.push(toSettledResult(`${id}/${all.length}`, child));
    }
    return all;
  }
}

function toSettledResult(name: string, { state, outcome }: ChildOutcome): PromiseSettledResult<unknown> {
  const { result, error } = (decode(outcome) ?? {}) as Outcome;
  if (state === 'done' && error === undefined) return { status: 'fulfilled', value: result };
  return { status: 'rejected', reason: failedError(name, state === 'removed' ? undefined : error) };
}

export function leaseLost(id: string, reason: string): QuorateError {
  return new QuorateError('lease-lost', `the lease of the job ${id} is lost: ${reason}`, { outcome: 'unknown' });
}
