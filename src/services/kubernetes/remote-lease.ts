import { isTemporary } from '../../core/error-meaning.ts';
import { isQuorateError } from '../../core/errors.ts';
import { dateAt } from '../../core/system.ts';
import type { ApiCall } from '../../traffic/kubernetes/calls.ts';
import type { KubernetesClient } from '../../traffic/kubernetes/client.ts';
import { KubernetesError } from '../../traffic/kubernetes/errors.ts';
import { RollbackDetector } from '../coordination/rollback-detector.ts';
import {
  checkStored,
  holderOf,
  parseLease,
  fingerprintOf,
  TOKEN_PATTERN,
  type Lease,
  type LeaseHolder,
} from './lease.ts';
import type { LeaseSettings } from './options.ts';

/** The result of reading a Lease. */
export interface LeaseReadResult {
  /** `null` if there is no such object. */
  readonly lease: Lease | null;
  /** `null` if the Lease is missing, released or expired. */
  readonly holder: LeaseHolder | null;
}

type Verb = 'get' | 'create' | 'update';

const LEASES = { group: 'coordination.k8s.io', version: 'v1', plural: 'leases' };

/**
 * The error reasons that are a normal part of the protocol. A proxy's 404 has no reason, so it is not mistaken for a
 * missing Lease. `NotFound` on `create` means that the namespace is missing, which is a real error.
 */
const EXPECTED_REASONS: Readonly<Record<Verb, readonly string[]>> = {
  get: ['NotFound'],
  create: ['AlreadyExists', 'Conflict'],
  update: ['Conflict', 'NotFound'],
};

/** One Lease on the API server, and what this process has seen of it. Its requests do not keep the process alive. */
export class RemoteLease {
  /** `namespace/name`. */
  readonly key: string;
  readonly settings: LeaseSettings;
  /**
   * The fingerprint of the last read, if the Lease had not expired here yet, although it had by its own `renewTime`. Its
   * holder has then probably crashed.
   */
  overdueRecord: string | undefined;
  readonly #client: KubernetesClient;
  readonly #revisions: RollbackDetector;
  /** The Lease's last fingerprint (`record`), and when it was first seen, by the local clock. */
  #lastSeen = { record: '', at: 0 };
  readonly #verbsThatWorked = new Set<Verb>();
  readonly #retryableErrors = new WeakSet();

  constructor(client: KubernetesClient, settings: LeaseSettings) {
    this.key = `${settings.namespace}/${settings.name}`;
    this.settings = settings;
    this.#client = client;
    this.#revisions = new RollbackDetector(`the Lease ${this.key}`, settings.report);
  }

  /**
   * Reads the Lease. It has expired when its record has not changed for its own duration. The times in it come from
   * other clocks, so they never decide that.
   */
  async read(signal: AbortSignal | undefined): Promise<LeaseReadResult> {
    const { clock, name, ttlMs } = this.settings;
    const sentAt = clock.now();
    const lease = await this.#request({ verb: 'get', name }, signal);
    this.overdueRecord = undefined;
    if (lease === null) return { lease, holder: null };
    const fingerprint = fingerprintOf(lease);
    if (fingerprint !== this.#lastSeen.record) this.#lastSeen = { record: fingerprint, at: clock.now() };
    const durationMs = (lease.spec.leaseDurationSeconds ?? ttlMs / 1000) * 1000;
    const holder = sentAt < this.#lastSeen.at + durationMs ? holderOf(lease) : null;
    const isRecent = clock.wall() < dateAt(lease.spec.renewTime ?? 0).getTime() + durationMs;
    if (holder !== null && !isRecent) this.overdueRecord = fingerprint;
    return { lease, holder };
  }

  /**
   * Replaces the spec of `current`, or creates the Lease. Resolves with `null` if another write came first.
   *
   * An update sends all the metadata back. The `uid` is essential: without it, the API server would recreate a deleted
   * Lease without checking the version.
   *
   * @throws as {@link checkStored}
   */
  async write(current: Lease | null, spec: Lease['spec'], signal: AbortSignal | undefined): Promise<Lease | null> {
    const { name, namespace } = this.settings;
    const empty = { apiVersion: `${LEASES.group}/${LEASES.version}`, kind: 'Lease', metadata: { name, namespace } };
    const stored = await (current === null
      ? this.#request({ verb: 'create', body: { ...empty, spec } }, signal)
      : this.#request({ verb: 'update', name, body: { ...current, spec } }, signal));
    if (stored !== null) checkStored(this.key, spec, stored.spec);
    return stored;
  }

  /**
   * Whether to retry after an error from {@link read} or {@link write}. A verb that never worked indicates a
   * misconfiguration. A verb that worked before may recover, and a standby that has run for weeks should not exit over
   * it. Authentication and connection errors are retried once any verb has worked.
   */
  isRetryable(error: unknown): boolean {
    return isTemporary(error) || this.#retryableErrors.has(error as object);
  }

  async #request(
    call: Pick<ApiCall, 'name' | 'body'> & { readonly verb: Verb },
    signal: AbortSignal | undefined,
  ): Promise<Lease | null> {
    const { namespace, renewDeadlineMs } = this.settings;
    // Use at most half the deadline, so that a hung request leaves time for a retry.
    const requestOptions = {
      signal,
      timeoutMs: Math.min(renewDeadlineMs / 2, this.#client.timeoutMs),
      letsProcessExit: true,
    };
    const observeRevision = this.#revisions.beginCheck();
    let lease: Lease | null = null;
    try {
      lease = parseLease(
        this.key,
        await this.#client.request({ ...call, resource: LEASES, namespace }, requestOptions),
      );
      const { resourceVersion } = lease.metadata;
      if (TOKEN_PATTERN.test(resourceVersion)) observeRevision(BigInt(resourceVersion));
    } catch (error) {
      signal?.throwIfAborted();
      if (!isQuorateError(error) || error.code === 'closed') throw error;
      const reason = error instanceof KubernetesError ? error.reason : '';
      const isAboutVerb = reason !== '' && reason !== 'Unauthorized';
      const hasWorked = isAboutVerb ? this.#verbsThatWorked.has(call.verb) : this.#verbsThatWorked.size > 0;
      if (hasWorked) this.#retryableErrors.add(error);
      if (!EXPECTED_REASONS[call.verb].includes(reason)) throw error;
    }
    this.#verbsThatWorked.add(call.verb);
    return lease;
  }
}
