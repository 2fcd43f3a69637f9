import { ClosedError, QuorateError } from '../../core/errors.ts';
import { asRefusal } from '../../core/interruption.ts';
import type { Report } from '../../core/report.ts';
import { after, sleep, holdProcessUntil, withAnySignal, withTimeout, Lifetime } from '../../core/waiting/index.ts';
import { throttleReports } from '../../engines/client/errors.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import type { KubernetesClient } from '../../traffic/kubernetes/client.ts';
import type { Grant } from '../coordination/recipes/grant.ts';
import { TermLoop } from '../coordination/recipes/term-loop.ts';
import { signalOf, type LockOptions } from '../coordination/waits.ts';
import { Contender } from './contender.ts';
import type { LeaseGrant } from './grant.ts';
import type { LeaseHolder } from './lease.ts';
import { checkLeaseOptions, longestPollMs, pollMs, type LeaseOptions } from './options.ts';
import { RemoteLease } from './remote-lease.ts';

/**
 * Elects a leader on a Lease object of Kubernetes, by the rules of client-go: programs in Go can be candidates for the
 * same Lease. A former leader may not know yet that it was replaced: send the grant's `token` with each write, and
 * check it with a `Fence` at the resource. It needs the RBAC verbs `get`, `create` and `update` on `leases`.
 *
 * One object is one candidate.
 *
 * - No Lease can be created in a namespace that is being deleted. That is treated as a missing `create` permission.
 * - A client-go leader does not notice that it was paused. It keeps leading until its renewals have failed for its
 *   renew deadline, and it has no fencing token. Give all candidates the same duration: old versions of client-go use
 *   their own setting, not the duration in the Lease.
 * - A suspended machine may stop the monotonic clock. A holder on that machine notices the loss only at the next
 *   renewal.
 * - Coordinated leader election (`LeaseCandidate` objects) is not supported: `preferredHolder` is ignored.
 * - An admission webhook must not change the Lease's `spec`. If the server stores another holder, another `renewTime`
 *   or a shorter duration, the call throws `invalid-config`, and a holder loses the Lease at once. A webhook that is
 *   slow or down also holds up renewals.
 * - After a restore of etcd, only an election or mutex that has seen a higher token reports `went-back`. An API server
 *   whose resource versions are not numbers is refused with `no-fencing`.
 * - If the API server answers 429, candidates and observers honour `Retry-After`, up to `ttlMs`. The holder does not,
 *   since it has a deadline.
 * - If a proxy answers instead of the API server, or a token is refused, the call throws if no request has succeeded
 *   yet. Otherwise waiting calls report the error and keep retrying.
 * - If a permission or the namespace is missing, the call throws. If that verb has worked before, waiting calls report
 *   the error and keep retrying.
 * - Labels, annotations and unknown fields are kept.
 */
export class LeaseElection implements AsyncDisposable {
  readonly #remote: RemoteLease;
  readonly #contender: Contender;
  readonly #lifetime = new Lifetime('the election');
  readonly #terms: TermLoop<LeaseGrant>;
  /** Resolves when the work of the latest term of `run` has stopped. */
  #stopped = Promise.resolve();

