import { once } from 'node:events';
import type { Server } from 'node:net';
import { formatAddress, parseAddress, type HostPort } from '../../core/address.ts';
import { InvalidOptionError, QuorateError } from '../../core/errors.ts';
import { checkNumber } from '../../core/options.ts';

/** Returns an address in canonical form. @throws InvalidOptionError naming `option` */
export function checkAddress(option: string, address: unknown): string {
  const { host, port } = parseAddress(option, address);
  return formatAddress(host, port);
}

/**
 * Checks where to listen.
 *
 * @param allowed - describes the allowed values, for the error message
 * @throws InvalidOptionError
 */
export function checkListen(listen: unknown, allowed: string): HostPort {
  if (typeof listen !== 'object' || listen === null) throw new InvalidOptionError('listen', listen, allowed);
  const { host, port } = listen as Partial<HostPort>;
  if (typeof host !== 'string' || host === '') {
    throw new InvalidOptionError('listen.host', host, 'a host name or an IP address, without brackets');
  }
  return { host, port: checkNumber('listen.port', port, { min: 0, max: 65_535 }) };
}

/** Converts a system error from `listen` into an error with code `address-in-use` or `address-unavailable`. */
export function listenError(cause: unknown, { host, port }: HostPort): QuorateError {
  const { code, message } = cause as { readonly code?: string; readonly message: string };
  const where = formatAddress(host, port);
  if (code === 'EADDRINUSE') {
    const remedy = 'stop the program that listens there, or choose another port (0 takes a free one)';
    return new QuorateError('address-in-use', `${where} is in use; ${remedy}`, { cause });
  }
  const remedy = 'choose an address of this machine, and a port that it may use';
  return new QuorateError('address-unavailable', `cannot listen on ${where}: ${message}; ${remedy}`, { cause });
}

/**
 * Resolves when the server listens. The port is exclusive, or workers of `node:cluster` would share it.
 *
 * @param maxConnections - how many clients may dial at once. A busy server keeps them waiting in the order of arrival,
 *   unless they overflow its backlog
 * @throws QuorateError with code `address-in-use` or `address-unavailable`
 */
export async function listen(server: Server, { host, port }: HostPort, maxConnections = 0): Promise<void> {
  server.listen({ host, port, exclusive: true, backlog: Math.min(Math.max(maxConnections, 511), 65_535) });
  await once(server, 'listening').catch((error: unknown) => Promise.reject(listenError(error, { host, port })));
}
