import type { Clock } from '../../core/clock.ts';
import { Lifetime } from '../../core/waiting/index.ts';
import type { EngineTlsOptions } from '../../engines/client/tls.ts';
import type { StoreOptions } from './background.ts';
import { EngineStore } from './create-store.ts';
import type { StoreEngine } from './engine.ts';
import { lazyEngine, type EngineOutline } from './lazy-engine.ts';
import type { CoordinationStore } from './store.ts';

/** Options shared by the stores that connect to an external server, such as etcd or Redis. */
export interface ServerStoreOptions extends StoreOptions {
  /** How long a call may take, in milliseconds. @defaultValue 5000: longer than a failover should take */
  readonly callTimeoutMs?: number;
  /** The clock for sessions, backoff and timeouts. @defaultValue `systemClock` */
  readonly clock?: Clock;
  /**
   * Encrypts the connections. `true` trusts the platform's certificate authorities.
   *
   * @defaultValue none: the server's address decides whether TLS is used
   */
  readonly tls?: boolean | EngineTlsOptions;
  /**
   * Opens the store without contacting the server, so that a process can start during an outage, such as from a settings
   * `cache`. The first call connects, and reports a wrong address or password.
   *
   * @defaultValue `false`
   */
  readonly lazyConnect?: boolean;
}

/** The keys of {@link ServerStoreOptions} that stream clients accept too: all except `lazyConnect`. */
export const SERVER_KEYS = 'callTimeoutMs clock tls onError log random';

/** Returns a store for an engine once its first request has succeeded. Closes the engine if that request fails. */
export async function startStore(
  engine: StoreEngine,
  options: ServerStoreOptions,
  firstRequest: () => Promise<unknown>,
): Promise<CoordinationStore> {
  if (options.lazyConnect !== true) return new EngineStore(await startEngine(engine, firstRequest), options);
  const { name, caps, clock, minTtlMs } = engine;
  const connect = (): Promise<StoreEngine> => firstRequest().then(() => engine);
  return new EngineStore(
    lazyEngine({ name, caps, clock, minTtlMs, methods: engine }, connect, () => engine.close()),
    options,
  );
}

async function startEngine(engine: StoreEngine, firstRequest: () => Promise<unknown>): Promise<StoreEngine> {
  const lifetime = new Lifetime('the engine');
  lifetime.own(engine);
  await lifetime.open(firstRequest);
  return engine;
}

/**
 * Like {@link startStore}, for an engine that can be constructed only after connecting to its server. With
 * `lazyConnect`, `outline` describes the engine until then.
 */
export async function openAndStartStore(
  outline: EngineOutline,
  options: ServerStoreOptions,
  open: () => Promise<readonly [engine: StoreEngine, firstRequest: () => Promise<unknown>]>,
): Promise<CoordinationStore> {
  const start = async (): Promise<StoreEngine> => startEngine(...(await open()));
  return new EngineStore(options.lazyConnect === true ? lazyEngine(outline, start) : await start(), options);
}
