/**
 * Customers transfer money between two banks with separate databases. A teller runs each transfer as a saga, so it
 * takes effect in both banks or in neither. The banks and the teller are separate processes, and you can toggle faults.
 * At the end, every balance is compared with the receipts.
 */
import { runFaults, createPrinter, type FaultOptions, type Print } from '../helpers/faults.ts';
import { interrupted, runProgram } from '../helpers/program.ts';
import { TransactionLogs } from '../helpers/stories.ts';
import { BANKS } from './contracts.ts';
import { changeOf, startCustomers, type Customers } from './customers.ts';
import { FAULTS } from './faults.ts';
import { parseOptions } from './options.ts';
import { BankingSystem } from './town.ts';

/** Runs the example and returns the exit code. */
async function main(): Promise<number> {
  const options = parseOptions(process.argv.slice(2));
  const logs = new TransactionLogs();
  await using system = await BankingSystem.open(logs.add);
  const work = run(options, system, logs, createPrinter(options));
  work.catch(() => {}); // after a signal, `work` fails when the processes are killed
  return await Promise.race([work, interrupted]);
}

async function run(options: FaultOptions, system: BankingSystem, logs: TransactionLogs, print: Print): Promise<number> {
  const before = await balancesOf(system);
  print({ event: 'open' }, 'The banks are open.');
  const customers = startCustomers(system);
  const count = (): void => {
    const receipts = customers.take();
    const done = receipts.filter(({ isDone }) => isDone).length;
    const refused = receipts.length - done;
    print({ event: 'second', done, refused }, `${String(done).padStart(6)}${String(refused).padStart(9)}`);
  };
  const header = '  done  refused';
  const { processes } = system;
  const takeStory = logs.takeLongest;
  await runFaults(options, { scene: system, faults: FAULTS, say: print, header, count, takeStory, processes });
  await customers.stop();
  count();
  return compare(before, await balancesOf(system), customers, print);
}

type Balances = ReadonlyMap<string, Readonly<Record<string, number>>>;

async function balancesOf(system: BankingSystem): Promise<Balances> {
  return new Map(await Promise.all(BANKS.map(async (bank) => [bank, await system.banks[bank]!.balances()] as const)));
}

/** Compares each balance with the receipts. @returns the exit code */
function compare(before: Balances, after: Balances, customers: Customers, print: Print): number {
  let wrong = 0;
  for (const [bank, accounts] of after) {
    for (const [name, balance] of Object.entries(accounts)) {
      const expected = before.get(bank)![name]! + changeOf({ bank, name }, customers);
      if (balance !== expected) wrong++;
      const verdict = balance === expected ? 'right' : `WRONG: by its receipts it has ${expected}`;
      const text = `${bank.padEnd(6)}${name.padEnd(7)}${String(balance).padStart(6)}  ${verdict}`;
      print({ event: 'account', bank, name, balance, expected }, text);
    }
  }
  const total = [...after.values()].flatMap((accounts) => Object.values(accounts)).reduce((sum, next) => sum + next, 0);
  const verdict = wrong === 0 ? 'every balance is right' : `${wrong} balances are wrong`;
  print({ event: 'end', total, wrong }, `All accounts together have ${total}: ${verdict}.`);
  return wrong === 0 ? 0 : 1;
}

await runProgram(main);
