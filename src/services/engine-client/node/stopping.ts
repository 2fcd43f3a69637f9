import { pickOptions } from '../../../base/core/options.js';
import type { ReportOptions } from '../../../base/core/report.js';
import { stopOnSignals } from '../../../base/waiting/shutdown.js';
import type { Part } from '../link.js';

/**
 * How long other shutdown hooks wait for this close, in milliseconds. Workers and consumers drain for 8 s by default.
 */
const STOP_WITHIN_MS = 30_000;

/** Closes `resource` on SIGINT and SIGTERM, if `stopOnSignals` is set. */
export function stopping<Opened extends Part>(
  opened: Opened,
  options: ReportOptions & { readonly stopOnSignals?: boolean },
): Opened {
  if (options.stopOnSignals !== true) return opened;
  const close = opened.close.bind(opened);
  const release = stopOnSignals(close, { ...pickOptions(options, 'onError log'), timeoutMs: STOP_WITHIN_MS });
  return Object.assign(opened, { close: () => close().finally(release) });
}
