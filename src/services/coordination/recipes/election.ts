import { isTemporary } from '../../../core/error-meaning.ts';
import { isQuorateError } from '../../../core/errors.ts';
import type { Report } from '../../../core/report.ts';
import { sleep, sleepInBackground, withAnySignal } from '../../../core/waiting/index.ts';
import { DRAIN_MS } from '../../../core/waiting/work.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { createStoreReporter, WATCH_FAILED } from '../background.ts';
import { checkName } from '../checks.ts';
import { internalsOf } from '../internals.ts';
import type { CoordinationStore, WatchOptions } from '../store.ts';
import { retryWatch, signalOf, type LockOptions } from '../waits.ts';
import { runSupervised, type Grant, type LockTicket } from './grant.ts';
import { QueueLock } from './queue-lock.ts';
import { checkOwnerOptions, Queue, type Holder, type OwnerOptions } from './queue.ts';
import { TermLoop } from './term-loop.ts';

/** The delay between two terms of `run`, in milliseconds, so that work that always throws does not spin. */
const BETWEEN_TERMS_MS = 1000;

/**
 * Elects one leader among processes. When the leader resigns, dies or is cut off, the next candidate takes over. A
 * former leader may not know yet that it was replaced: send the grant's `token` with each write, and check it with a
 * `Fence` at the resource.
 *
 * One object is one candidate.
 */
export class Election {
  readonly #queue: Queue;
  readonly #terms: TermLoop<LockTicket>;
  readonly #report: Report;
  /** The current campaign and term of `run`. */
  #term: Promise<void> | null = null;
  /** The latest grant of `run`, which releases it only after the work has stopped. */
  #termGrant: Grant | null = null;

