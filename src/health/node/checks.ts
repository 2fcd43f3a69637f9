import { checkFunction, parseAddress, QuorateError, type HostPort } from '../../core/index.js';

/** Where a check connects to, with options of its socket. */
export interface Target extends HostPort {
  readonly autoSelectFamilyAttemptTimeout: number;
}

/**
 * How long each address of a name has to accept before the next one is tried. The 250 ms of Node.js are too short for far ones, of
 * which only the last would ever be reached.
 */
const ATTEMPT_MS = 1000;

/**
 * Where nodes listen: as the option says, or as they are named, `10.0.0.1:80` or `[::1]:80`.
 *
 * @throws InvalidOptionError, at once and for each node
 */
export function targetOf(address: ((node: string) => HostPort) | undefined): (node: string) => Target {
  if (address !== undefined)
    checkFunction('address', address, 'a function that returns { host, port } for the name of a server');
  return (node) => {
    const { host, port } = address?.(node) ?? parseAddress('node', node);
    return { host, port, autoSelectFamilyAttemptTimeout: ATTEMPT_MS };
  };
}

/** A server is unhealthy. Code `health-check-failed`; the message says what was expected, and what came. */
export class HealthCheckError extends QuorateError {
  static override get name(): string {
    return 'HealthCheckError';
  }

  constructor(message: string, options: { readonly cause?: unknown } = {}) {
    super('health-check-failed', message, options);
  }
}
