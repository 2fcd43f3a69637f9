import { connect } from 'node:net';
import { checkOptionKeys, checkOptions, reasonOf, type HostPort } from '../../core/index.js';
import { onAbort } from '../../waiting/index.js';
import type { HealthCheck } from '../health-checks.js';
import { HealthCheckError, targetOf } from './checks.js';

/** Options of {@link tcpCheck}. */
export interface TcpCheckOptions {
  /** Where a server listens. @defaultValue its name: `host:port` or `[::1]:port` */
  readonly address?: (node: string) => HostPort;
}

/**
 * A server is healthy when it accepts a connection. A program that hangs still passes, since its kernel accepts: use
 * `httpCheck` if it speaks HTTP.
 *
 * The check fails with {@link HealthCheckError}.
 *
 * @throws InvalidOptionError
 */
export function tcpCheck(options: TcpCheckOptions = {}): HealthCheck {
  const target = targetOf(checkOptions('options', options).address);
  checkOptionKeys('tcpCheck', options, 'address');
  return (node, { signal }) =>
    new Promise<void>((resolve, reject) => {
      signal.throwIfAborted();
      const socket = connect(target(node));
      // The option `signal` of sockets leaves its listener there for ever.
      const unwatch = onAbort(signal, () => {
        reject(signal.reason);
        socket.destroy();
      });
      socket.on('close', unwatch);
      socket.on('error', (cause) =>
        reject(new HealthCheckError(`cannot connect to ${node}: ${reasonOf(cause)}`, { cause })),
      );
      socket.on('connect', () => {
        resolve();
        socket.destroy();
      });
    });
}
