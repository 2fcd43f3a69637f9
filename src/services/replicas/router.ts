import { isQuorateError, QuorateError } from '../../core/errors.ts';
import { checkOptionKeys } from '../../core/options.ts';
import { afterUserCode } from '../../core/outcome.ts';
import { checkSignal } from '../../core/waiting/index.ts';
import { toCommitError } from '../../engines/sql/database.ts';
import { classifySqlError, fullReasonOf, hasCode } from '../../engines/sql/errors.ts';
import { databaseUnavailable } from '../../engines/sql/leased-connection.ts';
import type { Query } from '../../engines/sql/query.ts';
import { statementsOf, type Statements } from '../../engines/sql/statements.ts';
import type { Session } from '../../replication/session-token/token.ts';
import { Cluster } from './cluster.ts';
import { FallbackContext } from './nesting.ts';
import { marksWrittenBy } from './observation.ts';
import { checkMs, resolveRouterSettings } from './options.ts';
import type { ReadRouteOptions, ReplicaRouterOptions, RouteOptions, RouterSettings } from './options.ts';
import type { Route } from './routing.ts';
import { EMPTY_HISTORY, SessionEntries, sessionOf, type SessionHistory } from './session-entries.ts';
import { describeServers, type ReplicaRouterStatus } from './status.ts';

/** How many times `read` and `write` run their work if servers fail during it. */
const MAX_ATTEMPTS = 3;

/**
 * Sends writes to the primary of a database. Sends a read to a replica if the read has `session` or `maxAgeMs`. It
 * follows failovers, but never starts one.
 *
 * A call rejects with the error that its `work` throws. Before `work` runs, a call can reject with these codes:
 * `no-primary`, `replica-behind` (no replica can serve the read, and the primary is at `maxFallbacks`), `session-lost`
 * (a failover may have lost what the session saw), `wrong-cluster`, `malformed`, `overloaded`, `closed`.
 *
 * A running call ends with `database-unavailable` once the polls of its server have failed for `timeoutMs`, or a
 * failover has replaced that server. `read` and `write` then try again.
 *
 * A session sticks to one replica while its reads arrive in quick succession.
 *
 * @typeParam Name - the names of the servers
 */
export interface ReplicaRouter<Name extends string = string> extends AsyncDisposable {
  /**
   * Restores a session from a token, such as one from a cookie or metadata. The token may be percent-encoded. Without a
   * token, creates a new session. Send the session's `token` back to the client after the calls.
   *
   * @throws MalformedError if it is not a token, or is longer than 4096 characters
   */
  session(token?: string | null): Session;
  /**
   * Runs `work` on one connection of a replica that satisfies the options, or else of the primary. The router sends no
   * extra query for the read. `work` runs up to three times if servers fail while it runs.
   *
   * @throws QuorateError with code `read-only` if `work` writes on a replica
   */
  read<Result>(
    work: (query: Query, server: Name) => Result | Promise<Result>,
    options?: ReadRouteOptions,
  ): Promise<Result>;
  /**
   * Runs `work` in a transaction on the primary, as `Database.transaction` does. Retries if the server fails before the
   * commit. With a session, the router queries the primary's log position after the commit; concurrent writes share
   * that query. If the query fails, the write still succeeds, and later reads of the session still see it.
   */
  write<Result>(
    work: (query: Query, server: Name) => Result | Promise<Result>,
    options?: RouteOptions,
  ): Promise<Result>;
  /**
   * Like {@link read}, for an ORM: `work` gets the name of the server, and uses your client for that server. `work` is
   * not retried.
   */
  readOn<Result>(work: (server: Name) => Result | PromiseLike<Result>, options?: ReadRouteOptions): Promise<Result>;
  /**
   * Like {@link write}, for an ORM: `work` gets the name of the primary, and must commit before it returns. `work` is
   * not retried, and an error that it only passes on gets the outcome `unknown`.
   */
  writeOn<Result>(work: (server: Name) => Result | PromiseLike<Result>, options?: RouteOptions): Promise<Result>;
  /**
   * Makes later reads of a session see everything that the primary has committed so far. Call it after a write that the
   * router did not run. It resolves even if the primary is down. Prefer {@link writeOn}, which also notices a failover
   * during the write.
   */
  noteWrite(session: Session): Promise<void>;
  /** Returns the roles and lags from the last polls. Makes no query. */
  status(): ReplicaRouterStatus<Name>;
  /** Stops polling and rejects waiting calls. Work that has already started continues, and your pools stay open. */
  close(): Promise<void>;
}

