/** Acquires, renews and releases a Kubernetes Lease object by compare-and-swap. */
import { QuorateError } from '../../core/errors.ts';
import { systemRandomId } from '../../core/system.ts';
import { heldSpec, isSameSecond, releasedSpec, type Lease } from './lease.ts';
import type { RemoteLease } from './remote-lease.ts';

/** A write that has acquired a Lease. */
export interface Acquisition {
  readonly lease: Lease;
  /**
   * When the write was sent. It is safe to measure the lease from here, because other candidates start their countdown
   * only when they see the write.
   */
  readonly sentAt: number;
}

/**
 * One call's claim on a Lease, from the first attempt to the release. Each call has its own identity: two holders with
 * the same identity would both believe that they hold the Lease.
 */
export class LeaseClaim {
  readonly #remote: RemoteLease;
  readonly #identity: string;
  /** The Lease as this claim last wrote or confirmed it: the base for the next compare-and-swap. */
  #lastWritten: Lease | null = null;
  /** Whether this claim may hold the Lease: after a successful write, or a write whose outcome is unknown. */
  #mayHold = false;
  /** The wall clock minus the monotonic clock, when the Lease was acquired. */
  #wallOffset = 0;
  #renewTime = -Infinity;

  constructor(remote: RemoteLease) {
    this.#remote = remote;
    // Use system randomness rather than the option `random`: processes with the same seed would get the same identity.
    this.#identity = `${remote.settings.owner}_${systemRandomId().slice(0, 16)}`;
  }

  /** Whether the Lease names this identity, or may do so after a write whose outcome is unknown. */
  get mayHold(): boolean {
    return this.#mayHold;
  }

  /**
   * Takes the Lease if it is missing, released or expired, or if an earlier attempt took it. Resolves with `null`
   * otherwise.
   */
  async acquire(signal: AbortSignal | undefined): Promise<Acquisition | null> {
    const { clock } = this.#remote.settings;
    const { lease: current, holder } = await this.#remote.read(signal);
    if (holder !== null && holder.identity !== this.#identity) return null;
    const [sentAt, mayHaveHeld] = [clock.now(), this.#mayHold];
    this.#wallOffset = clock.wall() - sentAt;
    this.#mayHold = true;
    const lease = await this.#remote.write(current, this.#nextSpec(current), signal);
    this.#lastWritten = lease;
    if (lease !== null) return { lease, sentAt };
    this.#mayHold = mayHaveHeld;
    return null;
  }

  /** Resolves with false if the Lease was deleted, or names another holder. */
  renew(signal: AbortSignal): Promise<boolean> {
    return this.#change((current) => this.#nextSpec(current), signal);
  }

  /** Lets others take the Lease at once, if it still names this identity. */
  async release(): Promise<void> {
    const { clock } = this.#remote.settings;
    if (this.#mayHold) await this.#change((current) => releasedSpec(current, clock.wall()));
    this.#mayHold = false;
  }

  /**
   * Updates the Lease by compare-and-swap, with one retry after a fresh read. Returns `false` if this claim no longer
   * holds it.
   *
   * @throws QuorateError with code `conflict` if others keep changing the Lease
   */
  async #change(specOf: (current: Lease) => Lease['spec'], signal?: AbortSignal): Promise<boolean> {
    const write = async (current: Lease): Promise<boolean> => {
      const lease = await this.#remote.write(current, specOf(current), signal);
      this.#lastWritten = lease ?? current;
      return lease !== null;
    };
    if (this.#lastWritten !== null && (await write(this.#lastWritten))) return true;
    // The cached version is missing or stale, so read the Lease. The answer to a write may have been lost, someone may
    // have edited a label, or another candidate may have taken over.
    const { lease } = await this.#remote.read(signal);
    this.#mayHold = lease !== null && this.#isOwn(lease);
    if (lease === null || !this.#mayHold) return false;
    if (await write(lease)) return true;
    const remedy = 'stop the program that keeps writing to it';
    throw new QuorateError('conflict', `the Lease ${this.#remote.key} changed between a read and a write; ${remedy}`);
  }

  /**
   * Whether this claim still holds the Lease. The uid must match too: a Lease that was deleted and restored has a new
   * uid, and another candidate may have held it in between.
   */
  #isOwn({ metadata, spec }: Lease): boolean {
    const isSameObject = this.#lastWritten === null || this.#lastWritten.metadata.uid === metadata.uid;
    return isSameObject && spec.holderIdentity === this.#identity;
  }

  /**
   * Builds the spec for acquiring or renewing the Lease. Go candidates (client-go) compare `renewTime` in whole
   * seconds, so a renewal within the same second is moved to the next second.
   */
  #nextSpec(current: Lease | null): Lease['spec'] {
    const { clock, ttlMs } = this.#remote.settings;
    let time = Math.max(clock.now() + this.#wallOffset, this.#renewTime);
    const isRenewal = current?.spec.holderIdentity === this.#identity;
    if (isRenewal && isSameSecond(current, time)) time = (Math.floor(time / 1000) + 1) * 1000;
    this.#renewTime = time;
    return heldSpec(current, this.#identity, ttlMs, time);
  }
}
