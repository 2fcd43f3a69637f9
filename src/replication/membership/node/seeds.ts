/**
 * Joins a group through its seeds: configured addresses at which members are expected to listen. `membership.living` is
 * the number of live members, including this one.
 */
import { parseAddress } from '../../../core/address.ts';
import type { Clock } from '../../../core/clock.ts';
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { throwIfInterrupted } from '../../../core/interruption.ts';
import { isRecord } from '../../../core/members.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { checkLiveList } from '../../../core/options.ts';
import { systemClock, systemRandom } from '../../../core/system.ts';
import { backOffMs, sleepInBackground, WakeablePause, withTimeout, PendingCalls } from '../../../core/waiting/index.ts';
import type { GossipTransport } from '../../../transport/gossip/transport.ts';
import { JOIN_TIMEOUT_MS } from '../join-errors.ts';
import { waitWhileOpen } from '../join-progress.ts';
import { isLive } from '../member.ts';
import type { Membership } from '../membership.ts';

/**
 * After a seed fails or leaves, its address is probed for a replacement process. This is the initial backoff between
 * those probes. All backoffs are multiplied by the group size.
 */
const INITIAL_BACKOFF_MS = 500;
/** The maximum backoff while this member knows no other live member. */
const MAX_BACKOFF_ALONE_MS = 2000;
/** The maximum backoff while this member knows other live members. */
const MAX_BACKOFF_MS = 20_000;

/** The timeout for probing a seed's address, and the delay before a failed join is retried. */
const PROBE_MS = 1000;

/** The maximum number of addresses of one DNS name that are probed in parallel. */
const MAX_RECORDS = 32;

/** The result of joining a seed's address so far, or the error that prevents it. `self`: the seed is this process. */
type SeedStatus = 'no-answer' | 'self' | 'joined' | QuorateError;

/** A configured address. A DNS name has `resolve`, and may stand for many members. */
interface Seed {
  readonly address: string;
  readonly resolve: (() => Promise<readonly string[]>) | undefined;
}

/** The process that answered at a seed's address. */
interface SeedProcess {
  readonly name: NodeId;
  readonly address: string;
}

/** The clock and random source of {@link Seeds}. */
interface Platform {
  readonly clock: Clock;
  readonly random: () => number;
}

/** @throws InvalidOptionError */
export function checkSeeds(seeds: readonly string[] | Readonly<Record<string, string>>): readonly string[] {
  const addresses = isRecord(seeds) ? Object.values(seeds) : checkLiveList('seeds', seeds, 'addresses');
  for (const address of addresses) parseAddress('seeds', address);
  return addresses;
}

/**
 * Identifies the processes at the seed addresses, and joins them. Runs until the member closes, so a new process at a
 * seed's address is joined too.
 */
export class Seeds {
  readonly #membership: Membership;
  readonly #transport: Pick<GossipTransport, 'id' | 'identify' | 'resolverOf'>;
  readonly #platform: Platform;
  readonly #statuses = new Map<string, SeedStatus>();
  readonly #waiters = new PendingCalls();
  /**
   * Whether `ready` was called. If so, the program learns of unreachable seeds from that call, and no error is reported
   * in the background.
   */
  #wasReadyCalled = false;

