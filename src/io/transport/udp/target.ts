import { isIPv4, isIPv6 } from 'node:net';
import { formatAddress, type HostPort } from '../../../base/core/address.js';
import { QuorateError } from '../../../base/core/errors.js';

/** Where datagrams go: an IP address in the form that the socket takes, and a port. */
export interface Endpoint {
  readonly address: string;
  readonly port: number;
}

/** What a {@link Target} needs of its surroundings. */
export interface Resolving {
  /** Whether the socket is an IPv6 one. */
  readonly ipv6: boolean;
  /** Whether it reaches IPv4 addresses all the same, in their mapped form: one at `::` does. */
  readonly mapped: boolean;
  /** The addresses of a name, best first. */
  readonly lookup: (host: string) => Promise<readonly string[]>;
  /** Monotonic milliseconds. */
  readonly now: () => number;
  /** How long an answer is used before the name is looked up again. */
  readonly resolveEveryMs: number;
  /** @param isRepeated - whether the lookup before failed too */
  readonly failed: (error: QuorateError, isRepeated: boolean) => void;
}

/** How long after a failed lookup the next one may follow. */
export const RETRY_MS = 1000;

/**
 * The address of a peer as it was told, and what its host stands for. A name is looked up at once, and again when it is
 * used after `resolveEveryMs`, or after {@link RETRY_MS} when the last lookup failed; the former answer is used until
 * there is another one. There is no timer, and one lookup at a time.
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
    this.#lookAgainAt = Number.POSITIVE_INFINITY; // none besides this one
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

  /** Takes the first address that the socket reaches; an IPv6 socket prefers IPv6. Says whether there is one. */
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
