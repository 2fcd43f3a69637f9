import type { Database } from 'quorate/transaction';
import type { DatabaseHost } from '../../test/services/transaction/databases.ts';
import { intercept } from '../../test/services/transaction/intercept.ts';

/** Opens a database that counts statements and commits, including autocommitted writes. */
export function openCountingDatabase(host: DatabaseHost): {
  database: Database;
  counts: Record<'statements' | 'commits', number>;
} {
  const counts = { statements: 0, commits: 0 };
  let open = 0;
  const database = intercept(host.open(), (text, run) => {
    counts.statements++;
    if (/^(BEGIN|START)/.test(text)) open++;
    if (/^(COMMIT|ROLLBACK)/.test(text)) open--;
    if (open === 0 ? !text.startsWith('SELECT') : text === 'COMMIT') counts.commits++;
    return run();
  });
  return { database, counts };
}
