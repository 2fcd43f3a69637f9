import { parseAddress } from '../../../base/core/address.js';
import type { Clock } from '../../../base/core/clock.js';
import { isQuorateError, QuorateError } from '../../../base/core/errors.js';
import type { NodeId } from '../../../base/core/node-id.js';
import { checkList } from '../../../base/core/options.js';
import { systemClock, systemRandom } from '../../../base/core/system.js';
import {
  backOffMs,
  deferred,
  pauseInBackground,
  waitAtMost,
  WakeablePause,
  withAnySignal,
  withLimit,
  type Deferred,
} from '../../../base/waiting/index.js';
import type { GossipTransport } from '../../../io/transport/gossip/transport.js';
import type { Membership } from '../membership.js';
import { isLiving } from '../member.js';

/**
 * The backoff before checking whether a new process is at a lost seed's address: the initial value, the maximum for a
 * lone member, and the maximum otherwise. Each member multiplies it by the group size.
 */
const FIRST_REST_MS = 500;
const LONGEST_REST_ALONE_MS = 2000;
const LONGEST_REST_MS = 20_000;

/** The timeout for probing a seed's address, and the delay before a failed join is retried. */
const LOOK_MS = 1000;

/** How many addresses of one DNS name are asked at a time. */
const MOST_RECORDS = 32;

/** How long to wait for seeds by default: long enough for seeds that start together with this member. */
export const READY_MS = 10_000;

/** The result of probing a seed's address. */
type Finding = 'nothing' | 'this process' | 'a member' | QuorateError;

/** A configured address. A DNS name has `resolve`, and may stand for many members. */
interface Seed {
  readonly address: string;
  readonly resolve: (() => Promise<readonly string[]>) | undefined;
}

/** A process that has answered. */
interface Identified {
  readonly name: NodeId;
  readonly address: string;
}

/** The clock and random source of {@link Seeds}. */
interface Platform {
  readonly clock: Clock;
  readonly random: () => number;
}

