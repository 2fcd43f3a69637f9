import { expect, it } from 'vitest';
import { isBehindPooler, killSession, mayBeConnected, mayBeRunning } from '../../../src/engines/sql/kill-statement.ts';
import { statementsOf } from '../../../src/engines/sql/statements.ts';
import type { DatabaseFixture } from '../../services/transaction/databases.ts';

export function sessionCases(here: DatabaseFixture): void {
  it("finds a user's running statement, and kills it only if its session id and text match", async () => {
    const { database, dialect } = here;
    const text = dialect === 'postgres' ? 'SELECT pg_sleep($1)' : 'SELECT SLEEP(?)';
    let id = 0;
    const ended = database
      .transaction((query) => ((id = statementsOf(query)!.connection.sessionId), query(text, [60])))
      .catch((error: unknown) => error);
    await database.connection(async (query) => {
      await expect.poll(() => mayBeRunning(dialect, query, id, 1000)).toBe(true);
      expect(await mayBeRunning(dialect, query, 0, 0)).toBe(true);
      expect(await killSession(dialect, query, id, 'DELETE')).toBe(false);
      expect(await killSession(dialect, query, 0, text)).toBe(false);
      await expect.poll(() => killSession(dialect, query, id, text)).toBe(true);
      expect(await ended).toBeInstanceOf(Error);
      await expect.poll(() => mayBeRunning(dialect, query, id, 1000)).toBe(false);
    });
  });

  it("detects a pooler by a session id that differs from the server's", async () => {
    const { database, dialect } = here;
    await database.transaction(async (query) => {
      const id = statementsOf(query)!.connection.sessionId;
      expect(await isBehindPooler(dialect, query, id)).toBe(false);
      expect(await isBehindPooler(dialect, query, -id)).toBe(true);
    });
  });

  it('finds an idle session, whose statement or result may be in transit', async () => {
    const { database, dialect } = here;
    await database.transaction(async (inTransaction) => {
      const id = statementsOf(inTransaction)!.connection.sessionId;
      await database.connection(async (query) => {
        expect(await mayBeConnected(dialect, query, id, 0)).toBe(true);
        expect(await mayBeConnected(dialect, query, 0, 1000)).toBe(false);
      });
    });
  });
}
