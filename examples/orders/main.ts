/**
 * An event-sourced shop in three processes. Two consumer groups bill and ship orders, and a projection of totals is
 * rebuilt while customers buy. Each process is killed at least once. At the end, the shop's totals are compared with
 * the customers' own records.
 *
 * `order.ts` has the business rules, `service.ts` uses `quorate/stream`, and one line in `engine.ts` selects the
 * engine.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Command, InvalidArgumentError } from 'commander';
import { parseArguments, strict } from '../helpers/command-line.ts';
import { createPrinter, upTo, type Print } from '../helpers/faults.ts';
import { freeAddresses } from '../helpers/free-addresses.ts';
import { Processes } from '../helpers/processes.ts';
import { interrupted, runProgram } from '../helpers/program.ts';
import type { Books, Settings } from './contracts.ts';
import { Customers } from './customers.ts';
import { ENGINE } from './engine.ts';
import { Shops } from './shops.ts';

const NAMES = ['a', 'b', 'c'];

interface Options {
  readonly engine: string;
  readonly kills: number;
  readonly json: boolean;
}

function parseOptions(args: readonly string[]): Options {
  const engine = (text: string): string => {
    if (/^(embedded$|(postgres(ql)?|nats|rediss?):\/\/)/.test(text)) return text;
    throw new InvalidArgumentError('It must be embedded, or begin with postgres://, nats:// or redis://.');
  };
  const program = new Command('node examples/orders/main.ts')
    .description('Orders as events, with kills and a rebuilt projection. You may kill its processes too.')
    .option('--engine <url>', 'in place of the one in engine.ts', engine, ENGINE)
    .option('--kills <n>', 'how many kills at random follow the three of the rebuild', upTo(1e6), 1)
    .option('--json', 'one JSON object a line', false)
    .addHelpText('after', '\nExit codes: 0 the totals are right, 1 they are not, 2 the call is wrong.');
  return parseArguments(strict(program), args).opts<Options>();
}

/** Runs the example and returns the exit code. */
async function main(): Promise<number> {
  const options = parseOptions(process.argv.slice(2));
  const print = createPrinter(options);
  const addresses = await freeAddresses(NAMES.length);
  const members = Object.fromEntries(NAMES.map((name, at) => [name, addresses[at]!]));
  const stream = `orders-${randomUUID().slice(0, 8)}`;
  const settings: Settings = { engine: options.engine, members, stream, versions: [1] };
  await using processes = await Processes.open(new URL('./service.ts', import.meta.url), NAMES, () => {}, settings);
  using shops = new Shops(processes, print);
  const work = run(shops, settings, options.kills, print);
  work.catch(() => {}); // after a signal, `work` fails when the processes are killed
  return await Promise.race([work, interrupted]);
}

async function run(shops: Shops, settings: Settings, kills: number, print: Print): Promise<number> {
  const [engine] = settings.engine.split(':');
  const customers = new Customers(() => shops.any());
  const printProgress = (event: string, text: string): void =>
    print({ event, orders: customers.orders }, `${text} ${customers.orders} orders so far.`);
  print({ event: 'open', engine }, `The shop is open, with the stream ${settings.stream} (${engine}).`);
  await shops.insist((shop) => shop.untilReady(1));
  await sleep(1000);

  printProgress('rebuild', 'From now on, processes start with version 2 of the totals beside version 1.');
  settings.versions = [1, 2];
  for (const name of NAMES) await shops.kill(name);
  await shops.insist((shop) => shop.untilReady(2));
  printProgress('ready', 'Version 2 has caught up, and readers use it.');
  settings.versions = [2];
  await shops.insist(async (shop) => (await shops.all((each) => each.retire(1)), shop.drop(1)));
  printProgress('dropped', 'Version 1 is dropped.');

  for (let kill = 0; kill < kills; kill++) await shops.kill(NAMES[Math.floor(Math.random() * NAMES.length)]!);
  await shops.within(customers.stop());
  const code = compare(await shops.insist((shop) => shop.books()), customers, print);
  // The embedded engine's files are deleted with the temporary folder.
  if (engine !== 'embedded')
    await shops.insist(async (shop) => (await shops.all((each) => each.stop()), shop.deleteStream()));
  return code;
}

/** @returns the exit code */
function compare(books: Books, customers: Customers, print: Print): number {
  const { cents, orders } = customers.paid();
  const checks = [
    ['cents that billing has invoiced', books.billed, cents],
    ['parcels that shipping has sent', books.parcels, orders],
    ['cents in the totals', books.totals.reduce((sum, row) => sum + row.cents, 0), cents],
    ['customers with a wrong total', customers.wrongIn(books), 0],
    ['readers who saw their own payment', customers.looks.all - customers.looks.wrong, customers.looks.all],
    ['version of the totals', books.version, 2],
  ] as const;
  for (const [what, found, expected] of checks) {
    const verdict = found === expected ? 'right' : `WRONG: it must be ${expected}`;
    print({ event: 'check', what, found, expected }, `${what.padEnd(34)}${String(found).padStart(10)}  ${verdict}`);
  }
  const wrong = checks.filter(([, found, expected]) => found !== expected).length;
  const verdict = wrong === 0 ? 'The totals are right.' : 'The totals are WRONG.';
  print({ event: 'end', orders: customers.orders, wrong }, `${customers.orders} orders, ${orders} paid. ${verdict}`);
  return wrong === 0 ? 0 : 1;
}

await runProgram(main);
