import { checkList, isQuorateError, parseAddress, systemClock, systemRandom } from '../../core/index.js';
import type { Clock, NodeId, QuorateError } from '../../core/index.js';
import type { GossipTransport } from '../../transport/gossip.js';
import { pauseInBackground, withAnySignal } from '../../waiting/index.js';
import { isLiving } from '../member.js';
import type { Membership } from '../membership.js';

/**
 * How long all members of a group together rest, on average, before they look whether another process is at the address of a seed that is
 * gone. It doubles with each look: up to the second one for a member that is alone, up to the third for others.
 */
const FIRST_REST_MS = 250;
const LONGEST_REST_ALONE_MS = 1000;
const LONGEST_REST_MS = 10_000;

/** How long one that looks so waits for an answer, and one that could not join waits before it tries again. */
const LOOK_MS = 1000;

/** What is known of who is at an address. */
type Finding = 'nothing' | 'this process' | 'a member' | QuorateError;

/** Where {@link Seeds} get time and chance. */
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
 * Finds out who is at the addresses of seeds, and joins them. Goes on for as long as the member is there: when another process is where a
 * seed was, that one is joined.
 */
export class Seeds {
  readonly #membership: Membership;
  readonly #transport: Pick<GossipTransport, 'id' | 'identify'>;
  readonly #platform: Platform;
  readonly #stop = new AbortController();
  readonly #findings = new Map<string, Finding>();
  #waiting: (() => void)[] = [];

  constructor(
    membership: Membership,
    transport: Pick<GossipTransport, 'id' | 'identify'>,
    addresses: readonly string[],
    platform: Platform = { clock: systemClock, random: systemRandom },
  ) {
    this.#platform = platform;
    this.#membership = membership;
    this.#transport = transport;
    for (const address of addresses) this.#findings.set(address, 'nothing');
    for (const address of this.#findings.keys()) void this.#follow(address);
  }

  /**
   * Resolves when a seed has answered, or all of them are this process.
   *
   * @throws QuorateError with code `same-id`; the reason of the signal
   */
  async ready(signal: AbortSignal): Promise<void> {
    for (;;) {
      signal.throwIfAborted();
      const findings = [...this.#findings.values()];
      if (findings.includes('a member') || findings.every((finding) => finding === 'this process')) return;
      const error = findings.find((finding) => typeof finding === 'object');
      if (error !== undefined) throw error;
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
        signal.addEventListener('abort', () => resolve(), { once: true });
      });
    }
  }

  close(): void {
    this.#stop.abort();
  }

  async #follow(address: string): Promise<void> {
    const { signal } = this.#stop;
    let name: NodeId | null = null;
    while (!signal.aborted && name === null) {
      name = await this.#join(address);
      if (name === null) await pauseInBackground(this.#platform.clock, LOOK_MS, signal);
    }
    if (name !== null && name !== this.#transport.id) await this.#keep(address, name);
  }

  /** Joins the address again whenever the member that was there is gone. */
  async #keep(address: string, first: NodeId): Promise<void> {
    const { signal } = this.#stop;
    let name = first;
    let looks = 0;
    while (!signal.aborted && name !== this.#transport.id) {
      if (this.#isThere(name)) {
        looks = 0;
        await this.#rest(LONGEST_REST_MS, () => !this.#isThere(name));
        continue;
      }
      await this.#rest(this.#restMs(looks++), () => this.#membership.living === 1);
      if (!signal.aborted && !this.#isThere(name)) name = (await this.#join(address)) ?? name;
    }
  }

  /** The larger the group, the longer, so that a seed that is back is not asked by all at once. */
  #restMs(looks: number): number {
    const { living } = this.#membership;
    const meanMs = Math.min(FIRST_REST_MS * 2 ** looks, living === 1 ? LONGEST_REST_ALONE_MS : LONGEST_REST_MS);
    return meanMs * living * 2 * this.#platform.random();
  }

  /** Waits for so long, or until a member goes and the rest is over by that. */
  async #rest(ms: number, isOver: () => boolean): Promise<void> {
    const over = new AbortController();
    const look = (): void => void (isOver() && over.abort());
    this.#membership.on('failed', look).on('left', look);
    await withAnySignal([this.#stop.signal, over.signal], (any) => pauseInBackground(this.#platform.clock, ms, any));
    this.#membership.off('failed', look).off('left', look);
  }

  #isThere(name: NodeId): boolean {
    const member = this.#membership.member(name);
    return member !== undefined && isLiving(member);
  }

  /** Who was joined at the address; `null` when nobody answers. One that has joined nobody yet goes on asking. */
  async #join(address: string): Promise<NodeId | null> {
    const { signal } = this.#stop;
    const isFirst = this.#findings.get(address) === 'nothing';
    const patience = new AbortController();
    const cancel = isFirst ? undefined : this.#platform.clock.after(LOOK_MS, () => patience.abort());
    try {
      const name = await withAnySignal([signal, patience.signal], (any) =>
        this.#transport.identify(address, { signal: any }),
      );
      if (this.#membership.hasLeft) return null; // to join would bring it back
      if (name === this.#transport.id) this.#found(address, 'this process');
      else {
        await this.#membership.join({ [name]: address }, { signal });
        this.#found(address, 'a member');
      }
      return name;
    } catch (error) {
      if (isQuorateError(error, 'same-id')) this.#found(address, error);
      return null; // it was closed, or a seed went away: the group tries those again that were joined once
    } finally {
      cancel?.();
    }
  }

  #found(address: string, finding: Finding): void {
    this.#findings.set(address, finding);
    for (const look of this.#waiting.splice(0)) look();
  }
}
