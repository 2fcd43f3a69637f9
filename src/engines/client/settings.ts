import type { Clock } from '../../core/clock.ts';
import { isQuorateError } from '../../core/errors.ts';
import { checkNumber } from '../../core/options.ts';
import { type Report, type ReportOptions, Reporter } from '../../core/report.ts';
import { systemClock } from '../../core/system.ts';
import { throttleReports } from './errors.ts';
import { checkEngineTls, type EngineTls, type EngineTlsOptions } from './tls.ts';

/** The options shared by all server clients. See `ServerStoreOptions` for descriptions. */
export interface ServerOptions extends ReportOptions {
  readonly callTimeoutMs?: number;
  readonly clock?: Clock;
  readonly tls?: boolean | EngineTlsOptions;
  readonly random?: (() => number) | undefined;
}

/** Validated {@link ServerOptions}, with defaults filled in. */
export interface ServerSettings {
  readonly clock: Clock;
  readonly callTimeoutMs: number;
  /** If `null`, the address determines whether TLS is used. */
  readonly tls: EngineTls | null;
  readonly random?: (() => number) | undefined;
  readonly reporter: Reporter;
  /**
   * Reports driver errors that occur outside of calls, at most once a minute. Data loss (code `went-back`) is always
   * reported.
   */
  readonly report: Report;
}

/** Validates the options and fills in the defaults. @throws InvalidOptionError */
export function checkServerOptions(options: ServerOptions): ServerSettings {
  const { callTimeoutMs = 5000, random } = options;
  const clock = options.clock ?? systemClock;
  const reporter = new Reporter(options);
  const reportAlways = reporter.failures('a connection to the store failed');
  const reportThrottled = throttleReports(clock, reportAlways, 0);
  const report: Report = (error) => (isQuorateError(error, 'went-back') ? reportAlways : reportThrottled)(error);
  checkNumber('callTimeoutMs', callTimeoutMs, { min: 1 });
  return { clock, callTimeoutMs, tls: checkEngineTls(options.tls), random, reporter, report };
}
