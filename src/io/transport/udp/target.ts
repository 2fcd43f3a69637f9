import { isIPv4, isIPv6 } from 'node:net';
import { formatAddress, type HostPort } from '../../../base/core/address.js';
import { QuorateError } from '../../../base/core/errors.js';

/** Where datagrams go: an IP address in the form that the socket takes, and a port. */
export interface Endpoint {
  readonly address: string;
  readonly port: number;
}

/** The DNS lookup, clock and socket settings that a {@link Target} needs. */
export interface Resolving {
  /** Whether the socket uses IPv6. */
  readonly ipv6: boolean;
  /** Whether the socket also reaches IPv4-mapped addresses, as it does when bound to `::`. */
  readonly mapped: boolean;
  /** Resolves a host name to its addresses, best first. */
  readonly lookup: (host: string) => Promise<readonly string[]>;
  /** Monotonic milliseconds. */
  readonly now: () => number;
  /** How long a lookup result is cached. */
  readonly resolveEveryMs: number;
  /** @param isRepeated - whether the previous lookup failed too */
  readonly failed: (error: QuorateError, isRepeated: boolean) => void;
}

/** The minimum delay before a failed lookup is retried. */
export const RETRY_MS = 1000;

/**
 * A peer's configured address and its resolved IP address. A host name is looked up at once, and again on first use
 * after `resolveEveryMs`, or after {@link RETRY_MS} if the last lookup failed. The previous result stays in use
 * meanwhile. There is no timer, and only one lookup runs at a time.
 */
export class Target {
  readonly told: HostPort;
  readonly #resolving: Resolving;
  #known: Endpoint | null = null;
  #lookAgainAt = Number.POSITIVE_INFINITY;
  #isFailing = false;
  #hosts: readonly string[] = [];
  #looking: Promise<void> | null = null;

  constructor(told: HostPort, resolving: Resolving) {
    this.told = told;
    this.#resolving = resolving;
    if (isIPv4(told.host) || isIPv6(told.host)) this.#know([told.host], 'is of another IP version than the socket');
    else this.#look();
  }

  /** Where to send now; `null` while that is not known. */
  endpoint(): Endpoint | null {
    if (this.#lookAgainAt !== Number.POSITIVE_INFINITY && this.#resolving.now() >= this.#lookAgainAt) this.#look();
    return this.#known;
  }

  /** Looks a name up now. Resolves with each `host:port` that the socket reaches, or the last known ones on failure. */
  async addresses(): Promise<string[]> {
    if (this.#looking === null) this.#look();
    await this.#looking;
    return this.#hosts.map((host) => formatAddress(host, this.told.port));
  }

  #look(): void {
    this.#lookAgainAt = Number.POSITIVE_INFINITY; // prevents concurrent lookups
    const { lookup, now, resolveEveryMs } = this.#resolving;
    this.#looking = lookup(this.told.host).then(
      (addresses) => {
        this.#looking = null;
        const known = this.#know(addresses, 'has no address that the socket reaches');
        this.#lookAgainAt = now() + (known ? resolveEveryMs : RETRY_MS);
      },
      (cause: unknown) => {
        this.#looking = null;
        this.#lookAgainAt = now() + RETRY_MS;
        this.#fail('was not found; the last known address is used until a lookup succeeds', cause);
      },
    );
  }

  /** Selects the first address that the socket can reach; an IPv6 socket prefers IPv6. Returns whether there is one. */
  #know(addresses: readonly string[], otherwise: string): boolean {
    const { ipv6, mapped } = this.#resolving;
    const v4 = addresses.find((address) => isIPv4(address));
    const v6 = addresses.find((address) => isIPv6(address));
    const found = ipv6 ? (v6 ?? (mapped && v4 ? `::ffff:${v4}` : undefined)) : v4;
    if (found === undefined) {
      const remedy = ipv6 ? '::, which serves both versions' : 'an IPv6 address (:: serves both versions)';
      this.#fail(`${otherwise}; listen on ${remedy}`);
      return false;
    }
    if (found !== this.#known?.address) this.#known = { address: found, port: this.told.port };
    this.#hosts = addresses.filter(found === v6 ? isIPv6 : isIPv4);
    this.#isFailing = false;
    return true;
  }

  #fail(why: string, cause?: unknown): void {
    const error = new QuorateError('address-unresolved', `${this.told.host} ${why}`, { cause });
    this.#resolving.failed(error, this.#isFailing);
    this.#isFailing = true;
  }
}
