/**
 * A `pg`-compatible pool and connection for a simulated process. They add fault points around SQL statements: places
 * where the test can crash or freeze the process, or make the statement fail.
 */
import { EventEmitter } from 'node:events';
import { ClosedError, InvalidOptionError } from '../../../../core/errors.ts';
import type { NodeId } from '../../../../core/node-id.ts';
import { sleepInBackground } from '../../../../core/waiting/index.ts';
import type { FaultPoint, PointFault } from '../fault-points.ts';
import { captureStack, type Origin } from '../origin.ts';
import { processes, type SimulatedProcess } from '../process.ts';
import type { Statement, StatementResult } from './backend.ts';
import { classify, signatureOf, type StatementKind } from './classify.ts';
import type { SharedSession } from './session.ts';

/** An isolated process retries its connection to the database every `RETRY_MS`, for up to `CONNECT_TIMEOUT_MS`. */
const [RETRY_MS, CONNECT_TIMEOUT_MS] = [250, 60_000];

/** An async function that returns a promise is linked to it a microtask later. ORMs nest several such functions. */
const LINK_TICKS = 4;

type UserStatement = Statement & { readonly origin?: Origin };

type QueryArguments = [statement: string | Statement, values?: unknown, callback?: unknown];

/**
 * Converts any of the argument forms of `pg`'s `query` to a statement, and runs it. Returns a promise unless a callback
 * was passed.
 */
function runQuery(
  args: QueryArguments,
  run: (statement: UserStatement) => Promise<StatementResult>,
): Promise<StatementResult> | undefined {
  const [first, values] = args;
  const config = (typeof first === 'string' ? { text: first } : Object(first)) as Statement;
  if (typeof config.text !== 'string' || 'submit' in config)
    throw new InvalidOptionError(
      'the query',
      typeof first,
      'a string or an object with text; a test pool has no cursors',
    );
  const statement = { ...config, text: config.text, values: Array.isArray(values) ? values : config.values };
  const result = runWithOrigin(statement, run);
  const callback = args.at(-1) as (error: unknown, result?: StatementResult) => void;
  return typeof callback === 'function' ? void result.then((value) => callback(null, value), callback) : result;
}

/**
 * Runs a statement, and records the stacks that may have the user's line. An ORM sends its statement from a promise
 * callback, so only the chain of awaiting functions has that line.
 */
function runWithOrigin(
  statement: UserStatement,
  run: (statement: UserStatement) => Promise<StatementResult>,
): Promise<StatementResult> {
  const isTraced = statement.origin === undefined && !statement.text.includes('quorate_');
  const origin = isTraced ? processes.getStore()?.world.faultPoints.captureOrigin() : undefined;
  if (origin === undefined) return run(statement);
  const result = run({ ...statement, origin });
  return captureCallers(origin, result);
}

/** V8 finds the awaiting functions only from a promise with one listener, and only once all promises are linked. */
async function captureCallers<Result>(origin: Origin, result: Promise<Result>): Promise<Result> {
  for (let tick = 0; tick < LINK_TICKS; tick++) await Promise.resolve();
  origin.push(captureStack());
  return result;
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
  #isLost = false;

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

  async #run(statement: UserStatement, kind: StatementKind): Promise<StatementResult> {
    const { world } = this.owner;
    if (!world.test.isAlive && this.owner === world.test) throw new ClosedError('the test app');
    if (this.#isLost) throw new Error('Client has encountered a connection error and is not queryable');
    this.#hasUserStatements ||= kind.touchesUserData;
    if (kind.touchesUserData && kind.isWrite) world.timeline.recordWork();
    const release = world.holdQuietly();
    try {
      return await this.#withFaultPoints(statement, kind, async () => {
        if (!this.#session.isHeldBy(this)) await this.#untilReachable();
        return this.#session.send(this, statement);
      });
    } finally {
      release();
    }
  }

  /**
   * Sends a statement, with fault points before and after it. Redundant faults are omitted. A read needs no crash or
   * freeze before it, because one at the previous point has the same effect. Inside a transaction, a statement needs no
   * point after it, because a fault before the next statement has the same effect. Freezes are not injected inside a
   * transaction, where they would block all processes.
   */
  async #withFaultPoints(
    { text, origin }: UserStatement,
    kind: StatementKind,
    send: () => Promise<StatementResult>,
  ): Promise<StatementResult> {
    const { owner } = this;
    const { faultPoints } = owner.world;
    const { name, control, touchesUserData, isWrite } = kind;
    const isInTransaction = this.#session.isHeldBy(this);
    if (faultPoints.isInWrite) return send();
    if (isWrite && !touchesUserData && !isInTransaction) return faultPoints.engineWrite(owner, name, send, { origin });
    const isBoundary = control === 'begin' || control === 'commit';
    if (!(isBoundary ? this.#hasUserStatements || faultPoints.isInActivity(owner) : touchesUserData)) return send();
    const [before, after] = faultPoints.pointsOfCall(owner, name, { origin, signature: signatureOf(text) });
    const pauses: PointFault[] = isInTransaction ? ['crash'] : ['crash', 'freeze'];
    await this.#reach(before, isWrite || isBoundary ? pauses : [], control === 'begin' ? undefined : 'rejection', kind);
    const result = await send();
    if (this.#session.isHeldBy(this)) return result;
    await this.#reach(after, ['crash', 'freeze'], isWrite || control === 'commit' ? 'lost response' : undefined, kind);
    return result;
  }

  /** Offers a point with the given faults. `failure` is one more, which fails the statement. */
  async #reach(
    point: FaultPoint,
    faults: PointFault[],
    failure: PointFault | undefined,
    kind: StatementKind,
  ): Promise<void> {
    const { faultPoints } = this.owner.world;
    if (failure !== undefined) faults.push(failure);
    if (faults.length === 0) return;
    await faultPoints.reach({ ...point, faults: () => faults })?.catch((cause: unknown) => {
      throw this.#fail(failure!, kind, cause);
    });
  }

  /** Leaves the connection and its transaction as a real failure would, and returns the driver's error. */
  #fail(failure: PointFault, { control }: StatementKind, cause: unknown): Error {
    if (this.#session.backend.dialect === 'sqlite' && failure === 'rejection') {
      if (control === 'commit') this.#session.rollBack(this); // any other failure undoes only its own statement
      return Object.assign(new Error('disk I/O error', { cause }), { name: 'SqliteError', code: 'SQLITE_IOERR' });
    }
    const error = Object.assign(new Error('read ECONNRESET', { cause }), { code: 'ECONNRESET', syscall: 'read' });
    this.#isLost = true;
    this.#session.rollBack(this);
    if (this.listenerCount('error') > 0) this.emit('error', error);
    return error;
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
