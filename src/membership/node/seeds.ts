import { checkList, isQuorateError, parseAddress, pause, systemClock, withAnySignal } from '../../core/index.js';
import type { NodeId, QuorateError } from '../../core/index.js';
import type { GossipTransport } from '../../transport/gossip.js';
import { isLiving } from '../member.js';
import type { Membership } from '../membership.js';

/** How often all members of a group together look whether another process is at the address of a seed that is gone. */
const LOOK_EVERY_MS = 10_000;

/** How long one that looks so waits for an answer, and one that could not join waits before it tries again. */
const LOOK_MS = 1000;

/** What is known of who is at an address. */
type Finding = 'nothing' | 'this process' | 'a member' | QuorateError;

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
  readonly #transport: GossipTransport;
  readonly #stop = new AbortController();
  readonly #findings = new Map<string, Finding>();
  #waiting: (() => void)[] = [];

  constructor(membership: Membership, transport: GossipTransport, addresses: readonly string[]) {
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
    while (!signal.aborted && name !== this.#transport.id) {
      if (name === null || !this.#isThere(name)) name = (await this.#join(address)) ?? name;
      await pause(systemClock, name === null ? LOOK_MS : this.#restMs(), signal);
    }
  }

  /** The larger the group, the longer, so that a seed that is back is not asked by all at once. */
  #restMs(): number {
    const living = this.#membership.members().filter(isLiving).length;
    return LOOK_EVERY_MS * living * (0.5 + Math.random());
  }

  #isThere(name: NodeId): boolean {
    const member = this.#membership.member(name);
    return member !== undefined && isLiving(member);
  }

  /** Who was joined at the address; `null` when nobody answers. One that has joined nobody yet goes on asking. */
  async #join(address: string): Promise<NodeId | null> {
    const { signal } = this.#stop;
    const isFirst = this.#findings.get(address) === 'nothing';
    const patience = isFirst ? undefined : AbortSignal.timeout(LOOK_MS);
    try {
      const name = await withAnySignal([signal, patience], (any) => this.#transport.identify(address, { signal: any }));
      if (name === this.#transport.id) this.#found(address, 'this process');
      else {
        await this.#membership.join({ [name]: address }, { signal });
        this.#found(address, 'a member');
      }
      return name;
    } catch (error) {
      if (isQuorateError(error, 'same-id')) this.#found(address, error);
      return null; // it was closed, or a seed went away: the group tries those again that were joined once
    }
  }

  #found(address: string, finding: Finding): void {
    this.#findings.set(address, finding);
    for (const look of this.#waiting.splice(0)) look();
  }
}
