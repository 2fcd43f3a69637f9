import type { Cancel, Clock } from '../../../base/core/clock.js';
import { isTemporary } from '../../../base/core/error-meaning.js';
import { ClosedError, isQuorateError, QuorateError } from '../../../base/core/errors.js';
import { pauseInBackground } from '../../../base/waiting/index.js';
import type { CallOptions } from '../../../io/requests/call-options.js';
import { isTooLarge } from '../../../replication/sessions/attempts.js';
import type { WithRoom } from '../../../replication/state/client.js';
import type { Calls } from '../../../replication/state/define.js';
import { withUnknownOutcome } from '../../engine-client/link.js';
import type * as Seam from '../engine.js';
import { receivedJob, type SentJob, type SweepRule } from './read.js';
import type { JobsState } from './state.js';

type Topic = 'ready' | 'finished';
type Answer<Name extends Exclude<keyof Seam.JobEngine, 'name' | 'caps'>> = ReturnType<Required<Seam.JobEngine>[Name]>;

/** How an engine reaches its state: as a member, as a client, or in memory. */
export interface JobsAccess extends WithRoom {
  /** Whether answers to queries need no message, as on a member. */
  readonly readsLocally?: boolean;
  with(settings: CallOptions): Calls<JobsState>;
  watch(query: 'news', args: readonly [string, Topic], options: CallOptions): AsyncIterable<unknown>;
  close(): Promise<void>;
}

/** A new session mends these. */
const OF_SESSIONS: readonly string[] = ['session-expired', 'already-answered', 'too-many-sessions'];

/** The pause after a watch has failed, in milliseconds. */
const REWATCH_MS = 1000;

/** The engine whose queues are a replicated state. */
export class EmbeddedEngine implements Seam.JobEngine {
  readonly name = 'the embedded engine';
  readonly caps = { wakes: true, transactions: false, exactMaxJobs: true };
  readonly roomBytes: number | undefined;
  readonly #answerBytes: number | undefined;
  readonly #access: JobsAccess;
  readonly #clock: Clock;
  readonly #watches = new Set<AbortController>();
  /** The queues whose next claim will probably get a job. The claim of another asks first, which writes nothing. */
  readonly #promising = new Set<string>();
  #closing: Promise<void> | undefined;

  constructor(access: JobsAccess, clock: Clock) {
    this.roomBytes = access.roomBytes;
    this.#answerBytes = access.readsLocally ? undefined : access.roomBytes;
    this.#access = access;
    this.#clock = clock;
  }

  add(jobs: readonly Seam.NewJob[], options?: CallOptions): Answer<'add'> {
    return this.#call(options, (state) => state.add(jobs));
  }

