import type { Row } from '../../../engines/sql/query.ts';
import type { TransactionRecord, TransactionState } from './store.ts';

/** Converts a row of a `TransactionTable`, which was selected with the database's time as `now_ms`. */
export function recordOf(row: Row): TransactionRecord {
  const now = Number(row['now_ms']);
  const due = Number(row['due']);
  return {
    id: row['id'] as string,
    name: row['name'] as string,
    state: row['state'] as TransactionState,
    token: Number(row['token']),
    owner: row['owner'] as string | null,
    input: row['input'] as string,
    output: row['output'] as string | null,
    attempts: Number(row['attempts']),
    problem: row['problem'] as string | null,
    ageMs: now - Number(row['began']),
    // Once a transaction has ended, `due` holds its negated end time.
    dueInMs: due > 0 ? due - now : null,
  };
}
