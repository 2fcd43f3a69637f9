/**
 * Shares the only session of an in-process test database among the connections of all simulated processes.
 *
 * A real server would serve other connections during a slow transaction, but here they must queue. So that this
 * artificial wait does not expire timeouts and leases, the library's clock (`protocolClock`) is paused for most of it.
 */
import type { Cancel } from '../../../../core/clock.ts';
import { ClosedError, QuorateError } from '../../../../core/errors.ts';
import type { NodeId } from '../../../../core/node-id.ts';
import { Lifetime } from '../../../../core/waiting/index.ts';
import type { Listen } from '../../../../engines/sql/listen.ts';
import { qualifierIn } from '../../../../engines/sql/locate.ts';
import { appTableNames } from '../../../../services/app/node/location.ts';
import { RUNNING } from '../../../../services/jobs/sql/tables.ts';
import type { SimulatedProcess } from '../process.ts';
import { UNSKIPPED_MS } from '../recovery.ts';
import type { AppWorld } from '../world.ts';
import type { Backend, Statement, StatementResult } from './backend.ts';
import { takesSessionLock } from './classify.ts';
import { connectProcess, type ProcessDatabase } from './engine.ts';
import { SessionSettings } from './settings.ts';

/**
 * While statements wait for the session, the library's clock alternately runs for `RUN_MS` and pauses for `PAUSE_MS`.
 */
const [RUN_MS, PAUSE_MS] = [1, 99];
/** A transaction that blocks others for this long without a statement counts as deadlocked. */
const MAX_IDLE_MS = 100_000;

/** A connection that borrows the session. */
interface Borrower {
  readonly owner: SimulatedProcess;
}

interface Waiter {
  readonly borrower: Borrower;
  readonly run: () => void;
}

export class SharedSession {
  readonly backend: Backend;
  readonly schema: string | undefined;
  readonly #world: AppWorld;
  readonly #isHandleClosed: () => boolean;
  readonly #random: () => number;
  readonly #settings: SessionSettings;
  readonly #waiters: Waiter[] = [];
  readonly #listeners = new Set<(channel: string, payload: string) => void>();
  readonly #channels = new Set<string>();
  /** The connection whose transaction is open. */
  #holder: Borrower | undefined;
  #lastStatement = '';
  #idleMs = 0;
  /** The total time by which `#extendLeases` has extended the leases so far. */
  #leaseExtensionMs = 0;
  #cancelTurn: Cancel | undefined;
  readonly #lifetime = new Lifetime('the database');

  constructor(world: AppWorld, backend: Backend, schema: string | undefined, isHandleClosed: () => boolean) {
    this.#world = world;
    this.backend = backend;
    this.schema = schema;
    this.#settings = new SessionSettings(backend);
    this.#isHandleClosed = isHandleClosed;
    this.#random = world.random('database');
    backend.onNotification = (...notification) => this.#listeners.forEach((listener) => listener(...notification));
  }

  /** Creates the pool and engine of a process or client. */
  connect(owner: SimulatedProcess, id: NodeId): ProcessDatabase {
    return connectProcess(this, owner, id);
  }

  isHeldBy(borrower: Borrower): boolean {
    return this.#holder === borrower;
  }

