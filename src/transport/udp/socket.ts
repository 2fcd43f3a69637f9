import { createSocket, type Socket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { isIPv6 } from 'node:net';
import { formatAddress } from '../../core/address.ts';
import { listenError } from '../tcp/address.ts';
import { SharedLookups } from '../tcp/shared-lookup.ts';
import type { CheckedOptions } from './options.ts';
import type { AddressResolver } from './target.ts';

/** A bound UDP socket. */
export interface BoundSocket {
  readonly socket: Socket;
  /** The bound address, as `host:port`. */
  readonly address: string;
  /** Resolves peer addresses for this socket's IP version. */
  readonly resolver: AddressResolver;
}

/**
 * Creates and binds a UDP socket.
 *
 * @throws QuorateError with code `address-in-use` or `address-unavailable`
 */
export async function bindSocket(options: Omit<CheckedOptions, 'secrets'>): Promise<BoundSocket> {
  const { listen, receiveBufferBytes, resolveEveryMs, reportProblem: onLookupFailed } = options;
  const { address: host } = await lookup(listen.host).catch((error: unknown) =>
    Promise.reject(listenError(error, listen)),
  );
  const ipv6 = isIPv6(host);
  const socket = createSocket({
    type: ipv6 ? 'udp6' : 'udp4',
    // Skip the DNS lookup on each send: host names have already been resolved to IP addresses.
    lookup: (address, _options, done) => done(null, address, ipv6 ? 6 : 4),
    ...(receiveBufferBytes === null ? {} : { recvBufferSize: receiveBufferBytes }),
  });
  const listening = once(socket, 'listening');
  socket.bind({ address: host, port: listen.port, exclusive: true });
  await listening.catch((error: unknown) => {
    socket.close();
    throw listenError(error, listen);
  });
  const { address, port } = socket.address();
  const lookups = new SharedLookups<string[]>();
  socket.once('close', () => lookups.close());
  const resolver = {
    ipv6,
    mapped: address === '::',
    lookup: (name: string) => lookups.lookUp(name, () => addressesOf(name)),
    now: () => performance.now(),
    resolveEveryMs,
    failed: onLookupFailed,
  };
  return { socket, address: formatAddress(address, port), resolver };
}

async function addressesOf(name: string): Promise<string[]> {
  return (await lookup(name, { all: true })).map(({ address }) => address);
}
