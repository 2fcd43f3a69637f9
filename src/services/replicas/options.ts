import type { Balancer } from '../../balancer/balancer.ts';
import { PowerOfTwoChoices } from '../../balancer/power-of-two-choices.ts';
import type { Clock } from '../../core/clock.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { checkList, checkNumber, checkOptionKeys } from '../../core/options.ts';
import { type ReportOptions, Reporter } from '../../core/report.ts';
import { systemRandom, systemClock } from '../../core/system.ts';
import type { Database } from '../../engines/sql/database.ts';
import type { Session } from '../../replication/session-token/token.ts';

/**
 * Options of {@link openReplicaRouter}.
 *
 * @typeParam Name - the names of the servers
 */
export interface ReplicaRouterOptions<Name extends string = string> extends ReportOptions {
  /**
   * The primary and its replicas in any order, at most 32. Each entry must connect to a single server, not to a load
   * balancer. Session tokens contain the servers' names, so use the same names in all processes.
   */
  readonly servers: Readonly<Record<Name, Database>>;
  /**
   * Servers that must never count as the primary. The router refuses such a server if it accepts writes.
   *
   * @defaultValue none
   */
  readonly replicaOnly?: readonly NoInfer<Name>[];
  /**
   * Separate connection pools, by server name, that the router uses to poll the servers. One connection per pool is
   * enough. Polls then do not wait behind your queries. With a driver other than `pg`, `postgres` or `mysql2`, the router
   * needs them to tell a silent server from an exhausted pool.
   *
   * @defaultValue the pools in `servers`
   */
  readonly monitors?: Readonly<Partial<Record<NoInfer<Name>, Database>>>;
  /**
   * The name of this database cluster in session tokens. If routers of different clusters share sessions, give each
   * cluster a different prefix.
   *
   * @defaultValue `'db'`
   */
  readonly prefix?: string;
  /**
   * Picks among the replicas that can serve a read. The router adds missing servers and sets which are available; you
   * may set weights.
   *
   * @defaultValue `PowerOfTwoChoices`
   */
  readonly balancer?: Balancer;
  /**
   * The interval between polls of a server, in milliseconds. While calls wait for a server, the interval is 4 ms
   * instead.
   *
   * @defaultValue 100
   */
  readonly pollMs?: number;
  /**
   * The timeout for each poll, in milliseconds. A replica that does not answer in time is not used.
   *
   * @defaultValue 2000
   */
  readonly pollTimeoutMs?: number;
  /**
   * The maximum lag, in milliseconds. A replica that lags more serves only reads whose `maxAgeMs` allows it.
   * @defaultValue 5000
   */
  readonly maxLagMs?: number;
  /**
   * How long a read waits for a replica that has almost caught up before it goes to the primary, in milliseconds.
   *
   * @defaultValue 20
   */
  readonly waitMs?: number;
  /**
   * How many reads may run on the primary at once because no replica could serve them. Further such reads wait.
   * Reads nested inside such a read share its slot, one at a time.
   *
   * @defaultValue 5: half the size of a typical connection pool
   */
  readonly maxFallbacks?: number;
  /** How many calls may wait for a server. @defaultValue 1000 */
  readonly maxWaiting?: number;
  /**
   * How many milliseconds a call waits for a server, and how long a server's polls may fail before the calls on it end.
   * This limit does not cover slow statements: set their timeout in your database driver.
   *
   * @defaultValue 5000
   */
  readonly timeoutMs?: number;
  /** The clock for polls and timeouts. @defaultValue `systemClock` */
  readonly clock?: Clock;
  /** The source of randomness for the default balancer. @defaultValue `systemRandom` */
  readonly random?: () => number;
}

/** Options of a write. */
export interface RouteOptions {
  /**
   * The session of the call. The call sees everything that the session has written and read. Afterwards the session
   * also covers what this call wrote or read.
   *
   * @defaultValue none
   */
  readonly session?: Session | undefined;
  /** How many milliseconds the call waits for a server. @defaultValue the router's `timeoutMs` */
  readonly timeoutMs?: number | undefined;
  /** A signal that cancels the wait for a server. It does not stop work that has already begun. */
  readonly signal?: AbortSignal | undefined;
}

/** Options of a read. A read with neither `session` nor `maxAgeMs` goes to the primary. */
export interface ReadRouteOptions extends RouteOptions {
  /**
   * The allowed staleness, in milliseconds: the read sees everything that was committed more than this long before the
   * call. If this value is less than twice `pollMs`, reads often have to wait.
   */
  readonly maxAgeMs?: number | undefined;
}

