import { isTemporary } from '../../core/error-meaning.ts';
import { isQuorateError, QuorateError } from '../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { reasonOf } from '../../core/reason.ts';
import type { Warner } from '../../core/report.ts';
import { systemClock } from '../../core/system.ts';
import { checkSignal, retryTemporary, withTimeout } from '../../core/waiting/index.ts';
import { READY_TIMEOUT_MS, type ReadyOptions } from '../../host/log/ready.ts';
import { BACK_OFF } from '../engine-client/link.ts';
import type { AppEngine, AppSettings } from './app.ts';

/** Implements `ready` for an app that is not a member: reads a key until the engine answers. */
export async function waitForEngine(
  { store, connectionProblems }: Pick<AppEngine, 'store' | 'connectionProblems'>,
  settings: Pick<AppSettings, 'clock' | 'random'> & { readonly warner: Warner },
  options: ReadyOptions = {},
): Promise<void> {
  const { timeoutMs = READY_TIMEOUT_MS, signal: callerSignal } = checkOptionKeys(
    'ready',
    options,
    'timeoutMs signal',
    settings.warner,
  );
  checkNumber('timeoutMs', timeoutMs, { min: 0, max: Infinity, integer: false });
  const clock = settings.clock ?? systemClock;
  let cause: unknown;
  const mayRetry = (error: unknown): boolean => {
    cause = error;
    return isTemporary(error);
  };
  try {
    await withTimeout({ clock, timeoutMs, signal: checkSignal(callerSignal), what: 'the engine' }, (signal) =>
      retryTemporary(
        { ...BACK_OFF, clock, signal, random: settings.random },
        () => store.get('ready', { signal }),
        mayRetry,
      ),
    );
  } catch (error) {
    if (callerSignal?.aborted === true || !isQuorateError(error, 'timeout')) throw error;
    const problem = `the app is not ready after ${timeoutMs} ms: ${reasonOf(cause ?? error)}`;
    const clientHint = '. This process is only a client, because the option id is undefined; set it to start a member';
    const advice = connectionProblems?.().join('. ') || 'check that the servers of its URL are running';
    const remedy = `${advice}${store.engine === 'quorate' ? clientHint : ''}`;
    throw new QuorateError('not-ready', `${problem}; ${remedy}`, { cause });
  }
}
