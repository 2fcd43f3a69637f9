import { Crowd } from '../helpers/crowd.ts';
import { BANKS, type Account, type Receipt, type Transfer } from './contracts.ts';
import type { BankingSystem } from './town.ts';

/** Customers who move money between banks. */
export type Customers = Crowd<Transfer, Receipt>;

const NAMES = ['ann', 'ben', 'eve'];

const ACCOUNTS: readonly Account[] = BANKS.flatMap((bank) => NAMES.map((name) => ({ bank, name })));

/** Starts customers who transfer money, sometimes to a closed account. */
export function startCustomers({ teller }: BankingSystem): Customers {
  return new Crowd({
    people: 5,
    next(person, count): Transfer {
      const at = person * 7 + count * 5;
      const from = ACCOUNTS[at % ACCOUNTS.length]!;
      const bank = BANKS.find((other) => other !== from.bank)!;
      const to = { bank, name: count % 10 === 0 ? 'closed' : NAMES[count % NAMES.length]! };
      return { id: `${person}-${count}`, from, to, amount: 1 + (at % 20) };
    },
    ask: (order) => teller.transfer(order),
  });
}

/** An account's net change according to the receipts. */
export function changeOf({ bank, name }: Account, customers: Customers): number {
  const isThis = (account: Account): boolean => account.bank === bank && account.name === name;
  const done = customers.answered.filter(({ answer }) => answer.isDone).map(({ order }) => order);
  return done.reduce((sum, { from, to, amount }) => sum + (isThis(to) ? amount : 0) - (isThis(from) ? amount : 0), 0);
}