const MAX_SERVERS = 32;
const NAME_PATTERN = /^[\w.:-]{1,64}$/;
const KEYS =
  'servers replicaOnly monitors prefix balancer pollMs pollTimeoutMs maxLagMs waitMs maxFallbacks maxWaiting timeoutMs clock random onError log';

/** The options with their defaults. */
export type RouterSettings = Required<
  Omit<ReplicaRouterOptions, 'servers' | 'monitors' | 'random' | 'onError' | 'log'>
> & {
  readonly reporter: Reporter<[server: string]>;
  readonly servers: ReadonlyMap<string, Database>;
  readonly monitors: ReadonlyMap<string, Database>;
};

/** Checks a time in milliseconds, which may be `Infinity`. */
export const checkMs = (name: string, value: number): number =>
  checkNumber(name, value, { min: 0, max: Infinity, integer: false });

/** Validates the router's options and applies the defaults. @throws InvalidOptionError */
export function resolveRouterSettings(options: ReplicaRouterOptions): RouterSettings {
  checkOptionKeys('openReplicaRouter', options, KEYS);
  const { prefix = 'db', pollMs = 100, pollTimeoutMs = 2000, maxLagMs = 5000, waitMs = 20 } = options;
  const { maxFallbacks = 5, maxWaiting = 1000, timeoutMs = 5000, random = systemRandom } = options;
  const servers = checkDatabases('servers', options.servers);
  const monitors = checkDatabases('monitors', options.monitors ?? {});
  if (servers.size === 0 || servers.size > MAX_SERVERS)
    throw new InvalidOptionError('the number of servers', servers.size, `from 1 to ${MAX_SERVERS}`);
  const dialects = new Set([...servers.values(), ...monitors.values()].map(({ dialect }) => dialect));
  if (dialects.size > 1)
    throw new InvalidOptionError('the dialect of servers', [...dialects].join(' and '), 'the same for all');
  const replicaOnly = checkList('replicaOnly', options.replicaOnly ?? [], 'names of servers');
  const balancer = options.balancer ?? new PowerOfTwoChoices([], { random });
  const namesByOption = { replicaOnly, monitors: [...monitors.keys()], balancer: balancer.nodes };
  for (const [option, names] of Object.entries(namesByOption)) {
    const unknown = names.find((name) => !servers.has(name));
    if (unknown !== undefined)
      throw new InvalidOptionError(`a name in ${option}`, unknown, `one of ${[...servers.keys()].join(', ')}`);
  }
  if (typeof prefix !== 'string' || !/^[\w-]{1,32}$/.test(prefix))
    throw new InvalidOptionError('prefix', prefix, '1 to 32 letters, digits, _ or -');
  return {
    ...{ servers, monitors, replicaOnly, prefix, balancer, clock: options.clock ?? systemClock },
    reporter: new Reporter<[server: string]>(options),
    pollMs: checkNumber('pollMs', pollMs, { min: 1, integer: false }),
    pollTimeoutMs: checkNumber('pollTimeoutMs', pollTimeoutMs, { min: 1, integer: false }),
    maxLagMs: checkMs('maxLagMs', maxLagMs),
    waitMs: checkMs('waitMs', waitMs),
    timeoutMs: checkMs('timeoutMs', timeoutMs),
    maxFallbacks: checkNumber('maxFallbacks', maxFallbacks, { min: 0 }),
    maxWaiting: checkNumber('maxWaiting', maxWaiting, { min: 1 }),
  };
}

function checkDatabases(option: string, byName: Readonly<Record<string, Database | undefined>>): Map<string, Database> {
  const databases = new Map<string, Database>();
  for (const [name, database] of Object.entries(byName)) {
    if (!NAME_PATTERN.test(name))
      throw new InvalidOptionError(`a name in ${option}`, name, '1 to 64 letters, digits or any of _.:-');
    if (database === undefined)
      throw new InvalidOptionError(`${option}.${name}`, database, 'a Database, such as postgresDatabase(pool)');
    if (database.dialect === 'sqlite')
      throw new InvalidOptionError(
        `the dialect of ${option}.${name}`,
        'sqlite',
        'postgres or mysql: SQLite has no replicas',
      );
    databases.set(name, database);
  }
  return databases;
}
