import { tryOrUndefined } from '../../core/callback-results.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { checkList } from '../../core/options.ts';

/** A valid `Host` header: a name, an IPv4 address or a bracketed IPv6 address, with an optional port. */
const HOST = /^(?:[\w.-]+|\[[\da-f:.]+\])(?::\d{1,5})?$/i;

/**
 * An allowlist of host names, to prevent DNS rebinding: another site can point its name at this machine and read the
 * responses, but `Host` still carries that name. IP addresses cannot be rebound, so they are always allowed.
 */
export class AllowedHosts {
  readonly #names: ReadonlySet<string>;

  /** @throws InvalidOptionError */
  constructor(names: Iterable<string> = []) {
    const checked = checkList('hosts', names, 'host names').map((name) => {
      const host = typeof name === 'string' ? hostnameOf(name) : null;
      if (host === null || /:\d+$/.test(name)) {
        throw new InvalidOptionError('hosts', name, 'a host name without a port, such as ops.example.com');
      }
      return host;
    });
    this.#names = new Set(checked);
  }

  /**
   * Whether a request for this host is allowed.
   *
   * @param host - the `Host` header, with or without a port
   */
  allow(host: string): boolean {
    const name = hostnameOf(host);
    if (name === null) return false;
    return isLoopbackName(name) || isAddress(name) || this.#names.has(name);
  }
}

/** Returns the normalised host name without the port, or `null` if the host is invalid. */
function hostnameOf(host: string): string | null {
  if (!HOST.test(host)) return null;
  return tryOrUndefined(() => new URL(`http://${host}`).hostname) ?? null;
}

/** RFC 6761 reserves these names for the loopback interface. */
function isLoopbackName(name: string): boolean {
  return name === 'localhost' || name.endsWith('.localhost');
}

function isAddress(name: string): boolean {
  return name.startsWith('[') || /^\d+(\.\d+){3}$/.test(name);
}