/** @throws InvalidOptionError */
export function checkSeeds(seeds: readonly string[]): readonly string[] {
  const addresses = checkList('seeds', seeds, 'addresses');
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
  readonly #findings = new Map<string, Finding>();
  readonly #waiting = new Set<Deferred<true>>();
  /** Whether `ready` was called. If so, its caller reports seeds that do not answer. */
  #isAsked = false;

  constructor(
    membership: Membership,
    transport: Pick<GossipTransport, 'id' | 'identify' | 'resolverOf'>,
    addresses: readonly string[],
    platform: Platform = { clock: systemClock, random: systemRandom },
  ) {
    this.#platform = platform;
    this.#membership = membership;
    this.#transport = transport;
    for (const address of addresses) this.#findings.set(address, 'nothing');
    for (const address of this.#findings.keys()) void this.#follow(address);
    void this.#reportIfAlone();
  }

  /** With a wrong secret or address, a member whose program never calls `ready` would stay alone in silence. */
  async #reportIfAlone(): Promise<void> {
    const membership = this.#membership;
    await pauseInBackground(this.#platform.clock, READY_MS, membership.ended);
    if (this.#isAsked || membership.ended.aborted || membership.hasLeft || membership.living > 1) return;
    const findings = [...this.#findings.values()];
    if (findings.includes('nothing') && !findings.includes('a member'))
      membership.unheard(noSeed([...this.#findings.keys()], READY_MS));
  }

  /**
   * Resolves with whether a seed has answered in time, or all of them are this process.
   *
   * @throws QuorateError with code `same-id`; ClosedError; the reason of the signal
   */
  async ready(timeoutMs: number, given?: AbortSignal): Promise<boolean> {
    const { ended } = this.#membership;
    ended.throwIfAborted();
    this.#isAsked = true;
    const answer = deferred<true>();
    this.#waiting.add(answer);
    this.#answer();
    try {
      const limit = { clock: this.#platform.clock, timeoutMs };
      return (
        (await withAnySignal([ended, given], (signal) => waitAtMost({ ...limit, signal }, answer.promise))) ?? false
      );
    } finally {
      this.#waiting.delete(answer);
    }
  }

  /** Whether a seed has answered, or all of them are this process. */
  get isReady(): boolean {
    const findings = [...this.#findings.values()];
    return findings.includes('a member') || findings.every((finding) => finding === 'this process');
  }

  #answer(): void {
    const { isReady } = this;
    const error = [...this.#findings.values()].find((finding) => typeof finding === 'object');
    for (const { resolve, reject } of this.#waiting) {
      if (isReady) resolve(true);
      else if (error !== undefined) reject(error);
    }
  }

  async #follow(address: string): Promise<void> {
    const signal = this.#membership.ended;
    const seed = { address, resolve: this.#transport.resolverOf?.(address) };
    let name: NodeId | null = null;
    while (!signal.aborted && name === null) {
      name = await this.#join(seed);
      if (name === null)
        await this.#rest(backOffMs({ backoffMs: LOOK_MS, maxBackoffMs: LOOK_MS }, 1, this.#platform.random));
    }
    if (name !== null) await this.#keep(seed, name);
  }

  /** Rejoins a seed whenever its member is gone, or its DNS name has gained unknown members. */
  async #keep(seed: Seed, first: NodeId): Promise<void> {
    const signal = this.#membership.ended;
    let name = first;
    let looks = 0;
    while (!signal.aborted && (seed.resolve || name !== this.#transport.id)) {
      if (this.#isThere(name)) {
        looks = 0;
        await this.#rest(LONGEST_REST_MS, () => !this.#isThere(name));
        if (!signal.aborted && seed.resolve && this.#isThere(name)) await this.#join(seed);
        continue;
      }
      await this.#rest(this.#restMs(++looks), () => this.#membership.living === 1);
      if (!signal.aborted && !this.#isThere(name)) name = (await this.#join(seed)) ?? name;
    }
  }

  /** The backoff grows with the group, so that a returning seed is not probed by all members at once. */
  #restMs(looks: number): number {
    const { living } = this.#membership;
    const maxBackoffMs = living === 1 ? LONGEST_REST_ALONE_MS : LONGEST_REST_MS;
    return living * backOffMs({ backoffMs: FIRST_REST_MS, maxBackoffMs }, looks, this.#platform.random);
  }

  /** Sleeps for `ms`. Wakes early if `shouldWake` returns `true` after a member fails or leaves. */
  async #rest(ms: number, isOver = (): boolean => false): Promise<void> {
    const rest = new WakeablePause(this.#platform.clock);
    const look = (): void => void (isOver() && rest.wake());
    this.#membership.on('failed', look).on('left', look);
    await rest.wait(ms, this.#membership.ended);
    this.#membership.off('failed', look).off('left', look);
  }

  /** Whether this is another member, and alive or suspected. */
  #isThere(name: NodeId): boolean {
    const member = this.#membership.member(name);
    return name !== this.#transport.id && member !== undefined && isLiving(member);
  }

  /**
   * Joins the process at a seed's address and returns its name, or `null` on failure. Until a plain address has
   * answered once, probing it has no timeout.
   */
  async #join({ address, resolve }: Seed): Promise<NodeId | null> {
    const finding = this.#findings.get(address);
    try {
      const found = resolve
        ? await this.#search(await resolve(), finding === 'a member')
        : await this.#identify(address, finding === 'nothing' ? Infinity : LOOK_MS);
      if (found === undefined || this.#membership.hasLeft) return null; // joining would undo the leave
      const { name } = found;
      if (name !== this.#transport.id) {
        await this.#membership.join({ [name]: found.address }, { signal: this.#membership.ended });
        this.#found(address, 'a member');
      } else if (finding !== 'a member') this.#found(address, 'this process');
      return name;
    } catch (error) {
      // Any other error means that the member was closed, or that the seed is unavailable and will be retried.
      if (isQuorateError(error, 'same-id')) this.#found(address, error);
      return null;
    }
  }

  async #identify(address: string, timeoutMs: number): Promise<Identified> {
    const signal = this.#membership.ended;
    const limit = { clock: this.#platform.clock, timeoutMs, signal, what: address, letsProcessEnd: true };
    return {
      address,
      name: await withLimit(limit, (limited) => this.#transport.identify(address, { signal: limited })),
    };
  }

  /** The first other process that answers at the addresses of a DNS name. After joining, only unknown ones count. */
  async #search(records: readonly string[], hasJoined: boolean): Promise<Identified | undefined> {
    const living = hasJoined ? this.#membership.members().filter(isLiving) : [];
    const known = new Set(living.map(({ address }) => address));
    const addresses = records.filter((address) => !known.has(address));
    while (addresses.length > MOST_RECORDS) addresses.splice(Math.floor(this.#platform.random() * addresses.length), 1);
    const other = deferred<Identified | undefined>();
    const answers = addresses.map(async (address) => {
      const found = await this.#identify(address, 2 * LOOK_MS);
      if (found.name !== this.#transport.id && !(hasJoined && this.#isThere(found.name))) other.resolve(found);
      return found;
    });
    void Promise.allSettled(answers).then(() => other.resolve(undefined));
    // Compatibility: if no other process answers, the first record decides. A host's own name may have unused addresses.
    return (await other.promise) ?? (hasJoined ? undefined : answers[0]);
  }

  #found(address: string, finding: Finding): void {
    const isNew = typeof finding === 'object' && typeof this.#findings.get(address) !== 'object';
    const isHeard = this.#waiting.size > 0 || this.#membership.listenerCount('conflict') > 0;
    if (isNew && !isHeard) this.#membership.unheard(finding);
    this.#findings.set(address, finding);
    this.#answer();
  }
}

/** The error for seeds that have not answered. */
export function noSeed(addresses: readonly string[], timeoutMs: number): QuorateError {
  const message = `no seed answered within ${timeoutMs} ms (${addresses.join(', ')}); still retrying`;
  const remedy =
    'start a seed; if one is running, compare addresses, cluster and secret, look at its transport.status().refused, and check that no other process has this name';
  return new QuorateError('no-seed', `${message}: ${remedy}`);
}
