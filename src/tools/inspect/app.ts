import { pickOptions } from '../../base/core/options.js';
import type { App } from '../../services/app/app.js';
import { partsOf, type AppParts } from '../../services/app/create-app.js';
import type { CoordinationStore } from '../../services/coordination/store.js';
import { appMetrics } from '../metrics/collectors/app.js';
import { Metrics } from '../metrics/metrics.js';
import { coordinationPart } from './kinds/coordination.js';
import type { InspectOptions } from './options.js';
import type { Part } from './part.js';
import type { PartsOrEngines } from './parts.js';

/** An app from `quorate/app`, or parts by name. The parts may include apps, and stores on any engine. */
export type Inspected =
  | Pick<App, 'store' | 'jobs' | 'streams'>
  | Readonly<
      Record<
        string,
        | PartsOrEngines[string]
        | CoordinationStore
        | Promise<Awaited<PartsOrEngines[string]> | CoordinationStore>
        | Pick<App, 'store' | 'jobs' | 'streams'>
      >
    >;

/** Replaces each app with its parts. The parts of a named app are prefixed with the app's name. */
export function spreadApps(given: Inspected): PartsOrEngines {
  const app = partsOf(given);
  if (app !== undefined) return shownOf(app);
  if (appsIn(given).length === 0) return given as PartsOrEngines;
  const entries = Object.entries<object>(given).flatMap(([name, part]): [string, object][] => {
    const app = partsOf(part);
    if (app === undefined) return [[name, part]];
    return Object.entries(shownOf(app)).map(([inner, shown]) => [`${name}.${inner}`, shown]);
  });
  return Object.fromEntries(entries) as PartsOrEngines;
}

function shownOf({ engine: { member, store, jobs, streams }, coordinator, limiters }: AppParts): PartsOrEngines {
  return {
    ...(member && { member: store as CoordinationStore & Part }), // the store's status includes the member's status and the store's size
    jobs,
    streams,
    ...(coordinator && { sagas: coordinator }),
    store: coordinationPart(store),
    limits: { status: () => Array.from(limiters.values(), ({ name, limiter }) => ({ name, ...limiter.status() })) },
  };
}

function appsIn(given: Inspected): [name: string, app: App][] {
  const named = partsOf(given) === undefined ? (Object(given) as object) : { app: given };
  return Object.entries(named as Record<string, App>).filter(([, part]) => partsOf(part) !== undefined);
}

/** The metrics of the given apps, which are counted until the signal aborts; `null` if there is no app. */
export function metricsOfApps(given: Inspected, options: InspectOptions, signal: AbortSignal): Metrics | null {
  const apps = appsIn(given);
  if (apps.length === 0) return null;
  const metrics = new Metrics(pickOptions(options, 'onError log'));
  const counting = { ...pickOptions(options, 'clock onError log'), signal };
  for (const [name, app] of apps) metrics.add(appMetrics(app, counting), apps.length > 1 ? { app: name } : {});
  return metrics;
}
