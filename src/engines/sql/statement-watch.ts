/**
 * Detects a statement that will never be answered, as after a failover that drops connections silently, and fails it by
 * revoking its connection. A timeout would also fail statements that are merely slow, so this uses a second connection
 * (the probe) to ask the server whether the statement is still running. A check that does not find the statement is a
 * miss.
 */
import type { Cancel } from '../../core/clock.ts';
import { after, withTimeout } from '../../core/waiting/index.ts';
import type { Database } from './database.ts';
import { isBehindPooler, killSession, mayBeConnected, mayBeRunning } from './kill-statement.ts';
import type { LeasedConnection, PendingStatement } from './leased-connection.ts';
import { scopeToCall } from './pool-share.ts';
import { isDataStatement, transactionControlOf } from './transaction-state.ts';

const TICK_MS = 1000;
/** The server is asked about an unanswered statement once in this many ticks. */
const TICKS_PER_CHECK = 5;
/** How many checks in a row must miss a statement. After the first, its response may still be in transit. */
const MAX_MISSES = 2;
/**
 * How many checks in a row must miss a handler's statement if its server session may still exist. Only handlers give up
 * in that case, because they are retried. Other transactions keep waiting.
 */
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
      // The result is no longer needed, so kill the statement. If it is running but cannot be killed, as behind a
      // pooler, do not revoke its connection: each retry would then leave another session running on the server.
      const stop = async (probe: LeasedConnection): Promise<boolean> =>
        connection.pending === statement &&
        ((await killSession(dialect, probe.query, connection.sessionId, text)) || this.#isMissing(probe));
      connection.isBroken = true; // a late kill must not hit the connection's next user
      return this.#runOnProbe(stop).catch(() => true);
    }
    // On MySQL, a check can miss a running statement: the reported running time restarts inside a stored procedure, and
    // the probe may reach another primary. So check only the library's statements and handlers' data statements there.
    const canCheck =
      dialect === 'postgres' || OWN_STATEMENT.test(text) || (connection.isForHandler && isDataStatement(text));
    if (!canCheck || this.#ticks % TICKS_PER_CHECK !== 0) return false;
    // A failed check proves nothing, and is repeated.
    return this.#runOnProbe((probe) => this.#isLost(probe, text)).catch(() => ((this.#misses = 0), false));
  }

  /** Runs one check, and returns whether enough checks in a row have missed the statement to give up on it. */
  async #isLost(probe: LeasedConnection, text: string): Promise<boolean> {
    const [{ dialect }, { sessionId, isForHandler }] = [this.#database, this.#connection];
    this.#misses = (await this.#isMissing(probe)) ? this.#misses + 1 : 0;
    if (this.#misses < MAX_MISSES) return false;
    if (text === 'COMMIT' || (isForHandler && this.#misses >= MAX_HANDLER_MISSES)) return true;
    // A pooler hides sessions, and queues or buffers statements where the server does not see them.
    if (sessionId === 0 || (await isBehindPooler(dialect, probe.query, probe.sessionId))) return false;
    return OWN_STATEMENT.test(text) || !(await mayBeConnected(dialect, probe.query, sessionId, this.#waitedSeconds));
  }

  /** Whether the server shows no running statement that could be the watched one. */
  async #isMissing({ query }: LeasedConnection): Promise<boolean> {
    const minSeconds = this.#waitedSeconds / 2; // the statement may have spent part of the wait in transit
    return !(await mayBeRunning(this.#database.dialect, query, this.#connection.sessionId, minSeconds));
  }

  get #waitedSeconds(): number {
    return (this.#ticks * TICK_MS) / 1000;
  }

  #runOnProbe(check: (probe: LeasedConnection) => Promise<boolean>): Promise<boolean> {
    const { clock } = this.#database;
    return withTimeout({ clock, timeoutMs: CHECK_TIMEOUT_MS, letsProcessExit: true, what: 'the database' }, (signal) =>
      scopeToCall(this.#database, signal).borrow((_query, _discard, probe) => check(probe)),
    );
  }
}
