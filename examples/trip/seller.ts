import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { RequestError } from 'quorate/host';
import { implement, type Implementation } from 'quorate/rpc';
import { BranchFence, sqliteDatabase } from 'quorate/transaction';
import { DAYS, seller, type Part } from './contracts.ts';

/** Each seller's daily capacity. Cars sell out first. */
const CAPACITY: Readonly<Record<string, number>> = { flight: 30, hotel: 25, car: 20 };

/** A seller with its own database. It holds a reservation until the agency confirms or cancels it. */
export async function openSeller(directory: string, name: string): Promise<Implementation> {
  const database = sqliteDatabase(new DatabaseSync(join(directory, `${name}.db`)));
  const fence = new BranchFence(database);
  await fence.createTable();
  await database.connection(async (query) => {
    await query('CREATE TABLE IF NOT EXISTS places (day text PRIMARY KEY, free integer, held integer, sold integer)');
    for (const day of DAYS)
      await query('INSERT INTO places VALUES (?, ?, 0, 0) ON CONFLICT DO NOTHING', [day, CAPACITY[name]]);
  });
  let losesAnswers = false;
  let calls = 0;

  /** Updates one day's inventory at most once, guarded by the fence. */
  const updateOnce = async ({ day, transaction, branch }: Part, operation: string, text: string): Promise<void> => {
    const undoes = operation === 'cancel' && { undoes: 'reserve' };
    await fence.run({ transaction, branch, operation, ...undoes }, async (query) => {
      const changed = await query(`UPDATE places SET ${text} RETURNING day`, [day]);
      if (changed.length === 0) throw new RequestError('sold-out', `no ${name} is left on ${day}`);
    });
    if (losesAnswers && ++calls % 3 !== 0) throw new Error('the answer is lost');
  };

  return implement(seller, {
    reserve: (part) => updateOnce(part, 'reserve', 'free = free - 1, held = held + 1 WHERE day = ? AND free > 0'),
    confirm: (part) => updateOnce(part, 'confirm', 'held = held - 1, sold = sold + 1 WHERE day = ?'),
    cancel: (part) => updateOnce(part, 'cancel', 'held = held - 1, free = free + 1 WHERE day = ?'),
    async places() {
      const rows = await database.connection((query) => query('SELECT day, free, held, sold FROM places'));
      const count = (value: unknown): number => Number(value);
      return Object.fromEntries(
        rows.map(({ day, free, held, sold }) => [
          String(day),
          { free: count(free), held: count(held), sold: count(sold) },
        ]),
      );
    },
    loseAnswers(value) {
      losesAnswers = value;
    },
  });
}
