import { holdProcessUntil } from '../../core/waiting/index.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import type { KubernetesClient } from '../../traffic/kubernetes/client.ts';
import { runWithGrant, type Grant } from '../coordination/recipes/grant.ts';
import { signalOf, type LockOptions } from '../coordination/waits.ts';
import { Contender } from './contender.ts';
import type { LeaseHolder } from './lease.ts';
import { checkLeaseOptions, type LeaseOptions } from './options.ts';
import { RemoteLease } from './remote-lease.ts';

/**
 * A lock on a Lease object of Kubernetes, which one call holds at a time. A holder that is paused or cut off loses it:
 * send `token` with each write, and check it with a `Fence` at the resource. It needs the RBAC verbs `get`, `create`
 * and `update` on `leases`.
 *
 * Waiting processes poll, so a handover takes seconds and follows no order. For short or busy locks use the `Mutex`
 * from `quorate/coordination`. It is not reentrant: a holder that asks again waits for itself.
 */
export class LeaseMutex {
  readonly #remote: RemoteLease;
  readonly #contender: Contender;

  /**
   * @param name - the name of the Lease, which is created if it is missing
   * @throws InvalidOptionError
   */
  constructor(client: KubernetesClient, name: string, options?: LeaseOptions) {
    this.#remote = new RemoteLease(client, checkLeaseOptions('LeaseMutex', client, name, options));
    this.#contender = new Contender(this.#remote);
  }

  /**
   * Waits for the lock, even through outages of the API server. Calls on the same `LeaseMutex` wait in order, and only
   * the first of them polls the API server.
   *
   * @throws TimeoutError with outcome `failed` after `timeoutMs`
   * @throws KubernetesError for a failure that waiting cannot fix, such as a missing permission or namespace
   */
  lock(options: LockOptions = {}): Promise<Grant> {
    return this.#contender.acquire('lock', options);
  }

  /**
   * Takes the lock if it is free; otherwise resolves with `null`. Throws if the API server is unavailable.
   *
   * If the holder has not renewed the Lease within its duration, the call watches it for up to that duration, and takes
   * it if it stays unchanged. To return at once instead, call `lock` with a `timeoutMs` of 0.
   */
  async tryLock(options?: CallOptions): Promise<Grant | null> {
    return this.#contender.acquireUnlessHeld(signalOf('tryLock', options, this.#remote.settings.warner));
  }

  /**
   * Waits for the lock, runs `action`, and releases the lock. The lock can be lost meanwhile, so watch the grant's
   * signal.
   *
   * An error that `action` passes on gets the outcome `unknown`, so that a `Retry` does not repeat its earlier steps. A
   * `FinalError` or `RequestError` that `action` creates keeps its outcome.
   */
  async run<Result>(action: (grant: Grant) => Result | Promise<Result>, options?: LockOptions): Promise<Result> {
    return runWithGrant(this.#remote.settings.clock, await this.lock(options), action);
  }

  /**
   * Returns the current holder, or `null` if the lock is free. For display only: the answer may already be out of date.
   */
  async holder(options?: CallOptions): Promise<LeaseHolder | null> {
    const reading = this.#remote.read(signalOf('holder', options, this.#remote.settings.warner));
    return (await holdProcessUntil(this.#remote.settings.clock, reading)).holder;
  }
}