/**
 * Opens a router that sends writes to the primary, and reads to replicas that have caught up. It finds the primary
 * among the servers, and polls all of them until it is closed.
 *
 * - A session gets `session-lost` if the router could not read the position of a write, and a failover happened before
 *   the session's next write.
 * - On PostgreSQL, a session also gets `session-lost` if its token is from an earlier timeline, and the router does not
 *   know where that timeline ended. It reads this from the history file if the database user may call `pg_read_file`.
 *   Otherwise it can tell only if the promoted server has not restarted since its promotion and, from the second
 *   failover on, if this router saw that server on the previous timeline since the server was last rebuilt or restored.
 * - The router warns if a replica has a replication filter; on MySQL, this check needs `REPLICATION CLIENT`. A token
 *   does not cover a write under another `server_id`, or under a `gtid_next` with another UUID.
 * - Without `replica_preserve_commit_order`, a MySQL replica counts as caught up only as far as the first gap in its
 *   GTIDs, even if the primary has that gap too.
 * - If a `replicaOnly` server on PostgreSQL fails in the middle of a promotion, calls can fail with `no-primary` until
 *   it answers again or you restart your processes.
 * - The router does not use the servers' own lag metrics, which show a disconnected replica as up to date. On an idle
 *   PostgreSQL primary, it runs `SELECT txid_current()` to flush pending WAL.
 * - Tokens need no signature: a forged token can only make its sender's reads staler, and cannot bypass `maxFallbacks`.
 * - Promoting a PostgreSQL standby that missed the last promotion, or that was rebuilt to undo it, loses writes without
 *   a new timeline, because PostgreSQL then reuses the timeline's number.
 *
 * @typeParam Name - the names of the servers
 * @throws QuorateError with code `no-primary` if no server accepts writes, or if several do and the router cannot tell
 * which is the primary
 * @throws QuorateError with code `wrong-server` for a server of another cluster, one without GTIDs, or a writable one
 * in `replicaOnly`
 * @throws InvalidOptionError
 */
export async function openReplicaRouter<Name extends string>(
  options: ReplicaRouterOptions<Name>,
): Promise<ReplicaRouter<Name>> {
  const settings = resolveRouterSettings(options);
  const cluster = new Cluster(settings);
  try {
    await cluster.start();
  } catch (error) {
    cluster.close();
    throw error;
  }
  return new Router(settings, cluster);
}

type Work<Result> = (route: Route) => Result | PromiseLike<Result>;

class Router<Name extends string> implements ReplicaRouter<Name> {
  readonly #settings: RouterSettings;
  readonly #cluster: Cluster;
  readonly #entries: SessionEntries;
  readonly #fallbackContext = new FallbackContext();
  readonly #reads = { replica: 0, primary: 0, fallback: 0 };

  constructor(settings: RouterSettings, cluster: Cluster) {
    this.#settings = settings;
    this.#cluster = cluster;
    this.#entries = new SessionEntries(settings.prefix);
  }

  session(token?: string | null): Session {
    const session = sessionOf(token);
    this.#entries.seenBy(session); // validates the token, as a call would
    return session;
  }

