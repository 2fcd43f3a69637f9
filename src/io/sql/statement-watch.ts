/**
 * Ends the wait for a statement that will never be answered, as after a failover that leaves connections silent. A
 * timeout would also end slow statements, so this asks the server, on another connection, whether the statement runs.
 */
import type { Cancel } from '../../base/core/clock.js';
import { after, withTimeout } from '../../base/waiting/index.js';
import type { Database } from './database.js';
import { isBehindPooler, killSession, mayBeConnected, mayBeRunning } from './kill-statement.js';
import type { LeasedConnection, PendingStatement } from './leased-connection.js';
import { scopeToCall } from './pool-share.js';
import { isDataStatement, transactionControlOf } from './transaction-state.js';

const TICK_MS = 1000;
/** The server is asked about an unanswered statement once in this many ticks. */
const TICKS_PER_CHECK = 5;
/** How many checks in a row must miss a statement. After the first, its response may still be in transit. */
const MAX_MISSES = 2;
/** The same for a handler whose session may still exist. Other transactions are not retried, so they keep waiting. */
const MAX_HANDLER_MISSES = 12;
const CHECK_TIMEOUT_MS = 3000;
/** The library's own statements, which are too small to be slow in transit. */
const OWN_STATEMENT = /^(BEGIN|START TRANSACTION|COMMIT)$/;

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
    const [{ dialect }, connection, { text }] = [this.#database, this.#connection, statement];
    this.#ticks++;
    if (connection.isAborted && transactionControlOf(text) !== 'commit') {
      // A statement that runs and cannot be killed, as behind a pooler, keeps its connection. Otherwise each retry would
      // leave another session on the server.
      const stop = async (probe: LeasedConnection): Promise<boolean> =>
        connection.pending === statement &&
        ((await killSession(dialect, probe.query, connection.sessionId, text)) || this.#isMissing(probe));
      connection.isBroken = true; // a late kill must not hit the connection's next user
      return this.#ask(stop).catch(() => true);
    }
    // MySQL restarts its timer within a procedure, and may have several primaries, so a check can miss a statement.
    const canCheck =
      dialect === 'postgres' || OWN_STATEMENT.test(text) || (connection.isForHandler && isDataStatement(text));
    if (!canCheck || this.#ticks % TICKS_PER_CHECK !== 0) return false;
    // A failed check proves nothing, and is repeated.
    return this.#ask((probe) => this.#isLost(probe, text)).catch(() => ((this.#misses = 0), false));
  }

  async #isLost(probe: LeasedConnection, text: string): Promise<boolean> {
    const [{ dialect }, { sessionId, isForHandler }] = [this.#database, this.#connection];
    this.#misses = (await this.#isMissing(probe)) ? this.#misses + 1 : 0;
    if (this.#misses < MAX_MISSES) return false;
    if (text === 'COMMIT' || (isForHandler && this.#misses >= MAX_HANDLER_MISSES)) return true;
    // A pooler hides sessions, and queues or buffers statements where the server does not see them.
    if (sessionId === 0 || (await isBehindPooler(dialect, probe.query, probe.sessionId))) return false;
    return OWN_STATEMENT.test(text) || !(await mayBeConnected(dialect, probe.query, sessionId, this.#waitedSeconds));
  }

  async #isMissing({ query }: LeasedConnection): Promise<boolean> {
    const minSeconds = this.#waitedSeconds / 2; // sending takes time too
    return !(await mayBeRunning(this.#database.dialect, query, this.#connection.sessionId, minSeconds));
  }

  get #waitedSeconds(): number {
    return (this.#ticks * TICK_MS) / 1000;
  }

  #ask(check: (probe: LeasedConnection) => Promise<boolean>): Promise<boolean> {
    const { clock } = this.#database;
    return withTimeout({ clock, timeoutMs: CHECK_TIMEOUT_MS, letsProcessExit: true, what: 'the database' }, (signal) =>
      scopeToCall(this.#database, signal).borrow((_query, _discard, probe) => check(probe)),
    );
  }
}
