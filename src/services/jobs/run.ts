import { QuorateError } from '../../base/core/errors.js';
import { deferred } from '../../base/waiting/index.js';
import { MAX_TEXT_BYTES, type ChildOutcome, type Settlement, type StoredJob } from './engine.js';
import type { Link } from './link.js';
import { encode } from '../engine-client/texts.js';
import { decode, failedError, weightOf, type Meta, type Outcome } from './values.js';

/** A running job, as its handler sees it. */
export interface Job<Input = unknown> {
  readonly queue: string;
  /** The job's id. It is the same in each attempt, so use it to make the work safe to repeat. */
  readonly id: string;
  /** The job's input, as parsed by the queue's schema. */
  readonly input: Input;
  readonly key: string | null;
  /** The number of this attempt, from 1. */
  readonly attempt: number;
  /**
   * A fencing token, higher than at every earlier start of this job. Send it with writes to other systems, so that they
   * can refuse writes from a former worker.
   */
  readonly token: number;
  /** For a scheduled job, the time for which it was scheduled, in milliseconds since the Unix epoch. */
  readonly slot: number | undefined;
  /**
   * A signal that aborts when the handler must stop. The `code` of its reason is `timeout`, `lease-lost` (another
   * worker may have the job, or it was removed) or `closed` (the worker stops). From then on the attempt cannot
   * succeed, whatever the handler returns.
   */
  readonly signal: AbortSignal;
  /** The value saved by the last {@link Job.checkpoint}, in this or an earlier attempt. */
  readonly lastCheckpoint: unknown;
  /**
   * Reports progress, which `get` and the inspection page show. The value is stored in the background, and may take up
   * to 4 KiB.
   */
  progress(value: unknown): void;
  /**
   * Saves progress. If this attempt ends early, the next attempt can resume from the saved value.
   *
   * @throws QuorateError with code `lease-lost`, `not-encodable` or `too-large`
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

/** How an attempt ends. */
export type Ending = { readonly outcome?: string; readonly isUncounted?: boolean } & (
  | { readonly type: 'retry'; readonly delayMs: number }
  | { readonly type: 'done' | 'dead' }
);

/** Stores what a run has to say, and says whether it still had the job. */
type Write = (run: Run) => Promise<boolean>;

const MAX_PROGRESS_BYTES = 4096;
const MAX_CHILDREN_MIB = 128;

/** One attempt at a job, from the claim until the engine has its end. */
export class Run {
  readonly stored: StoredJob;
  /** Resolves when the handler is told to stop. */
  readonly aborted = deferred();
  /** Until when no other worker can have the job, by the clock of this process. */
  validUntil: number;
  /** Why the handler must stop. */
  reason: QuorateError | undefined;
  ending: Ending | undefined;
  /** Whether the engine has taken its ending. */
  isStored = false;
  readonly #claim: string;
  /** Made on first use: it costs more than the rest of an empty job. */
  #controller: AbortController | undefined;
  #unsent: { progress?: string; checkpoint?: string } = {};

  constructor(stored: StoredJob, claim: string, validUntil: number) {
    this.stored = stored;
    this.#claim = claim;
    this.validUntil = validUntil;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.reason !== undefined) this.#controller.abort(this.reason);
    return this.#controller.signal;
  }

  /** The share of a batch that its next settlement takes. */
  get weight(): number {
    return weightOf(this.#unsent.checkpoint, this.#unsent.progress, this.ending?.outcome);
  }

  /** Tells the handler to stop. The first reason stays. */
  abort(reason: QuorateError): void {
    this.reason ??= reason;
    this.#controller?.abort(this.reason);
    this.aborted.resolve();
  }

  /** All that the engine does not know yet. */
  takeSettlement(ttlMs: number): Settlement {
    const unsent = this.#unsent;
    this.#unsent = {};
    return { id: this.stored.id, claim: this.#claim, ...unsent, ...(this.ending ?? { type: 'renew', ttlMs }) };
  }

  /** What the handler gets. */
  jobWith(input: unknown, link: Link, write: Write): Job {
    const { queue, id, key, attempts, token, meta, checkpoint } = this.stored;
    const signal = (): AbortSignal => this.signal;
    const job = {
      queue,
      id,
      input,
      key,
      attempt: attempts,
      token,
      slot: (decode(meta) as Meta | undefined)?.slot,
      lastCheckpoint: decode(checkpoint),
      get signal() {
        return signal();
      },
      progress: (value: unknown) => {
        const isDue = this.#unsent.progress === undefined;
        this.#unsent.progress = encode('the progress', value, MAX_PROGRESS_BYTES);
        if (isDue) void write(this);
      },
      checkpoint: async (value: unknown) => {
        const text = (this.#unsent.checkpoint = encode('the checkpoint', value, MAX_TEXT_BYTES));
        if (!(await write(this))) throw this.reason ?? leaseLost(id, 'this attempt has ended');
        job.lastCheckpoint = decode(text);
      },
      children: () => this.#children(link),
    };
    return job;
  }

  async #children(link: Link): Promise<PromiseSettledResult<unknown>[]> {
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
      for (const child of page) all.push(settledOf(`${id}/${all.length}`, child));
    }
    return all;
  }
}

function settledOf(name: string, { state, outcome }: ChildOutcome): PromiseSettledResult<unknown> {
  const { result, error } = (decode(outcome) ?? {}) as Outcome;
  if (state === 'done' && error === undefined) return { status: 'fulfilled', value: result };
  return { status: 'rejected', reason: failedError(name, state === 'removed' ? undefined : error) };
}

export function leaseLost(id: string, why: string): QuorateError {
  return new QuorateError('lease-lost', `the lease of the job ${id} is lost: ${why}`, { outcome: 'unknown' });
}
