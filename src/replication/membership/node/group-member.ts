import { checkNumber, checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { checkSignal } from '../../../core/waiting/index.ts';
import { Lifetime } from '../../../core/waiting/lifetime.ts';
import { stopOnSignals } from '../../../core/waiting/shutdown.ts';
import type { GossipTransport } from '../../../transport/gossip/transport.ts';
import type { Secret } from '../../../transport/secrets.ts';
import type { QueryOptions } from '../broadcasts.ts';
import { JOIN_TIMEOUT_MS } from '../join-errors.ts';
import { Membership, type MembershipOptions } from '../membership.ts';
import { handleKeyQueries, noSecretError, rotateKey, type KeyRotation } from './rotate-key.ts';
import { noSeedError, Seeds } from './seeds.ts';

/** Options of {@link GroupMember.ready}. */
export interface ReadyOptions {
  /** A signal that cancels the wait. */
  readonly signal?: AbortSignal;
  /**
   * How long to wait, in milliseconds.
   * @defaultValue 10000: long enough for seeds that start together with this member
   */
  readonly timeoutMs?: number;
}

/** A {@link Membership} with its own transport. Made by `openMembership`. */
export class GroupMember extends Membership {
  /** The member's transport, open until the member closes. Other protocols may use it too. */
  readonly transport: GossipTransport;
  readonly #seeds: Seeds;
  readonly #addresses: readonly string[];
  readonly #removeSignalHandlers: () => void;
  readonly #lifetime = new Lifetime('the member');

  /** @internal */
  constructor(
    options: MembershipOptions & { readonly transport: GossipTransport },
    seeds: readonly string[],
    stopsOnSignals: boolean,
  ) {
    super(options);
    this.transport = options.transport;
    this.#addresses = seeds;
    if (options.transport.keyring !== null) handleKeyQueries(this, options.transport.keyring);
    this.#seeds = new Seeds(this, options.transport, seeds);
    this.#removeSignalHandlers = stopsOnSignals
      ? stopOnSignals(() => this.stop(), pickOptions(options, 'onError log'))
      : () => {};
  }

  /**
   * Resolves when a seed has answered, so that this member knows the group. Resolves at once if this process is the
   * only seed. Seeds that do not answer are still retried, even after this call rejects.
   *
   * @throws QuorateError with code `no-seed` when no seed has answered in time, `same-id` when a seed, or a running
   * member that started later, has the same name; ClosedError once this member is closed; the signal's reason when the
   * signal aborts
   */
  async ready(options: ReadyOptions = {}): Promise<void> {
    checkOptionKeys('ready', options, 'signal timeoutMs', this.reporter);
    const signal = checkSignal(options.signal);
    const timeoutMs = checkNumber('timeoutMs', options.timeoutMs ?? JOIN_TIMEOUT_MS, { min: 1, max: 0x7fff_ffff });
    if (!(await this.#seeds.ready(timeoutMs, signal))) throw noSeedError(this.#addresses, timeoutMs);
  }

  /**
   * Changes the key of the whole group while it runs. It sends three queries to the group. Members that start later
   * need the new secret in their options.
   *
   * If some members do not confirm, the old key stays valid, and the result lists those members. Members that failed
   * are not asked, and need the new secret when they come back. A member that has not joined yet first waits for a
   * seed, for `timeoutMs` or 10 s.
   *
   * @param secret - at least 16 random bytes; a string counts as UTF-8
   * @throws InvalidOptionError when the secret is too short; QuorateError with code `no-secret` when the group runs
   * without a secret; the same errors as `query`
   */
  async rotateKey(secret: Secret, options?: QueryOptions): Promise<KeyRotation> {
    const { keyring } = this.transport;
    if (keyring === null) throw noSecretError();
    if (this.joinProgress.isPending) await this.awaitJoin(options); // before the keyring changes
    const rotation = await rotateKey(this, keyring, secret, options);
    const failed = this.members().flatMap(({ name, state }) => (state === 'failed' ? [name] : []));
    if (rotation.isDone && failed.length > 0) {
      const problem = `the new secret has not reached the failed members (${failed.join(', ')})`;
      this.reporter.warn('unreachable', `${problem}; if they still run, restart them with it`);
    }
    return rotation;
  }

  /** Leaves the group, then closes this member and its transport. Takes about a second. */
  stop(): Promise<void> {
    return this.#lifetime.stop(() => this.leave().then(() => this.close()));
  }

  /**
   * Closes this member and its transport without notifying the group, which will declare it failed. Closing twice is
   * harmless.
   */
  override async close(): Promise<void> {
    this.#removeSignalHandlers();
    await super.close();
    await this.transport.close();
  }

  /** Closes the member, for `await using`. Waits for a `stop` that has begun. */
  override [Symbol.asyncDispose](): Promise<void> {
    return this.#lifetime.dispose(this);
  }
}
