import { QuorateError, reasonOf, type Outcome } from '../core/index.js';

/** An attempt that failed. */
export interface FailedAttempt {
  /** The URL of the server. */
  readonly server: string;
  /** Why it failed. */
  readonly error: unknown;
}

/**
 * No server has answered a request. Code `no-answer`. The message says which servers were tried, and why each failed; `cause` is
 * the last error. The outcome is `failed` when the request never reached any of them, so that it can be sent again, and
 * `unknown` otherwise.
 */
export class NoAnswerError extends QuorateError {
  static override get name(): string {
    return 'NoAnswerError';
  }

  /** All attempts, the first one first. */
  readonly attempts: readonly FailedAttempt[];

  constructor(request: string, attempts: readonly FailedAttempt[], outcome: Outcome) {
    const reasons = attempts.map(({ server, error }) => `${server}: ${reasonOf(innermost(error))}`);
    super('no-answer', `no answer to ${request} from ${reasons.join('; ')}`, {
      outcome,
      cause: attempts.at(-1)?.error,
    });
    this.attempts = attempts;
  }
}

/** No server can be given a request. Code `no-server`, outcome `failed`: nothing was sent. The message says why of each. */
export class NoServerError extends QuorateError {
  static override get name(): string {
    return 'NoServerError';
  }

  constructor(message: string, options: { readonly cause?: unknown } = {}) {
    super('no-server', message, options);
  }
}

/** More causes than errors have, and an end for those that lead in a circle. */
const MOST_CAUSES = 10;

/** What `fetch` rejects with says only that it failed; the reason is its cause. */
export function innermost(error: unknown): unknown {
  let inner = error;
  for (let i = 0; i < MOST_CAUSES && inner instanceof TypeError && inner.cause !== undefined; i++) inner = inner.cause;
  return inner;
}

/** What systems and `undici` say when there is no connection. */
const NOT_CONNECTED: readonly unknown[] = [
  ...['ECONNREFUSED', 'EHOSTUNREACH', 'ENETUNREACH', 'EHOSTDOWN', 'ENOTFOUND', 'EAI_AGAIN'],
  'UND_ERR_CONNECT_TIMEOUT',
];

/** Whether there was no connection to a server, so that it has seen nothing of the request. */
export function wasNotConnected(error: unknown, server: string): boolean {
  let cause = error;
  for (let i = 0; i < MOST_CAUSES && cause instanceof Error; i++) {
    const { code, syscall, errors } = cause as { code?: unknown; syscall?: unknown; errors?: unknown };
    if (Array.isArray(errors) && errors.length > 0) return errors.every((one) => wasNotConnected(one, server));
    if (NOT_CONNECTED.includes(code) || syscall === 'connect') return !isElsewhere(cause, server);
    ({ cause } = cause);
  }
  return false;
}

/** Whether an error names another host or port than the server's: then the server may have done its work, and sent a redirect. */
function isElsewhere(error: Error, server: string): boolean {
  const url = new URL(server);
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const port = Number(url.port) || (url.protocol === 'https:' ? 443 : 80);
  const named = error as { hostname?: unknown; address?: unknown; port?: unknown };
  const isIp = /^[\d.]+$|:/.test(host);
  return (named.port ?? port) !== port || ((isIp ? named.address : undefined) ?? named.hostname ?? host) !== host;
}
