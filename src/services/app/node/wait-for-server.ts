import { isTemporary } from '../../../core/error-meaning.ts';
import { isQuorateError } from '../../../core/errors.ts';
import { causesOf } from '../../../core/reason.ts';
import { systemClock } from '../../../core/system.ts';
import { retryTemporary } from '../../../core/waiting/index.ts';
import { isPermanent, isRefusedLogin } from '../../../engines/sql/errors.ts';
import type { AppOptions } from './options.ts';

const BACKOFF = { backoffMs: 100, maxBackoffMs: 1000 };

/**
 * Matches errors that a running app would retry, but that mean a wrong URL at startup. It matches messages, because
 * several of the errors have no code.
 */
const MISCONFIGURED =
  /certificate\b|not support (SSL|secure)|insecure transport|Invalid URL|SASL:|channel.binding|no such database/i;

function mayBeStarting(error: unknown): boolean {
  if (causesOf(error).some(({ message }) => MISCONFIGURED.test(message))) return false;
  if (isQuorateError(error, 'database-unavailable')) return !isRefusedLogin(error.cause) && !isPermanent(error.cause);
  return isTemporary(error);
}

/** Retries `open` while the server is unreachable, until `timeoutMs` has passed. @throws the last attempt's error */
export function waitForServer<Opened>(options: AppOptions, open: () => Promise<Opened>): Promise<Opened> {
  const clock = options.clock ?? systemClock;
  const deadline = clock.now() + (options.timeoutMs ?? 30_000);
  const mayRetry = (error: unknown): boolean => clock.now() < deadline && mayBeStarting(error);
  return retryTemporary({ ...BACKOFF, clock, random: options.random }, open, mayRetry);
}