  async read<Result>(
    work: (query: Query, server: Name) => Result | Promise<Result>,
    options: ReadRouteOptions = {},
  ): Promise<Result> {
    checkCall(checkOptionKeys('read', options, 'session maxAgeMs timeoutMs signal', this.#settings.reporter));
    const run = ({ node }: Route): Promise<Result> => this.#runRead(node, (query) => work(query, node as Name));
    return this.#call('read', run, options, () => true, { runsQueries: true });
  }

  async write<Result>(
    work: (query: Query, server: Name) => Result | Promise<Result>,
    options: RouteOptions = {},
  ): Promise<Result> {
    checkCall(checkOptionKeys('write', options, 'session timeoutMs signal', this.#settings.reporter));
    let statements: Statements | undefined;
    const run = (route: Route): Promise<Result> => {
      let [isCommitting, failure]: [boolean, Error | undefined] = [false, undefined];
      statements = undefined;
      const inTransaction = async (query: Query): Promise<Result> => {
        if (failure !== undefined) throw failure;
        [isCommitting, statements] = [false, statementsOf(query)];
        if (statements !== undefined) statements.connection.isWatched = true;
        this.#checkStillPrimary(route);
        const result = await work(query, route.node as Name);
        this.#checkStillPrimary(route);
        isCommitting = true;
        return result;
      };
      const abandon = (cause: unknown): unknown => {
        failure = databaseUnavailable(cause);
        const mayCommit = isCommitting || statements?.mayHaveCommitted === true;
        statements?.connection.revoke();
        return mayCommit ? toCommitError(failure) : failure;
      };
      const database = this.#settings.servers.get(route.node)!;
      return this.#cluster.running.get(route.node)!.run(() => database.transaction(inTransaction), abandon);
    };
    // Do not retry if part of the transaction has already been committed.
    return this.#call('write', run, options, () => statements?.isPartlyCommitted !== true, { runsQueries: true });
  }

  async readOn<Result>(
    work: (server: Name) => Result | PromiseLike<Result>,
    options: ReadRouteOptions = {},
  ): Promise<Result> {
    checkCall(checkOptionKeys('readOn', options, 'session maxAgeMs timeoutMs signal', this.#settings.reporter));
    const run = ({ node }: Route): Promise<Result> =>
      this.#cluster.running.get(node)!.run(() => work(node as Name), databaseUnavailable);
    return this.#call('read', run, options, () => false);
  }

  async writeOn<Result>(
    work: (server: Name) => Result | PromiseLike<Result>,
    options: RouteOptions = {},
  ): Promise<Result> {
    checkCall(checkOptionKeys('writeOn', options, 'session timeoutMs signal', this.#settings.reporter));
    const abandon = (cause: unknown): unknown => toCommitError(databaseUnavailable(cause));
    let hasBegun = false;
    const run = ({ node }: Route): Promise<Result> =>
      this.#cluster.running.get(node)!.run(() => {
        hasBegun = true;
        return work(node as Name);
      }, abandon);
    return this.#call('write', run, options, () => false).catch((error: unknown) => {
      throw hasBegun && error !== options.signal?.reason ? afterUserCode(error) : error;
    });
  }

  async noteWrite(session: Session): Promise<void> {
    const { primary, latest } = this.#cluster.topology;
    await this.#recordWrite(session, primary?.name, latest!.writer);
  }

  status(): ReplicaRouterStatus<Name> {
    const { topology, waiting } = this.#cluster;
    return {
      primary: (topology.primary?.name ?? null) as Name | null,
      servers: describeServers(topology),
      reads: { ...this.#reads },
      waiting: waiting.size,
      failovers: topology.failovers,
    };
  }

  close(): Promise<void> {
    this.#cluster.close();
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Runs a read on one connection, which is closed if its server is given up. */
  #runRead<Result>(server: string, work: (query: Query) => Result | Promise<Result>): Promise<Result> {
    let failure: Error | undefined;
    let dropConnection: (() => void) | undefined;
    const onConnection = (query: Query, discard: () => void): Promise<Result> =>
      new Promise((resolve, reject) => {
        if (failure !== undefined) throw failure;
        dropConnection = () => (discard(), reject(failure!));
        const guarded: Query = (...statement) =>
          failure === undefined ? query(...statement) : Promise.reject(failure);
        Promise.resolve(work(guarded)).then(resolve, reject);
      });
    const abandon = (cause: unknown): Error => {
      failure = databaseUnavailable(cause);
      dropConnection?.();
      return failure;
    };
    const database = this.#settings.servers.get(server)!;
    return this.#cluster.running.get(server)!.run(() => database.connection(onConnection), abandon);
  }

  async #call<Result>(
    kind: 'read' | 'write',
    work: Work<Result>,
    options: ReadRouteOptions,
    mayRetry: () => boolean,
    { attempt = 1, runsQueries = false } = {},
  ): Promise<Result> {
    const { session, signal, timeoutMs = this.#settings.timeoutMs } = options;
    const seen = session === undefined ? EMPTY_HISTORY : this.#entries.seenBy(session);
    // `undefined` requires the primary. `Infinity` lets a session read from any replica within `maxLagMs`.
    const maxAgeMs = kind === 'write' ? undefined : (options.maxAgeMs ?? (session && Infinity));
    const route = await this.#cluster.route(
      { startedAt: this.#settings.clock.now(), seen, maxAgeMs, outer: this.#fallbackContext.outer },
      timeoutMs,
      signal,
    );
    if (kind === 'read') this.#reads[route.kind]++;
    let result: Result;
    try {
      result = await (route.fallback ? this.#fallbackContext.run(route.fallback, () => work(route)) : work(route));
    } catch (error) {
      const willRetry = attempt < MAX_ATTEMPTS && isRetryable(route, error) && mayRetry();
      // Advance the session even though the call failed: its work may have read data, or committed, before it threw.
      if (session !== undefined && !willRetry) this.#recordRead(session, route, seen);
      this.#onFailure(route, error, runsQueries);
      if (!willRetry) throw error;
      return this.#call(kind, work, options, mayRetry, { attempt: attempt + 1, runsQueries });
    }
    this.#cluster.release(route, false);
    if (session === undefined) return result;
    if (kind === 'read') this.#recordRead(session, route, seen);
    else await this.#recordWrite(session, route.node, route.sample.writer);
    return result;
  }

  /**
   * Throws if a failover has changed the primary's identity (`writer`) since the route was chosen. A write can wait
   * long for a connection, a lock or a frozen server, and a commit on a former primary is lost.
   */
  #checkStillPrimary({ node, sample }: Route): void {
    if (sample.writer === this.#cluster.topology.latest!.writer) return;
    throw new QuorateError(
      'database-unavailable',
      `a failover replaced ${node} before the write was committed; try again`,
    );
  }

  /**
   * Releases the route of a call whose work has thrown, and marks the server as failed if its connection was lost. The
   * numeric codes are PostgreSQL's and MySQL's errors for a write on a read-only server.
   *
   * @param runsQueries - whether the router ran the statements, so that a lost connection is `database-unavailable`
   */
  #onFailure(route: Route, error: unknown, runsQueries: boolean): void {
    const isUnavailable = isQuorateError(error, 'database-unavailable');
    const cause = isUnavailable ? error.cause : error;
    const isWriteOnReplica = route.kind === 'replica' && hasCode(cause, '25006', 1290, 1792, 1836);
    const isServerLost = !isWriteOnReplica && (isUnavailable || (!runsQueries && classifySqlError(cause) === 'lost'));
    if (isServerLost) this.#cluster.fail(route.node, error);
    this.#cluster.release(route, isServerLost);
    if (isWriteOnReplica) {
      const message = `a read tried to write or lock on the replica ${route.node}: ${fullReasonOf(cause)}`;
      throw new QuorateError('read-only', `${message}; use write() or writeOn() for it`, { cause });
    }
  }

  /**
   * Adds a read to the session, with the replication log positions (marks) that its server had reached. `covered` is
   * the session's history when the read began.
   */
  #recordRead(session: Session, { node, kind, sample }: Route, covered: SessionHistory): void {
    const { topology } = this.#cluster;
    const timeMs = topology.primaryTimeAt(this.#settings.clock.now());
    this.#entries.addRead(session, { by: node, timeMs }, covered, kind === 'replica');
    this.#entries.addMarks(session, marksWrittenBy(topology.latest!.writer, sample), topology.latest!);
  }

  /**
   * Polls the primary after a write, and adds its log position to the session. If the position cannot be read, the
   * write's time is recorded instead.
   */
  async #recordWrite(session: Session, server: string | undefined, writer: string): Promise<void> {
    const { topology } = this.#cluster;
    const timeMs = topology.primaryTimeAt(this.#settings.clock.now());
    const before = session.seen;
    const sample = server === undefined ? undefined : await this.#cluster.sample(server);
    const logPositions = sample?.writer === writer && sample.isWritable ? marksWrittenBy(writer, sample) : undefined;
    if (logPositions === undefined) this.#entries.addWrite(session, { by: writer, timeMs });
    else if (logPositions.length > 0) {
      this.#entries.addMarks(session, logPositions, topology.latest!);
      this.#entries.dropWrite(session, writer, before);
    } else this.#entries.addRead(session, { by: server!, timeMs }, EMPTY_HISTORY, false); // the server has never written anything
  }
}

/**
 * Whether another attempt may succeed: the server was unavailable, or a standby cancelled the read because of a
 * recovery conflict.
 */
function isRetryable({ kind }: Route, error: unknown): boolean {
  return (
    isQuorateError(error, 'database-unavailable') || (kind === 'replica' && classifySqlError(error) === 'conflict')
  );
}

function checkCall({ maxAgeMs, timeoutMs, signal }: ReadRouteOptions): void {
  if (maxAgeMs !== undefined) checkMs('maxAgeMs', maxAgeMs);
  if (timeoutMs !== undefined) checkMs('timeoutMs', timeoutMs);
  checkSignal(signal);
}
