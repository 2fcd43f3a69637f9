import { pickOptions } from '../options.ts';
import type { ReportOptions } from '../report.ts';
import { stopBeforeDefaultExit, stopOnSignals } from './shutdown.ts';

/**
 * How long other shutdown hooks wait for this close, in milliseconds. Workers and consumers drain for 8 s by default.
 */
const STOP_WITHIN_MS = 30_000;

/** Closes `resource` on SIGINT and SIGTERM. Without `stopOnSignals`, a program's own handler takes precedence. */
export function closeOnSignals<Resource extends { close(): Promise<void> }>(
  resource: Resource,
  options: ReportOptions & { readonly stopOnSignals?: boolean },
): Resource {
  if (options.stopOnSignals === false) return resource;
  const close = resource.close.bind(resource);
  const register = options.stopOnSignals === true ? stopOnSignals : stopBeforeDefaultExit;
  const release = register(close, { ...pickOptions(options, 'onError log'), timeoutMs: STOP_WITHIN_MS });
  return Object.assign(resource, { close: () => close().finally(release) });
}
