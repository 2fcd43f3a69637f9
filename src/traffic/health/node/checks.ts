/** The TCP health check, and the address handling that it shares with the HTTP check. */
import { connect } from 'node:net';
import { parseAddress, type HostPort } from '../../../core/address.ts';
import { checkSync } from '../../../core/callback-results.ts';
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { reasonOf } from '../../../core/reason.ts';
import { isBackgroundSignal, onAbort } from '../../../core/waiting/index.ts';
import type { HealthCheck } from '../health-checks.ts';

/** The host, port and socket options with which a check connects. */
export interface CheckTarget extends HostPort {
  readonly autoSelectFamilyAttemptTimeout: number;
}

/**
 * The timeout for connecting to each IP address of a host name. The Node.js default of 250 ms is too short for distant
 * servers.
 */
const CONNECT_ATTEMPT_MS = 1000;

/**
 * Returns a function that gives the host and port of a server: from the option `address`, or else from its name, such
 * as `10.0.0.1:80` or `[::1]:80`.
 *
 * @throws InvalidOptionError if `address` is not a function. The returned function also throws it if it must parse a
 * name that is not a valid address
 */
export function createTargetResolver(address: ((node: string) => HostPort) | undefined): (node: string) => CheckTarget {
  return (node) => {
    // Fall back to parsing the server's name. Without a host and port, Node.js would connect to localhost:80.
    const { host, port } = checkSync('address', address?.(node)) ?? parseAddress('node', node);
    if (typeof host !== 'string') throw new InvalidOptionError('the host from address', host, 'a string');
    return { host, port, autoSelectFamilyAttemptTimeout: CONNECT_ATTEMPT_MS };
  };
}

/** A server is unhealthy. Code `health-check-failed`; the message has the expected and the actual result. */
export class HealthCheckError extends QuorateError {
  static override get name(): string {
    return 'HealthCheckError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  constructor(message: string, options: { readonly cause?: unknown } = {}) {
    super('health-check-failed', message, options);
  }
}

/** Options of {@link tcpCheck}. */
export interface TcpCheckOptions {
  /**
   * Returns the host and port at which to check a server.
   *
   * @defaultValue none: the server's name is parsed as `host:port` or `[::1]:port`
   */
  readonly address?: (node: string) => HostPort;
}

/**
 * Returns a check that passes if the server accepts a TCP connection. A hung program still passes, because its kernel
 * accepts connections. For HTTP servers, use `httpCheck`.
 *
 * The check fails with {@link HealthCheckError}.
 *
 * @throws InvalidOptionError
 */
export function tcpCheck(options: TcpCheckOptions = {}): HealthCheck {
  const target = createTargetResolver(options.address);
  checkOptionKeys('tcpCheck', options, 'address');
  return connectCheck(target);
}

/** A check that connects, sends `greeting` if there is one, and disconnects. */
export function connectCheck(target: (node: string) => CheckTarget, greeting?: Uint8Array): HealthCheck {
  return (node, { signal }) =>
    new Promise<void>((resolve, reject) => {
      signal.throwIfAborted();
      const socket = connect(target(node));
      if (isBackgroundSignal(signal)) socket.unref();
      // A socket's own `signal` option would never remove its abort listener.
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
        if (greeting === undefined) socket.destroy();
        else socket.write(greeting, () => socket.destroy());
      });
    });
}
