import { evictOldest } from '../../core/collections/evict.ts';
import { INTERNALS } from '../../core/copies.ts';
import { ClosedError, InvalidOptionError, QuorateError } from '../../core/errors.ts';
import { pickOptions } from '../../core/options.ts';
import { reasonOf } from '../../core/reason.ts';
import { Reporter } from '../../core/report.ts';
import { Lifetime } from '../../core/waiting/index.ts';
import type { AnyState } from '../../replication/state/define.ts';
import { isValidName, VALID_NAME } from '../../traffic/resilience/fleet/limit-store.ts';
import type { SharedRateLimiter } from '../../traffic/resilience/fleet/shared-rate-limiter.ts';
import { internalsOf } from '../coordination/internals.ts';
import { openCoordinator, type Coordinator } from '../transaction/coordinator/coordinator.ts';
import { COMMON_KEYS, type AppEngine, type AppSettings, type AppStatus, type RunningApp } from './app.ts';
import { closeSagas, drainApp } from './drain.ts';
import { waitForEngine } from './ready.ts';

/** How many limiters an app caches. An evicted limiter keeps working. */
const MAX_LIMITERS = 1000;

/** The parts that an app has opened so far. */
export interface AppParts {
  readonly engine: AppEngine;
  coordinator?: Coordinator;
  /** Set when the user's code has drained, and no more parts may open. */
  isDrained?: boolean;
  /** The cached rate limiters, by name and rule. */
  readonly limiters: Map<string, { readonly name: string; readonly limiter: SharedRateLimiter }>;
}

/** The parts of an app, for inspection and metrics; `undefined` for any other object. */
export function partsOf(app: object): AppParts | undefined {
  const parts = (app as { readonly [INTERNALS]?: Partial<AppParts> })[INTERNALS];
  return parts?.limiters && (parts as AppParts);
}

/** Creates an app from the parts of an engine. @throws InvalidOptionError */
export function createApp<State extends AnyState>(engine: AppEngine<State>, settings: AppSettings): RunningApp<State> {
  const parts: AppParts = { engine: engine as unknown as AppEngine, limiters: new Map() };
  const lifetime = new Lifetime('the app');
  const warner = new Reporter(settings);
  let state: AppStatus['state'] = 'open';
  const startSagas = (): Coordinator => {
    if (engine.transactions === undefined) throw sagasUnsupportedError();
    if (parts.isDrained === true) throw new ClosedError('the app');
    const options = { ...pickOptions(settings, COMMON_KEYS), ...settings.coordinator };
    return openCoordinator({ ...options, store: engine.transactions });
  };
  const app: RunningApp<State> = {
    ...pickOptions(engine, 'store jobs streams database member cluster'),
    state: engine.state!,
    get sagas() {
      return (parts.coordinator ??= startSagas());
    },
    rateLimiter: (name, rule) => getOrCreateLimiter(parts, settings, name, rule),
    ready: (options) => engine.member?.ready(options) ?? waitForEngine(engine, { ...settings, warner }, options),
    status: () => appStatusOf(parts, state),
    close: () => {
      // If `close` is called from code that holds a lock, do not wait for that code: it may be awaiting `close`.
      internalsOf(engine.store).holders.exemptCaller();
      return lifetime.close(() => {
        state = 'draining';
        return close(parts).finally(() => (state = 'closed'));
      });
    },
    [Symbol.asyncDispose]: () => app.close(),
  };
  Object.defineProperty(app, INTERNALS, { value: parts });
  // Reading `app.sagas` starts the coordinator. Make the getter non-enumerable, so that spreading the app does not.
  return Object.defineProperty(app, 'sagas', { enumerable: false });
}

export function sagasUnsupportedError(): QuorateError {
  const remedy = 'use a URL of an SQL database or quorate://, or open a second app there for the sagas';
  return new QuorateError('not-supported', `Redis cannot keep sagas; ${remedy}`);
}

function getOrCreateLimiter(
  { engine, limiters }: AppParts,
  settings: AppSettings,
  name: string,
  rule: Parameters<RunningApp['rateLimiter']>[1],
): SharedRateLimiter {
  if (!isValidName(name)) throw new InvalidOptionError('the name of the limiter', name, VALID_NAME);
  const plainOptions = Object.entries(rule).filter(([, value]) => typeof value !== 'object');
  const key = JSON.stringify([name, plainOptions.sort()]);
  const limiter =
    limiters.get(key)?.limiter ?? engine.rateLimiter(name, { ...pickOptions(settings, 'clock onError log'), ...rule });
  limiters.set(key, { name, limiter });
  evictOldest(limiters, MAX_LIMITERS);
  return limiter;
}

function appStatusOf({ engine, coordinator, limiters }: AppParts, state: AppStatus['state']): AppStatus {
  const { failed = null, problems: memberProblems = [] } = engine.member?.status() ?? {};
  if (state === 'closed') return { state, failed, problems: [] };
  const reasons = {
    store: internalsOf(engine.store).outage.reason,
    jobs: engine.jobs[INTERNALS].outage.reason,
    streams: engine.streams[INTERNALS].outage.reason,
    sagas: coordinator?.status().storeProblem ?? null,
  };
  const problems = [
    ...memberProblems.map(({ member, message, remedy }) => `${member}: ${message}; ${remedy}`),
    ...(engine.connectionProblems?.() ?? []),
    ...Object.entries(reasons).flatMap(([part, reason]) => (reason === null ? [] : `${part}: ${reason}`)),
  ];
  for (const { name, limiter } of limiters.values()) {
    const { isAway, lastError } = limiter.status();
    if (isAway) problems.push(`the rate limiter ${name}: ${reasonOf(lastError)}`);
  }
  return { state, failed, problems };
}

async function close(parts: AppParts): Promise<void> {
  const { engine, coordinator } = parts;
  await drainApp({ ...engine, sagas: coordinator });
  parts.isDrained = true;
  // A handler may have started the saga coordinator during the drain, by reading `app.sagas`. Close it too.
  if (parts.coordinator !== coordinator) await closeSagas(engine.store.clock, parts.coordinator);
  await engine.close();
}