  /**
   * Runs a statement. Acquiring the session takes a separate step of the virtual clock, and so does delivering the
   * response once the session is free again. As a result, statements that the test runs directly on the database do not
   * interleave with the engine's transactions.
   */
  send(borrower: Borrower, statement: Statement): Promise<StatementResult> {
    const { owner } = borrower;
    return new Promise((resolve, reject: (error: unknown) => void) => {
      const run = (): void => {
        if (!owner.isAlive) return;
        let settle: () => void;
        try {
          settle = resolve.bind(null, this.#execute(borrower, statement));
        } catch (error) {
          settle = () => reject(error);
        }
        if (this.isHeldBy(borrower)) owner.call(settle);
        else this.#deliver(owner, settle);
      };
      if (this.isHeldBy(borrower)) run();
      else this.#enqueue({ borrower, run });
    });
  }

  /** Rolls back the open transaction if it belongs to this connection or process. */
  rollBack(source: Borrower | SimulatedProcess): void {
    const holder = this.#holder;
    if (holder === undefined || (holder !== source && holder.owner !== source)) return;
    if (!this.#isHandleClosed() && this.backend.isInTransaction) this.backend.execute({ text: 'ROLLBACK' });
    this.#releaseSession();
  }

  /** Passes the backend's notifications on a channel to a process. */
  subscribe(owner: SimulatedProcess, channel: string, onMessage: (payload: string) => void): Cancel {
    const listener = (name: string, payload: string): void => {
      if (!owner.isAlive) this.#listeners.delete(listener);
      else if (name === channel) this.#deliver(owner, () => this.#listeners.has(listener) && onMessage(payload));
    };
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  createListener(owner: SimulatedProcess): Listen {
    return async (channel, onMessage) => {
      this.#channels.add(channel);
      await this.send({ owner }, { text: `LISTEN "${channel}"` });
      const stop = this.subscribe(owner, channel, onMessage);
      return async () => stop();
    };
  }

  close(): void {
    void this.#lifetime.close();
    if (this.backend.isInTransaction) this.backend.execute({ text: 'ROLLBACK' });
    this.#releaseSession();
    for (const channel of this.#channels) this.backend.execute({ text: `UNLISTEN "${channel}"` });
  }

  #deliver(owner: SimulatedProcess, callback: () => void): void {
    const { timeline, network } = this.#world;
    const delayMs = Math.max(Math.ceil(this.#random() * network.disturbances.maxDelayMs), 1);
    timeline.clock.after(delayMs, () => owner.call(callback));
  }

  #execute(borrower: Borrower, statement: Statement): StatementResult {
    if (this.#lifetime.isClosed || this.#isHandleClosed())
      throw new ClosedError('the database, which serves one test app at a time,');
    if (takesSessionLock(statement.text)) this.#refuseSessionLock(borrower.owner);
    this.#world.history.addMessage(borrower.owner.id, statement.text);
    this.#lastStatement = statement.text;
    this.#idleMs = 0;
    try {
      // Run in the test's own process, so that the database does not see the caller's simulated clock skew.
      return this.#world.test.enter(() => {
        if (this.#holder === undefined) this.#extendLeases();
        this.#settings.enter(borrower, statement);
        return this.backend.execute(statement);
      });
    } finally {
      if (this.backend.isInTransaction) this.#holder = borrower;
      else this.#releaseSession();
    }
  }

  #refuseSessionLock({ id }: SimulatedProcess): never {
    const problem = 'the test database has one session, so all processes would get its advisory lock at once';
    const error = new QuorateError('not-supported', `${problem}; use pg_advisory_xact_lock or a Mutex`);
    this.#world.fail(id, error);
    throw error;
  }

  /**
   * Extends all leases by the time for which the library's clock was paused. No renewals ran during that time, but the
   * database's clock kept moving. For a running job, the column `moment` is the lease's expiry.
   */
  #extendLeases(): void {
    const { clock, protocolClock } = this.#world.timeline;
    const ms = Math.round(clock.now() - protocolClock.now()) - this.#leaseExtensionMs;
    if (ms <= 0) return;
    this.#leaseExtensionMs += ms;
    const { store, streams, jobs, transactions } = appTableNames();
    // While a long lease must expire, only its last part stands still.
    const limit = this.#world.recovery.expiresLeases ? clock.wall() + UNSKIPPED_MS : Number.MAX_SAFE_INTEGER;
    for (const [table, column, condition] of [
      [`${store}_sessions`, 'ends_at', 'true'],
      [`${streams}_sessions`, 'ends_at', 'true'],
      [`${jobs}_jobs`, 'moment', `stage = ${RUNNING}`],
      [transactions, 'due', 'owner IS NOT NULL AND due > 0'],
    ]) {
      const extended = `CASE WHEN ${column} + ${ms} < ${limit} THEN ${column} + ${ms} ELSE ${limit} END`;
      const change = `SET ${column} = ${extended} WHERE ${column} < ${limit} AND ${condition}`;
      this.backend.execute({ text: `UPDATE ${qualifierIn(this.backend.dialect, this.schema)}${table} ${change};` });
    }
  }

  #enqueue(waiter: Waiter): void {
    if (this.#waiters.push(waiter) === 1) this.#scheduleTurn(0, false);
  }

  #releaseSession(): void {
    if (!this.#isHandleClosed()) this.#settings.leave();
    this.#holder = undefined;
    this.#scheduleTurn(0, false);
  }

  #scheduleTurn(ms: number, isPaused: boolean): void {
    const { timeline } = this.#world;
    this.#cancelTurn?.();
    timeline.isProtocolPaused = isPaused;
    if (this.#waiters.length > 0) this.#cancelTurn = timeline.clock.after(ms, () => this.#runNextWaiter());
  }

  #runNextWaiter(): void {
    if (this.#holder !== undefined) return this.#waitFor(this.#holder.owner);
    const waiter = this.#waiters.shift()!;
    const { owner } = waiter.borrower;
    if (owner.isFrozen) owner.call(() => this.#enqueue(waiter));
    else waiter.run();
    this.#scheduleTurn(0, false);
  }

  /**
   * Lets time pass while a transaction of `owner` holds the session. Fails the test if the transaction appears
   * deadlocked.
   */
  #waitFor(owner: SimulatedProcess): void {
    const world = this.#world;
    if (world.timeline.isProtocolPaused) return this.#scheduleTurn(RUN_MS, false);
    this.#scheduleTurn(PAUSE_MS, true);
    if (owner.isFrozen || (this.#idleMs += RUN_MS + PAUSE_MS) < MAX_IDLE_MS) return;
    const problem = `a transaction of ${owner.id} has blocked the only session of the test database for ${MAX_IDLE_MS / 1000} s, after "${this.#lastStatement.slice(0, 80)}"`;
    const remedy =
      'end each transaction, and inside one use only its own connection: not the pool, and no call of the app without the option query';
    world.fail(owner.id, new QuorateError('not-supported', `${problem}; ${remedy}`));
    this.rollBack(owner);
  }
}