  /**
   * @param name - the name of the Lease, which is created if it is missing
   * @throws InvalidOptionError
   */
  constructor(client: KubernetesClient, name: string, options?: LeaseOptions) {
    this.#remote = new RemoteLease(client, checkLeaseOptions('LeaseElection', client, name, options));
    this.#contender = new Contender(this.#remote, { abortsOnRelease: true });
    const { settings } = this.#remote;
    this.#terms = new TermLoop({
      clock: settings.clock,
      report: settings.report,
      betweenTermsMs: longestPollMs(settings),
      acquire: (limits) => this.#contender.acquire('campaign', limits),
    });
  }

  /** Whether this candidate leads, and has not been asked to stop. See `isLeader` of `Election`. */
  get isLeader(): boolean {
    return this.#terms.isLeader;
  }

  /**
   * Calls `work` each time this process becomes the leader, until you call {@link close} or the signal aborts.
   *
   * `work` must return soon after the signal of its grant aborts: the Lease is released only then. If `work` returns
   * before the signal aborts, this process still leads. If `work` throws, the error is reported and the Lease is
   * released. After each term, `run` gives the others time to take over, and campaigns again.
   *
   * @returns a promise that resolves after `close`, when the work has stopped and the Lease is released
   * @throws the signal's reason if the signal aborts, but only after the work has stopped and the Lease is released;
   * KubernetesError in the same cases as {@link campaign}
   */
  async run(work: (grant: Grant) => unknown, options?: CallOptions): Promise<void> {
    const { settings } = this.#remote;
    const { signal: closing } = this.#lifetime;
    const callerSignal = signalOf('run', options, this.#remote.settings.warner);
    this.#lifetime.requireOpen();
    const terms = this.#terms.run([callerSignal, closing], ({ stop }) => this.#serveTerm(work, stop).then(() => true));
    await holdProcessUntil(settings.clock, terms);
    callerSignal?.throwIfAborted();
  }

  /**
   * Waits until this process is the leader, even through outages of the API server. The process leads until the grant's
   * signal aborts. Stop the work before you release the grant or resign.
   *
   * @throws TimeoutError with outcome `failed` after `timeoutMs`; ClosedError after `resign` or `close`
   * @throws KubernetesError for a failure that waiting cannot fix, such as a missing permission or namespace
   */
  async campaign(options: LockOptions = {}): Promise<Grant> {
    signalOf('campaign', { signal: options.signal });
    return this.#terms.campaign(options, this.#lifetime.signal).catch(this.#rethrowAsRefusal);
  }

  /**
   * Gives up the leadership, or cancels a running campaign. The grant's signal aborts at once. Resolves once another
   * process can lead. `run` campaigns again afterwards. Do not await this call inside the work of `run`: the call waits
   * for that work to end.
   *
   * @throws TimeoutError if the work of `run` has not stopped after `ttlMs`; the Lease is still renewed until the work
   * stops
   */
  resign(): Promise<void> {
    return this.#stepDown(new ClosedError('the campaign'));
  }

  /** Returns the current leader, or `null` if there is no leader. The answer may already be out of date. */
  async leader(options?: CallOptions): Promise<LeaseHolder | null> {
    const reading = this.#remote.read(signalOf('leader', options, this.#remote.settings.warner));
    return (await holdProcessUntil(this.#remote.settings.clock, reading)).holder;
  }

  /**
   * Yields the current leader, then each new one; `null` when there is no leader. It polls, so a short-lived leader may
   * be skipped. Rejects when the signal aborts or the election closes. Needs only the RBAC verb `get`.
   */
  async *observe(options?: CallOptions): AsyncGenerator<LeaseHolder | null, never, undefined> {
    const signals = [signalOf('observe', options, this.#remote.settings.warner), this.#lifetime.signal];
    for (let last: LeaseHolder | null | undefined; ;) {
      yield (last = await withAnySignal(signals, (signal) => this.#nextLeader(last, signal)).catch(
        this.#rethrowAsRefusal,
      ));
    }
  }

  /**
   * Resigns permanently, and ends `run` and `observe`. Waits for the work of `run` for at most `ttlMs`. Closing twice
   * is harmless.
   */
  close(): Promise<void> {
    return this.#lifetime.close(() =>
      this.#stepDown(new ClosedError('the election')).catch(this.#remote.settings.report),
    );
  }

  /** The same as {@link LeaseElection.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** A wait that `close` has ended has had no effect: a Lease that it may have taken is released. */
  readonly #rethrowAsRefusal = (error: unknown): never => {
    throw error === this.#lifetime.signal.reason ? asRefusal(error) : error;
  };

  async #stepDown(reason: ClosedError): Promise<void> {
    const { clock, ttlMs } = this.#remote.settings;
    const [grant, stopped, settled] = [this.#terms.grant, this.#stopped, this.#contender.settled()];
    this.#terms.resign(reason);
    if (grant !== null) {
      grant.interrupt(reason);
      const what = `the request to stop the work of the leader of ${this.#remote.key}`;
      await withTimeout({ clock, timeoutMs: ttlMs, what }, () => stopped);
      await grant.release();
    }
    await holdProcessUntil(clock, settled);
  }

  /** Campaigns, does the work, and releases the Lease when that has stopped. */
  async #serveTerm(work: (grant: Grant) => unknown, stop: AbortSignal): Promise<void> {
    let grant: LeaseGrant;
    try {
      grant = await this.#terms.campaign({ signal: stop }, this.#lifetime.signal);
    } catch (error) {
      if (!stop.aborted) throw error;
      return this.#contender.settled();
    }
    const stopped = Promise.withResolvers<void>();
    this.#stopped = stopped.promise;
    await this.#terms.lead(grant, stop, async () => {
      const unwatch = this.#reportOverrun(grant);
      try {
        await work(grant);
      } finally {
        unwatch();
      }
    });
    stopped.resolve();
    await grant.release();
  }

  /** Reports work that is still running when others may take the Lease, until the returned function is called. */
  #reportOverrun(grant: LeaseGrant): () => void {
    const { clock, report, ttlMs, renewDeadlineMs } = this.#remote.settings;
    const marginMs = ttlMs - renewDeadlineMs;
    const check = (): void => {
      const remainingMs = grant.validUntil + marginMs - clock.now();
      if (remainingMs > 0) return void (cancel = after(clock, remainingMs, check));
      const what = `the work of the former leader of ${grant.key} still runs, and another process may lead by now`;
      const remedy = `make it stop within ${marginMs} ms after its signal aborts, or raise ttlMs`;
      report(new QuorateError('timeout', `${what}; ${remedy}`, { outcome: 'unknown' }));
    };
    let cancel = after(clock, marginMs, check);
    return () => cancel();
  }

  /** Polls until the leader is not `last`. @param last - `undefined` before the first answer */
  async #nextLeader(last: LeaseHolder | null | undefined, signal: AbortSignal): Promise<LeaseHolder | null> {
    const { settings } = this.#remote;
    if (last !== undefined) await sleep(settings.clock, pollMs(settings), signal);
    for (let reportOutage: Report | undefined; ;) {
      let failure: unknown;
      try {
        const leader = await this.leader({ signal });
        if (last === undefined || leader?.identity !== last?.identity) return leader;
        reportOutage = undefined;
      } catch (error) {
        signal.throwIfAborted();
        if (!this.#remote.isRetryable(error)) throw error;
        (reportOutage ??= throttleReports(settings.clock, settings.report))(error);
        failure = error;
      }
      await sleep(settings.clock, pollMs(settings, failure), signal);
    }
  }
}
