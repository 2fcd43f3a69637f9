import type { Clock } from '../../base/core/clock.js';
import { isQuorateError } from '../../base/core/errors.js';
import { checkNumber, checkOptions } from '../../base/core/options.js';
import { reporter, type Report, type ReportOptions } from '../../base/core/report.js';
import { checkClock } from '../../base/core/system.js';
import { whenLasting } from './errors.js';
import { checkEngineTls, type EngineTls, type EngineTlsOptions } from './tls.js';

/** The options that the clients of all servers take. `ServerStoreOptions` describes them. */
export interface ServerOptions extends ReportOptions {
  readonly callTimeoutMs?: number;
  readonly clock?: Clock;
  readonly tls?: boolean | EngineTlsOptions;
  readonly random?: (() => number) | undefined;
}

/** {@link ServerOptions}, checked and complete. */
export interface ServerSettings {
  readonly clock: Clock;
  readonly callTimeoutMs: number;
  /** `null`: as the address says. */
  readonly tls: EngineTls | null;
  readonly random?: (() => number) | undefined;
  /** Gets what the driver says outside of calls. Reports once a minute at most, but lost data each time. */
  readonly report: Report;
}

/** @throws InvalidOptionError */
export function checkServerOptions(options: ServerOptions): ServerSettings {
  const { callTimeoutMs = 5000, random } = checkOptions('options', options);
  const clock = checkClock(options.clock);
  const always = reporter(options, 'a connection to the store failed');
  const seldom = whenLasting(clock, always, 0);
  const report: Report = (error) => (isQuorateError(error, 'went-back') ? always : seldom)(error);
  checkNumber('callTimeoutMs', callTimeoutMs, { min: 1 });
  return { clock, callTimeoutMs, tls: checkEngineTls(options.tls), random, report };
}
