/** Lets `inspect` accept a whole app, by expanding it into the components ("parts") that the status page shows. */
import { pickOptions } from '../../core/options.ts';
import type { App } from '../../services/app/app.ts';
import { partsOf, type AppParts } from '../../services/app/create-app.ts';
import type { CoordinationStore } from '../../services/coordination/store.ts';
import { TransactionOperator } from '../../services/transaction/coordinator/operator.ts';
import type { TransactionStore } from '../../services/transaction/store/store.ts';
import { appMetrics } from '../metrics/collectors/app.ts';
import { Metrics } from '../metrics/metrics.ts';
import { coordinationPart } from './kinds/coordination.ts';
import type { InspectOptions } from './options.ts';
import type { Part } from './part.ts';
import type { PartsOrEngines } from './parts.ts';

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
export function expandApps(inspected: Inspected): PartsOrEngines {
  const app = partsOf(inspected);
  if (app !== undefined) return inspectablePartsOf(app);
  if (listApps(inspected).length === 0) return inspected as PartsOrEngines;
  const entries = Object.entries<object>(inspected).flatMap(([name, part]): [string, object][] => {
    const app = partsOf(part);
    if (app === undefined) return [[name, part]];
    return Object.entries(inspectablePartsOf(app)).map(([inner, innerPart]) => [`${name}.${inner}`, innerPart]);
  });
  return Object.fromEntries(entries) as PartsOrEngines;
}

function inspectablePartsOf(app: AppParts): PartsOrEngines {
  const { engine, coordinator, limiters } = app;
  const { member, store, jobs, streams, transactions } = engine;
  return {
    ...(member && { member: store as CoordinationStore & Part }), // the store's status includes the member's status and the store's size
    jobs,
    streams,
    ...(transactions && { sagas: coordinator ?? storedSagas(app, transactions) }),
    store: coordinationPart(store),
    limits: { status: () => Array.from(limiters.values(), ({ name, limiter }) => ({ name, ...limiter.status() })) },
  };
}

/** Shows the sagas in an app's store without starting a coordinator. */
function storedSagas(app: AppParts, store: TransactionStore): Part & { readonly operator: TransactionOperator } {
  return {
    operator: new TransactionOperator(store),
    status: () => app.coordinator?.status() ?? {},
    isUnlisted: () => app.coordinator === undefined,
  };
}

function listApps(inspected: Inspected): [name: string, app: App][] {
  const named = partsOf(inspected) === undefined ? (Object(inspected) as object) : { app: inspected };
  return Object.entries(named as Record<string, App>).filter(([, part]) => partsOf(part) !== undefined);
}

/** The metrics of the given apps, which are counted until the signal aborts; `null` if there is no app. */
export function createAppMetrics(inspected: Inspected, options: InspectOptions, signal: AbortSignal): Metrics | null {
  const apps = listApps(inspected);
  if (apps.length === 0) return null;
  const metrics = new Metrics(pickOptions(options, 'onError log'));
  const metricsOptions = { ...pickOptions(options, 'clock onError log'), signal };
  for (const [name, app] of apps) metrics.add(appMetrics(app, metricsOptions), apps.length > 1 ? { app: name } : {});
  return metrics;
}
