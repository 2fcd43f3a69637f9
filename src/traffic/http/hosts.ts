import { InvalidOptionError } from '../../base/core/errors.js';
import { checkList } from '../../base/core/options.js';
import { unlessThrown } from '../../base/core/returned.js';

/** What the header `Host` may have: names, numbers of IPv4, and IPv6 in brackets; with a port. */
const HOST = /^(?:[\w.-]+|\[[\da-f:.]+\])(?::\d{1,5})?$/i;

/**
 * The host names under which requests are answered. A page of another site can have its own name lead to this machine, and then read
 * answers as if they were its own; `Host` still has that name. An address has no owner who could do so, so all addresses are fine.
 */
export class Hosts {
  readonly #names: ReadonlySet<string>;

  /** @throws InvalidOptionError */
  constructor(names: Iterable<string> = []) {
    const checked = checkList('hosts', names, 'host names').map((name) => {
      const host = typeof name === 'string' ? nameIn(name) : null;
      if (host === null || /:\d+$/.test(name)) {
        throw new InvalidOptionError('hosts', name, 'a host name without a port, such as ops.example.com');
      }
      return host;
    });
    this.#names = new Set(checked);
  }

  /** @param host - the header `Host`, with or without a port */
  allow(host: string): boolean {
    const name = nameIn(host);
    if (name === null) return false;
    return isLoopbackName(name) || isAddress(name) || this.#names.has(name);
  }
}

/** The name alone, in the form that URLs have; `null` when it is not one. */
function nameIn(host: string): string | null {
  if (!HOST.test(host)) return null;
  return unlessThrown(() => new URL(`http://${host}`).hostname) ?? null;
}

/** RFC 6761 gives these names to the machine itself. */
function isLoopbackName(name: string): boolean {
  return name === 'localhost' || name.endsWith('.localhost');
}

function isAddress(name: string): boolean {
  return name.startsWith('[') || /^\d+(\.\d+){3}$/.test(name);
}
