/**
 * Ends the wait for a statement that will never be answered, as after a failover that leaves connections silent. A
 * timeout would also end slow statements, so this asks the server, on another connection, whether the statement runs.
 */
import type { Cancel } from '../../base/core/clock.js';
import { after, withTimeout } from '../../base/waiting/index.js';
import type { Database } from './database.js';
import { killSession, mayBeConnected, mayBeRunning } from './kill-statement.js';
import type { LeasedConnection, PendingStatement } from './leased-connection.js';
import { scopeToCall } from './pool-share.js';
import type { Query } from './query.js';
import { isDataStatement, transactionControlOf } from './transaction-state.js';

const TICK_MS = 1000;
/** The server is asked about an unanswered statement once in this many ticks. */
const TICKS_PER_CHECK = 5;
/** How many checks in a row must miss a statement. After the first, its response may still be in transit. */
const MAX_MISSES = 2;
/** The same for a handler whose session still exists. Other transactions are not retried, so they keep waiting. */
const MAX_HANDLER_MISSES = 12;
const CHECK_TIMEOUT_MS = 3000;

/** Watches the statements of one connection until `stop` is called. */
export class StatementWatch {
  readonly #database: Database;
  readonly #connection: LeasedConnection;
  #statement: PendingStatement | undefined;
  #ticks = 0;
  #misses = 0;
  #cancel: Cancel | undefined;

  constructor(database: Database, connection: LeasedConnection) {
    this.#database = database;
    this.#connection = connection;
    connection.isWatched = true;
    this.#schedule();
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #schedule(): void {
    this.#cancel = after(this.#database.clock, TICK_MS, () => void this.#tick());
  }

  async #tick(): Promise<void> {
    const connection = this.#connection;
    const statement = connection.pending;
    if (statement !== this.#statement) [this.#statement, this.#ticks, this.#misses] = [statement, 0, 0];
    else if (statement && (await this.#shouldRevoke(statement)) && connection.pending === statement)
      connection.revoke();
    if (this.#cancel !== undefined) this.#schedule();
  }

  async #shouldRevoke(statement: PendingStatement): Promise<boolean> {
    const [{ dialect }, connection] = [this.#database, this.#connection];
    const { sessionId, isAborted } = connection;
    const control = transactionControlOf(statement.text);
    const minSeconds = (++this.#ticks * TICK_MS) / 2000; // half of the wait, since sending takes time too
    const isMissing = async (query: Query): Promise<boolean> =>
      !(await mayBeRunning(dialect, query, sessionId, minSeconds));
    if (isAborted && control !== 'commit') {
      // A statement that runs and cannot be killed, as behind a pooler, keeps its connection. Otherwise each retry would
      // leave another session on the server.
      const stop = async (query: Query): Promise<boolean> =>
        connection.pending === statement &&
        ((await killSession(dialect, query, sessionId, statement.text)) || isMissing(query));
      connection.isBroken = true; // a late kill must not hit the connection's next user
      return this.#ask(stop).catch(() => true);
    }
    // MySQL restarts its timer within a procedure, and may have several primaries, so a check can miss a statement.
    const canCheck =
      dialect === 'postgres' || control !== undefined || (connection.isForHandler && isDataStatement(statement.text));
    if (!canCheck || this.#ticks % TICKS_PER_CHECK !== 0) return false;
    // A failed check proves nothing, and is repeated.
    this.#misses = (await this.#ask(isMissing).catch(() => false)) ? this.#misses + 1 : 0;
    if (this.#misses < MAX_MISSES) return false;
    if (control !== undefined || (connection.isForHandler && this.#misses >= MAX_HANDLER_MISSES)) return true;
    return !(await this.#ask((query) => mayBeConnected(dialect, query, sessionId, 2 * minSeconds)).catch(() => true));
  }

  #ask(check: (query: Query) => Promise<boolean>): Promise<boolean> {
    const { clock } = this.#database;
    return withTimeout({ clock, timeoutMs: CHECK_TIMEOUT_MS, letsProcessExit: true, what: 'the database' }, (signal) =>
      scopeToCall(this.#database, signal).borrow(check),
    );
  }
}