  constructor(
    membership: Membership,
    transport: Pick<GossipTransport, 'id' | 'identify' | 'resolverOf'>,
    addresses: readonly string[],
    platform: Platform = { clock: systemClock, random: systemRandom },
  ) {
    this.#platform = platform;
    this.#membership = membership;
    this.#transport = transport;
    for (const address of addresses) this.#statuses.set(address, 'no-answer');
    for (const address of this.#statuses.keys()) void this.#joinAndWatch(address);
    void this.#reportIfAlone();
    membership.joinProgress.hasSeeds = true;
    this.#settleWaiters();
  }

  /**
   * Reports an error if no seed answers and the program never calls `ready`. Otherwise a wrong secret or address would
   * go unnoticed. `unheard` is the membership's handler for errors without a listener.
   */
  async #reportIfAlone(): Promise<void> {
    const membership = this.#membership;
    await sleepInBackground(this.#platform.clock, JOIN_TIMEOUT_MS, membership.ended);
    if (this.#wasReadyCalled || membership.ended.aborted || membership.hasLeft || membership.living > 1) return;
    const statuses = [...this.#statuses.values()];
    if (statuses.includes('no-answer') && !statuses.includes('joined'))
      membership.unheard(noSeedError([...this.#statuses.keys()], JOIN_TIMEOUT_MS));
  }

  /**
   * Resolves with whether a seed has answered in time, or all of them are this process.
   *
   * @throws QuorateError with code `same-id`; ClosedError; the reason of the signal
   */
  async ready(timeoutMs: number, callerSignal?: AbortSignal): Promise<boolean> {
    const { ended } = this.#membership;
    throwIfInterrupted(ended);
    this.#wasReadyCalled = true;
    const wait = (signal: AbortSignal): Promise<true | undefined> => {
      const answer = this.#waiters.until({ clock: this.#platform.clock, timeoutMs, signal }, () => true as const);
      this.#settleWaiters();
      return answer;
    };
    return (await waitWhileOpen(ended, callerSignal, wait)) ?? false;
  }

  /** Whether a seed has answered, or all of them are this process. */
  get #isReady(): boolean {
    const statuses = [...this.#statuses.values()];
    return statuses.includes('joined') || statuses.every((status) => status === 'self');
  }

  #settleWaiters(): void {
    const isReady = this.#isReady;
    if (isReady) this.#membership.joinProgress.complete();
    const error = [...this.#statuses.values()].find((status) => typeof status === 'object');
    if (isReady) this.#waiters.check();
    else if (error !== undefined) this.#waiters.rejectAll(error);
  }

  async #joinAndWatch(address: string): Promise<void> {
    const signal = this.#membership.ended;
    const seed = { address, resolve: this.#transport.resolverOf?.(address) };
    let name: NodeId | null = null;
    while (!signal.aborted && name === null) {
      name = await this.#join(seed);
      if (name === null)
        await this.#sleep(backOffMs({ backoffMs: PROBE_MS, maxBackoffMs: PROBE_MS }, 1, this.#platform.random));
    }
    if (name !== null) await this.#stayJoined(seed, name);
  }

  /** Rejoins a seed whenever its member is gone, or its DNS name has gained unknown members. */
  async #stayJoined(seed: Seed, firstName: NodeId): Promise<void> {
    const signal = this.#membership.ended;
    let name = firstName;
    let attempts = 0;
    while (!signal.aborted && (seed.resolve || name !== this.#transport.id)) {
      if (this.#isLivePeer(name)) {
        attempts = 0;
        await this.#sleep(MAX_BACKOFF_MS, () => !this.#isLivePeer(name));
        if (!signal.aborted && seed.resolve && this.#isLivePeer(name)) await this.#join(seed);
        continue;
      }
      await this.#sleep(this.#backoffMs(++attempts), () => this.#membership.living === 1);
      if (!signal.aborted && !this.#isLivePeer(name)) name = (await this.#join(seed)) ?? name;
    }
  }

  /**
   * Returns the delay before the next probe of a lost seed. It grows with the group size, so that a restarted seed is
   * not probed by all members at once.
   */
  #backoffMs(attempts: number): number {
    const { living } = this.#membership;
    const maxBackoffMs = living === 1 ? MAX_BACKOFF_ALONE_MS : MAX_BACKOFF_MS;
    return living * backOffMs({ backoffMs: INITIAL_BACKOFF_MS, maxBackoffMs }, attempts, this.#platform.random);
  }

  /** Sleeps for `ms`. Wakes early if `shouldWake` returns `true` after a member fails or leaves. */
  async #sleep(ms: number, shouldWake = (): boolean => false): Promise<void> {
    const pause = new WakeablePause(this.#platform.clock);
    const check = (): void => void (shouldWake() && pause.wake());
    this.#membership.on('failed', check).on('left', check);
    await pause.wait(ms, this.#membership.ended);
    this.#membership.off('failed', check).off('left', check);
  }

  /** Whether this is another member, and alive or suspected. */
  #isLivePeer(name: NodeId): boolean {
    const member = this.#membership.member(name);
    return name !== this.#transport.id && member !== undefined && isLive(member);
  }

  /**
   * Joins the process at a seed's address and returns its name, or `null` on failure. A seed that is not a DNS name is
   * probed without a timeout until it has answered once.
   */
  async #join({ address, resolve }: Seed): Promise<NodeId | null> {
    const status = this.#statuses.get(address);
    try {
      const found = resolve
        ? await this.#probeRecords(await resolve(), status === 'joined')
        : await this.#identify(address, status === 'no-answer' ? Infinity : PROBE_MS);
      if (found === undefined || this.#membership.hasLeft) return null; // joining would undo the leave
      const { name } = found;
      if (name !== this.#transport.id) {
        await this.#membership.join({ [name]: found.address }, { signal: this.#membership.ended });
        this.#setStatus(address, 'joined');
      } else if (status !== 'joined') this.#setStatus(address, 'self');
      return name;
    } catch (error) {
      // Any other error means that the member was closed, or that the seed is unavailable and will be retried.
      if (isQuorateError(error, 'same-id')) this.#setStatus(address, error);
      return null;
    }
  }

  async #identify(address: string, timeoutMs: number): Promise<SeedProcess> {
    const signal = this.#membership.ended;
    const limit = { clock: this.#platform.clock, timeoutMs, signal, what: address, letsProcessExit: true };
    return {
      address,
      name: await withTimeout(limit, (limited) => this.#transport.identify(address, { signal: limited })),
    };
  }

  /**
   * Probes the addresses of a DNS name in parallel, and returns the first other process that answers. If `hasJoined` is
   * set, skips known live members.
   */
  async #probeRecords(records: readonly string[], hasJoined: boolean): Promise<SeedProcess | undefined> {
    const living = hasJoined ? this.#membership.members().filter(isLive) : [];
    const known = new Set(living.map(({ address }) => address));
    const addresses = records.filter((address) => !known.has(address));
    while (addresses.length > MAX_RECORDS) addresses.splice(Math.floor(this.#platform.random() * addresses.length), 1);
    const firstOtherProcess = Promise.withResolvers<SeedProcess | undefined>();
    const answers = addresses.map(async (address) => {
      const found = await this.#identify(address, 2 * PROBE_MS);
      if (found.name !== this.#transport.id && !(hasJoined && this.#isLivePeer(found.name)))
        firstOtherProcess.resolve(found);
      return found;
    });
    void Promise.allSettled(answers).then(() => firstOtherProcess.resolve(undefined));
    // If no other process answers, use the result for the first address, which may be this process.
    // Silence at the other addresses is not an error: a host's own name can resolve to addresses where nothing listens.
    return (await firstOtherProcess.promise) ?? (hasJoined ? undefined : answers[0]);
  }

  #setStatus(address: string, status: SeedStatus): void {
    const isNewError = typeof status === 'object' && typeof this.#statuses.get(address) !== 'object';
    const hasListener = this.#waiters.size > 0 || this.#membership.listenerCount('conflict') > 0;
    if (isNewError && !hasListener) this.#membership.unheard(status);
    this.#statuses.set(address, status);
    this.#settleWaiters();
  }
}

/** The error for seeds that have not answered. */
export function noSeedError(addresses: readonly string[], timeoutMs: number): QuorateError {
  const message = `no seed answered within ${timeoutMs} ms (${addresses.join(', ')}); still retrying`;
  const remedy =
    'start a seed; if one is running, compare addresses, cluster and secret, look at its transport.status().refused, and check that no other process has this name';
  return new QuorateError('no-seed', `${message}: ${remedy}`);
}
