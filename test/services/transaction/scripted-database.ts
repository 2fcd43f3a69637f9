import { VirtualClock } from '../../../src/entries/testing.ts';
import { Database, type Query, type Row, type SqlDialect } from '../../../src/entries/transaction.ts';

/** Maps a SQL substring to the rows or error that matching statements return. The first match wins. */
export type SqlResponses = Record<string, readonly Row[] | Error>;

/** Creates a driver error from a MySQL errno (a number) or a PostgreSQL code (a string). */
export const driverError = (code: number | string): Error =>
  Object.assign(new Error(`error ${code}`), typeof code === 'number' ? { code: 'ER_ANY', errno: code } : { code });

/** Creates a mock database that returns canned responses and records its statements. */
export function scriptedDatabase(dialect: SqlDialect, answers: SqlResponses = {}) {
  const clock = new VirtualClock();
  const sent: string[] = [];
  const values: unknown[] = [];
  const discarded: boolean[] = [];
  const query: Query = async (text, parameters) => {
    sent.push(text);
    values.push(parameters);
    const answer = Object.entries(answers).find(([part]) => text.includes(part))?.[1] ?? [];
    if (answer instanceof Error) throw answer;
    return answer;
  };
  const release = (isBroken: boolean): void => void discarded.push(isBroken);
  const database = new Database({ dialect, clock, connect: () => ({ query, release }) });
  return { clock, sent, values, discarded, query, database };
}
