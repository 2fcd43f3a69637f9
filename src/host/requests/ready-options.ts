import { checkNumber } from '../../core/options.ts';
import type { Warner } from '../../core/report.ts';
import { checkSignal } from '../../core/waiting/index.ts';
import { checkCallOptions, type CallOptions } from './call-options.ts';

/** The default timeout of `ready`: long enough to start all members by hand and elect a leader. */
export const READY_TIMEOUT_MS = 30_000;

/** Options of `ready`, which waits until a node is part of a working cluster, or a client has a server. */
export interface ReadyOptions extends CallOptions {
  /**
   * How long to wait, in milliseconds; `Infinity` for no limit.
   * @defaultValue 30,000: long enough to start all members by hand and elect a leader
   */
  readonly timeoutMs?: number;
}

/** Validates the options of `ready`, and applies the default. @throws InvalidOptionError; the signal's reason */
export function checkReadyOptions(
  options: ReadyOptions,
  warner: Warner,
): { readonly timeoutMs: number; readonly signal: AbortSignal | undefined } {
  const { timeoutMs = READY_TIMEOUT_MS } = options;
  if (timeoutMs !== Infinity) checkNumber('timeoutMs', timeoutMs, { min: 0, integer: false });
  checkCallOptions('ready', options, 'signal timeoutMs', warner);
  return { timeoutMs, signal: checkSignal(options.signal) };
}
