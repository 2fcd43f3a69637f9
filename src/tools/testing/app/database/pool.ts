/**
 * A `pg`-compatible pool and connection for a simulated process. They add fault points around SQL statements: places
 * where the test can crash or freeze the process.
 */
import { EventEmitter } from 'node:events';
import { ClosedError, InvalidOptionError } from '../../../../base/core/errors.js';
import type { NodeId } from '../../../../base/core/node-id.js';
import { sleepInBackground } from '../../../../base/waiting/index.js';
import type { FaultPoint } from '../fault-points.js';
import type { SimulatedProcess } from '../process.js';
import type { Statement, StatementResult } from './backend.js';
import { classify, type StatementKind } from './classify.js';
import type { SharedSession } from './session.js';

/** An isolated process retries its connection to the database every `RETRY_MS`, for up to `CONNECT_TIMEOUT_MS`. */
const [RETRY_MS, CONNECT_TIMEOUT_MS] = [250, 60_000];

type QueryArguments = [statement: string | Statement, values?: unknown, callback?: unknown];

/**
 * Converts any of the argument forms of `pg`'s `query` to a statement, and runs it. Returns a promise unless a callback
 * was passed.
 */
function runQuery(
  args: QueryArguments,
  run: (statement: Statement) => Promise<StatementResult>,
): Promise<StatementResult> | undefined {
  const [first, values] = args;
  const config = (typeof first === 'string' ? { text: first } : Object(first)) as Statement;
  if (typeof config.text !== 'string' || 'submit' in config)
    throw new InvalidOptionError(
      'the query',
      typeof first,
      'a string or an object with text; a test pool has no cursors',
    );
  const result = run({ ...config, text: config.text, values: Array.isArray(values) ? values : config.values });
  const callback = args.at(-1) as (error: unknown, result?: StatementResult) => void;
  return typeof callback === 'function' ? void result.then((value) => callback(null, value), callback) : result;
}

/**
 * A simulated connection. All connections share the database's only session, and each holds it only during a statement
 * or transaction.
 */
export class TestConnection extends EventEmitter {
  readonly owner: SimulatedProcess;
  readonly #session: SharedSession;
  readonly #id: NodeId;
  #lastQuery: Promise<unknown> = Promise.resolve();
  #hasUserStatements = false;

  constructor(session: SharedSession, owner: SimulatedProcess, id: NodeId) {
    super();
    this.#session = session;
    this.owner = owner;
    this.#id = id;
  }

  query(...args: QueryArguments): Promise<StatementResult> | undefined {
    return runQuery(args, (statement) => {
      const kind = classify(statement.text);
      const result = this.#lastQuery.then(() => this.#run(statement, kind));
      if (kind.touchesUserData && kind.isWrite) this.owner.world.faultPoints.trackWrite(result);
      this.#lastQuery = result.catch(() => {}); // the caller gets the error
      return result;
    });
  }

  readonly release = (): void => void this.#lastQuery.then(() => this.#session.rollBack(this));

  async #run(statement: Statement, kind: StatementKind): Promise<StatementResult> {
    const { world } = this.owner;
    if (!world.test.isAlive && this.owner === world.test) throw new ClosedError('the test app');
    this.#hasUserStatements ||= kind.touchesUserData;
    if (kind.touchesUserData && kind.isWrite) world.timeline.recordWork();
    const release = world.holdQuietly();
    try {
      return await this.#withFaultPoints(kind, async () => {
        if (!this.#session.isHeldBy(this)) await this.#untilReachable();
        return this.#session.send(this, statement);
      });
    } finally {
      release();
    }
  }

  /**
   * Sends a statement, with fault points before and after it. Redundant points are omitted. A read needs no point
   * before it, because a fault at the previous point has the same effect. Inside a transaction, a statement needs no
   * point after it, because a crash before the next statement has the same effect. Freezes are not injected inside a
   * transaction, where they would block all processes.
   */
  async #withFaultPoints(kind: StatementKind, send: () => Promise<StatementResult>): Promise<StatementResult> {
    const { owner } = this;
    const { faultPoints } = owner.world;
    const { name, control, touchesUserData, isWrite } = kind;
    const isInTransaction = this.#session.isHeldBy(this);
    if (faultPoints.isInWrite) return send();
    if (isWrite && !touchesUserData && !isInTransaction) return faultPoints.engineWrite(owner, name, send);
    const isBoundary = control === 'begin' || control === 'commit';
    if (!(isBoundary ? this.#hasUserStatements || faultPoints.isInActivity(owner) : touchesUserData)) return send();
    const [before, after] = faultPoints.pointsOfCall(owner, name);
    const crashOnly: FaultPoint = { ...before, faults: () => ['crash'] };
    if (isWrite || isBoundary) await faultPoints.reach(isInTransaction ? crashOnly : before);
    const result = await send();
    if (!this.#session.isHeldBy(this)) await faultPoints.reach(after);
    return result;
  }

  async #untilReachable(): Promise<void> {
    for (let waitedMs = 0; this.owner.world.network.isIsolated(this.#id); waitedMs += RETRY_MS) {
      if (waitedMs >= CONNECT_TIMEOUT_MS)
        throw Object.assign(new Error(`${this.#id} is isolated from the database`), { code: 'ETIMEDOUT' });
      await sleepInBackground(this.owner.appClock, RETRY_MS);
    }
  }
}

/** A stand-in for `pg.Pool`. The class name must contain "Pool", because Drizzle recognizes a pool by that word. */
export class TestPool extends EventEmitter {
  readonly #open: () => TestConnection;

  constructor(open: () => TestConnection) {
    super();
    this.#open = () => {
      const connection = open();
      this.emit('connect', connection);
      return connection;
    };
  }

  async connect(
    callback?: (error: undefined, client: TestConnection, release: () => void) => void,
  ): Promise<TestConnection> {
    const connection = this.#open();
    callback?.(undefined, connection, connection.release);
    return connection;
  }

  query(...args: QueryArguments): Promise<StatementResult> | undefined {
    return runQuery(args, async (statement) => {
      if (classify(statement.text).control === 'begin' && !/;\s*\S/.test(statement.text))
        throw new InvalidOptionError('a transaction', 'on the pool', 'on one client from pool.connect()');
      const connection = this.#open();
      return connection.query(statement)!.finally(connection.release);
    });
  }

  async end(): Promise<void> {}
}