  /**
   * @param options - `owner` is what others see of the leader, such as its address
   * @throws InvalidOptionError
   * @throws QuorateError with code `no-fencing` if the store gives no fencing tokens and `unsafe` is not set
   */
  constructor(store: CoordinationStore, name: string, options?: OwnerOptions) {
    this.#queue = new Queue(store, `elections/${checkName(name)}/`, checkOwnerOptions('Election', options));
    const lock = new QueueLock(this.#queue, { abortsOnRelease: true });
    this.#report = createStoreReporter(store, options ?? {}, WATCH_FAILED);
    this.#terms = new TermLoop({
      clock: store.clock,
      report: createStoreReporter(store, options ?? {}, 'the work of a leader failed'),
      betweenTermsMs: BETWEEN_TERMS_MS,
      acquire: (limits) => lock.lock(limits) as Promise<LockTicket>,
    });
  }

  /**
   * Whether this candidate leads, and has not been asked to stop. It sends no request. Use it for health checks and
   * metrics; it cannot protect a write, since the process may pause right after the check.
   */
  get isLeader(): boolean {
    return this.#terms.isLeader;
  }

  /** Returns the current leader, or `null` if there is no leader. The answer may already be out of date. */
  async leader(options?: CallOptions): Promise<Holder | null> {
    return this.#queue.first(signalOf('leader', options, this.#queue.warner));
  }

  /**
   * Calls `work` each time this process becomes the leader, and campaigns again a second after each term. Waits through
   * outages of the store, even if it has never answered.
   *
   * `work` must return soon after the signal of its grant aborts: the leadership is released only then. If `work`
   * returns earlier, this process still leads. If it throws, the error is reported and the next candidate takes over.
   * The signal aborts as soon as the store or its app begins to close, and `work` then has 9 s to stop.
   *
   * @returns a promise that resolves when the store or its app has closed, and the work has stopped
   * @throws the signal's reason if the signal aborts, but only after the work has stopped and the leadership is
   * released; QuorateError for a failure that waiting cannot fix, such as a wrong password
   */
  async run(work: (grant: Grant) => unknown, options: CallOptions = {}): Promise<void> {
    const { store, warner } = this.#queue;
    const callerSignal = signalOf('run', options, warner);
    const { draining, closed } = internalsOf(store);
    // A task or a lock's function may still start an election while the store drains.
    const ends = [callerSignal, draining.signal.aborted ? undefined : draining.signal, closed.signal];
    const wasStopped = await this.#terms.run(ends, async ({ stop, resigned }) => {
      try {
        await (this.#term = this.#serveTerm(work, stop, [callerSignal, resigned]));
      } catch (error) {
        callerSignal?.throwIfAborted();
        if (isTemporary(error)) this.#queue.report(error);
        else if (isQuorateError(error, 'closed')) return stop.aborted;
        else throw error;
      }
      return true;
    });
    if (wasStopped)
      await withAnySignal([callerSignal, closed.signal], (end) => sleep(store.clock, Infinity, end)).catch(() => {});
    callerSignal?.throwIfAborted();
  }

  /**
   * Campaigns, runs the work, and releases the leadership once the work has stopped.
   *
   * @param releases - the signals by which the program asks for the release, even while the store drains
   */
  async #serveTerm(
    work: (grant: Grant) => unknown,
    stop: AbortSignal,
    releases: readonly (AbortSignal | undefined)[],
  ): Promise<void> {
    const { store } = this.#queue;
    const ticket = (this.#termGrant = await this.#terms.campaign({ signal: stop }));
    const lead = async (): Promise<void> => {
      if (stop.aborted || ticket.signal.aborted) return;
      await this.#terms.lead(ticket, stop, work);
      // Jobs that the leader has started may still write with its grant as their guard.
      const { draining, drained } = internalsOf(store);
      if (stop.aborted && stop.reason === draining.signal.reason)
        await withAnySignal([drained.signal, ...releases], (end) => sleepInBackground(store.clock, DRAIN_MS, end));
    };
    await runSupervised(store, ticket, lead, { isLeader: true });
  }

  /**
   * Waits until this process is the leader, even through outages of the store. The process leads until the grant's
   * signal aborts, and is then no longer a candidate: use {@link run} to remain one.
   *
   * @throws TimeoutError with outcome `failed` after `timeoutMs`; ClosedError after `resign`
   * @throws QuorateError for a failure that waiting cannot fix: the password is wrong, the store is full, or the store
   * has never answered
   */
  async campaign(options: LockOptions = {}): Promise<Grant> {
    return this.#terms.campaign(options);
  }

  /**
   * Gives up the leadership, or cancels a running campaign. The grant's signal aborts at once. Resolves once another
   * process can lead. `run` campaigns again afterwards. Do not await this call inside the work of `run`: it waits for
   * that work to stop.
   */
  async resign(): Promise<void> {
    this.#terms.resign();
    if (this.#terms.grant !== this.#termGrant) await this.#terms.grant?.release();
    await this.#term?.catch(() => {}); // `run` handles the error
  }

  /**
   * Yields the current leader, then each new one; `null` when there is no leader. A short-lived leader may be skipped.
   * Rejects when the signal aborts or the store closes.
   */
  async *observe(options: CallOptions = {}): AsyncGenerator<Holder | null, never, undefined> {
    const signal = signalOf('observe', options, this.#queue.warner);
    const { store, prefix } = this.#queue;
    let successors: Holder[] = [];
    // New candidates queue behind the known ones, so the next known candidate is the leader if its key still exists.
    const findLeader = async (): Promise<Holder | null> => {
      const next = successors.at(-1);
      const stillQueued = next !== undefined && (await store.get(next.key, { signal }))?.revision === next.token;
      if (!stillQueued) successors = await this.#queue.holders(signal);
      return successors.pop() ?? null;
    };
    for (let last: Holder | null | undefined; ;) {
      const leader = await retryWatch(store, signal, this.#report, findLeader);
      if (last === undefined || leader?.token !== last?.token) yield leader;
      last = leader;
      if (leader === null) await untilAnyKeyExists(store, prefix, { signal, onError: this.#report });
      else await untilLeaderIsGone(store, leader.key, signal);
    }
  }
}

/** Like `untilGone`, but part of an endless watch, which a closing store may end early. */
function untilLeaderIsGone(store: CoordinationStore, key: string, callerSignal?: AbortSignal): Promise<void> {
  const watch = new AbortController();
  const gone = withAnySignal([callerSignal, watch.signal], (signal) => store.untilGone(key, { signal }));
  return gone.finally(internalsOf(store).holders.registerWatch(watch));
}

/** Waits until there is a key with this prefix. */
async function untilAnyKeyExists(store: CoordinationStore, prefix: string, options: WatchOptions): Promise<void> {
  for await (const event of store.watch(prefix, options)) {
    if (event.type === 'put' || (event.type === 'resync' && event.entries.length > 0)) return;
  }
}
