import { InvalidOptionError } from './errors.ts';

/** A host and a port to listen on or connect to. */
export interface HostPort {
  /** A host name or an IP address, without brackets. */
  readonly host: string;
  readonly port: number;
}

/** Matches `host:port` and `[ipv6%zone]:port`. The optional zone is an interface name, such as `br-0a1b2c`. */
const HOST_PORT = /^(?:\[([0-9a-fA-F:.%\w]+(?:%[^\s/\]]+)?)\]|([^\s:[\]/]+)):(\d{1,5})$/;

/**
 * Parses `host:port`, with an IPv6 host in brackets.
 *
 * @throws InvalidOptionError if the address is invalid; `option` is the option name in its message
 * @group Inner
 */
export function parseAddress(option: string, address: unknown): HostPort {
  const match = typeof address === 'string' ? HOST_PORT.exec(address) : null;
  const port = Number(match?.[3] ?? 0);
  if (match === null || port < 1 || port > 65_535) {
    throw new InvalidOptionError(
      option,
      address,
      'host:port with a port from 1 to 65535, and an IPv6 host in brackets',
    );
  }
  return { host: (match[1] ?? match[2])!, port };
}

/** Formats an address as `host:port`, with an IPv6 host in brackets. */
export function formatAddress(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Whether an address or a URL has a host such as `0.0.0.0`, which leads each client to its own machine. */
export function isWildcardAddress(address: string): boolean {
  return /^(\w+:\/\/)?(0\.0\.0\.0|\[::\]|::)(:|$)/.test(address);
}

/** `localhost`, and its aliases in the usual hosts files. */
const LOOPBACK_NAME = /^localhost[46]?(\.localdomain[46]?)?\.?$/;

/**
 * Matches IPv4 loopback addresses, including short forms such as `127.1`. A host with a number above 255 does not
 * match, because it would be resolved as a name.
 */
const LOOPBACK_IPV4 = /^127(\.(25[0-5]|2[0-4]\d|1\d\d|[1-9]\d|0*[0-7]|[89])){1,3}$/;

/** Whether only this machine can reach a server that listens on `host`. Resolves no name. */
export function isLoopback(host: string): boolean {
  return host === '::1' || LOOPBACK_NAME.test(host) || LOOPBACK_IPV4.test(host);
}
