/** Resolves the configured host name of a UDP peer to an IP address, and keeps the result up to date. */
import { isIPv4, isIPv6 } from 'node:net';
import { formatAddress, type HostPort } from '../../core/address.ts';
import { isQuorateError, QuorateError } from '../../core/errors.ts';

/** Where datagrams go: an IP address in the form that the socket takes, and a port. */
export interface Endpoint {
  readonly address: string;
  readonly port: number;
}

/** The DNS lookup, clock and socket settings that a {@link Target} needs. */
export interface AddressResolver {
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
  /**
   * Reports a failed lookup.
   *
   * @param isRepeated - whether the previous lookup failed too
   */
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
  readonly hostPort: HostPort;
  readonly #resolver: AddressResolver;
  #endpoint: Endpoint | null = null;
  #nextLookupAt = Number.POSITIVE_INFINITY;
  #isFailing = false;
  #hosts: readonly string[] = [];
  #pendingLookup: Promise<void> | null = null;

  constructor(hostPort: HostPort, resolver: AddressResolver) {
    this.hostPort = hostPort;
    this.#resolver = resolver;
    if (isIPv4(hostPort.host) || isIPv6(hostPort.host))
      this.#selectAddress([hostPort.host], 'is of another IP version than the socket');
    else this.#lookUp();
  }

  /** Where to send now; `null` while that is not known. */
  endpoint(): Endpoint | null {
    if (this.#nextLookupAt !== Number.POSITIVE_INFINITY && this.#resolver.now() >= this.#nextLookupAt) this.#lookUp();
    return this.#endpoint;
  }

  /**
   * Resolves the host name now, and returns every `host:port` that the socket can reach. If the lookup fails, returns
   * the previous result.
   */
  async addresses(): Promise<string[]> {
    if (this.#pendingLookup === null) this.#lookUp();
    await this.#pendingLookup;
    return this.#hosts.map((host) => formatAddress(host, this.hostPort.port));
  }

  #lookUp(): void {
    this.#nextLookupAt = Number.POSITIVE_INFINITY; // prevents concurrent lookups
    const { lookup, now, resolveEveryMs } = this.#resolver;
    this.#pendingLookup = lookup(this.hostPort.host).then(
      (addresses) => {
        this.#pendingLookup = null;
        const isResolved = this.#selectAddress(addresses, 'has no address that the socket reaches');
        this.#nextLookupAt = now() + (isResolved ? resolveEveryMs : RETRY_MS);
      },
      (cause: unknown) => {
        this.#pendingLookup = null;
        if (isQuorateError(cause, 'closed')) return;
        this.#nextLookupAt = now() + RETRY_MS;
        this.#fail('was not found; the last known address is used until a lookup succeeds', cause);
      },
    );
  }

  /** Selects the first address that the socket can reach; an IPv6 socket prefers IPv6. Returns whether there is one. */
  #selectAddress(addresses: readonly string[], failureReason: string): boolean {
    const { ipv6, mapped } = this.#resolver;
    const v4 = addresses.find((address) => isIPv4(address));
    const v6 = addresses.find((address) => isIPv6(address));
    const selected = ipv6 ? (v6 ?? (mapped && v4 ? `::ffff:${v4}` : undefined)) : v4;
    if (selected === undefined) {
      const remedy = ipv6 ? '::, which serves both versions' : 'an IPv6 address (:: serves both versions)';
      this.#fail(`${failureReason}; listen on ${remedy}`);
      return false;
    }
    if (selected !== this.#endpoint?.address) this.#endpoint = { address: selected, port: this.hostPort.port };
    this.#hosts = addresses.filter(selected === v6 ? isIPv6 : isIPv4);
    this.#isFailing = false;
    return true;
  }

  #fail(reason: string, cause?: unknown): void {
    const error = new QuorateError('address-unresolved', `${this.hostPort.host} ${reason}`, { cause });
    this.#resolver.failed(error, this.#isFailing);
    this.#isFailing = true;
  }
}