  claim(queue: string, claim: Seam.Claim, options?: CallOptions): Promise<Seam.Claimed> {
    return this.#call(options, async (state) => {
      if (!this.#promising.delete(queue) && !claim.isRepeat) {
        const nextInMs = await state.nextInMs(queue, claim.limits);
        if (nextInMs !== 0) return { jobs: [], nextInMs };
      }
      const result = await state.claim(queue, claim);
      if (result.nextInMs === 0) this.#promising.add(queue);
      const sent =
        'jobs' in result ? result.jobs : await claimedJobs(state, claim.id, result.numbers).catch(afterCommand);
      const jobs = sent.map(receivedJob).map(([job, wasLost]) => Object.assign(job, { wasLost }));
      return { jobs, nextInMs: result.nextInMs };
    });
  }

  settle(queue: string, settlements: readonly Seam.Settlement[], options?: CallOptions): Answer<'settle'> {
    return this.#call(options, (state) => state.settle(queue, settlements));
  }

  async get(queue: string, id: string, options?: CallOptions): Answer<'get'> {
    const sent = await this.#call(options, (state) => state.get(queue, id));
    return sent && receivedJob(sent)[0];
  }

  states(queue: string, ids: readonly string[], options?: CallOptions): Answer<'states'> {
    return this.#call(options, (state) => state.states(queue, ids));
  }

  async list(queue: string, page: Parameters<Seam.JobEngine['list']>[1], options?: CallOptions): Answer<'list'> {
    for (let { after } = page; ;) {
      const { jobs, next } = await this.#call(options, (state) =>
        state.page(queue, page.state, after, page.limit, this.#answerBytes),
      );
      if (jobs.length > 0 || next === null) return { jobs: jobs.map((sent) => receivedJob(sent)[0]), next };
      after = next;
    }
  }

  childOutcomes(queue: string, id: string, from: number, options?: CallOptions): Answer<'childOutcomes'> {
    return this.#call(options, (state) => state.childOutcomes(queue, id, from, this.#answerBytes));
  }

  counts(queue: string, options?: CallOptions): Answer<'counts'> {
    return this.#call(options, (state) => state.counts(queue));
  }

  queues(options?: CallOptions): Answer<'queues'> {
    return this.#call(options, (state) => state.queues());
  }

  setPaused(queue: string, isPaused: boolean, options?: CallOptions): Answer<'setPaused'> {
    return this.#call(options, (state) => state.setPaused(queue, isPaused));
  }

  retry(queue: string, ids: readonly string[], options?: CallOptions): Answer<'retry'> {
    return this.#call(options, (state) => state.retry(queue, ids));
  }

  remove(queue: string, ids: readonly string[], options?: CallOptions): Answer<'remove'> {
    return this.#call(options, (state) => state.remove(queue, ids));
  }

  sweep(queue: string, rule: SweepRule, options?: CallOptions): Answer<'sweep'> {
    return this.#call(options, async (state) =>
      (await state.hasOutdated(queue, rule)) ? state.sweep(queue, rule) : 0,
    );
  }

  schedules(queue: string, name: string | null, options?: CallOptions): Answer<'schedules'> {
    return this.#call(options, (state) => state.schedules(queue, name));
  }

  changeSchedule(queue: string, change: Seam.ScheduleChange, options?: CallOptions): Answer<'changeSchedule'> {
    return this.#call(options, (state) => state.changeSchedule(queue, change));
  }

  watch(queue: string, topic: Topic, wake: () => void): Cancel {
    const watch = new AbortController();
    if (this.#closing !== undefined) return () => {};
    this.#watches.add(watch);
    void this.#follow(queue, topic, wake, watch.signal);
    return () => void (this.#watches.delete(watch), watch.abort());
  }

  async #follow(queue: string, topic: Topic, wake: () => void, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        let isNews = false;
        for await (const _ of this.#access.watch('news', [queue, topic], { signal })) {
          if (isNews && topic === 'ready') this.#promising.add(queue);
          isNews = true;
          if (!signal.aborted) wake();
        }
      } catch {
        // Whoever watches also asks now and then, and learns of the trouble there.
      }
      await pauseInBackground(this.#clock, REWATCH_MS, signal);
    }
  }

  close(): Promise<void> {
    for (const watch of this.#watches) watch.abort();
    return (this.#closing ??= this.#access.close());
  }

  async #call<Result>(options: CallOptions = {}, call: (state: Calls<JobsState>) => Promise<Result>): Promise<Result> {
    const { signal } = options;
    if (this.#closing !== undefined) throw new ClosedError(this.name);
    try {
      return await call(this.#access.with({ signal }));
    } catch (error) {
      if (!isQuorateError(error) || error === signal?.reason || error.code === 'timeout') throw error;
      const passes = OF_SESSIONS.includes(error.code) || isTemporary(error);
      throw passes ? new QuorateError('unavailable', error.message, { cause: error, outcome: error.outcome }) : error;
    }
  }
}

/** Fetches the jobs of a claim, in halves if they do not fit into one answer. */
async function claimedJobs(
  state: Calls<JobsState>,
  claim: string,
  numbers: readonly number[],
): Promise<readonly SentJob[]> {
  try {
    return await state.claimed(claim, numbers);
  } catch (error) {
    if (numbers.length < 2 || !isQuorateError(error) || !isTooLarge(error)) throw error;
    const halves = [numbers.slice(0, numbers.length >> 1), numbers.slice(numbers.length >> 1)];
    return (await Promise.all(halves.map((half) => claimedJobs(state, claim, half)))).flat();
  }
}

/** The error of a query that follows a command which was applied. */
function afterCommand(error: unknown): never {
  throw withUnknownOutcome(error);
}
