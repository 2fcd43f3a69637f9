import { VirtualClock } from '../../../src/entries/testing.js';
import { Database, type Query, type Row, type SqlDialect } from '../../../src/entries/transaction.js';

/** Rows or errors, each under a part of the statements that get it. The first match counts. */
export type Answers = Record<string, readonly Row[] | Error>;

/** An error of a driver: a number is of MySQL, and a string of PostgreSQL. */
export const refusal = (code: number | string): Error =>
  Object.assign(new Error(`error ${code}`), typeof code === 'number' ? { code: 'ER_ANY', errno: code } : { code });

/** A database that gives fixed answers and records its statements. */
export function script(dialect: SqlDialect, answers: Answers = {}) {
  const clock = new VirtualClock();
  const sent: string[] = [];
  const values: unknown[] = [];
  const discarded: boolean[] = [];
  const query: Query = async (text, given) => {
    sent.push(text);
    values.push(given);
    const answer = Object.entries(answers).find(([part]) => text.includes(part))?.[1] ?? [];
    if (answer instanceof Error) throw answer;
    return answer;
  };
  const release = (isBroken: boolean): void => void discarded.push(isBroken);
  const database = new Database({ dialect, clock, connect: () => ({ query, release }) });
  return { clock, sent, values, discarded, query, database };
}
