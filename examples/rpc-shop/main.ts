/**
 * A shop of three services in separate processes: `front` accepts orders, `stock` manages inventory and `payment` takes
 * payments. They discover each other through a registry and share live settings. Toggle faults to see which orders
 * fail, and where the slowest order spent its time.
 */
import { runFaults, createPrinter, type FaultOptions, type Print } from '../helpers/faults.ts';
import { interrupted, runProgram } from '../helpers/program.ts';
import { Customers, type Counts } from './customers.ts';
import { FAULTS } from './faults.ts';
import { parseOptions } from './options.ts';
import { Shop } from './shop.ts';
import { Traces } from './traces.ts';

/** Runs the example and returns the exit code. */
async function main(): Promise<number> {
  const options = parseOptions(process.argv.slice(2));
  const traces = new Traces();
  await using shop = await Shop.open(traces.add);
  const work = run(options, shop, traces, createPrinter(options));
  work.catch(() => {}); // after a signal, `work` fails when the processes are killed
  return await Promise.race([work, interrupted]);
}

async function run(options: FaultOptions, shop: Shop, traces: Traces, print: Print): Promise<number> {
  await shop.start();
  const order = `curl --json '{"customer":"me","item":"lamp"}' ${shop.web}/front/order`;
  print({ event: 'open', web: shop.web }, `The shop is open. Order something: ${order}`);
  const customers = new Customers(shop.web);
  for (const name of ['ann', 'ben', 'eve']) customers.add(name, 20);
  let failed = 0;
  const count = (): void => {
    const counts = customers.take();
    failed += counts.failed;
    print({ event: 'second', ...counts }, rowOf(counts));
  };
  const takeStory = (): readonly string[] => [
    'The slowest order took:',
    ...traces.takeSlowest().map((line) => `  ${line}`),
  ];
  const hasStory = (): boolean => traces.orders >= 20;
  const header = '  paid  unpaid  limited  failed  slowest';
  const scene = { shop, customers };
  await runFaults(options, { scene, faults: FAULTS, say: print, header, count, takeStory, hasStory });
  await customers.stop();
  count();
  for (const failure of customers.failures) process.stderr.write(`${failure}\n`);
  return failed === 0 ? 0 : 1;
}

function rowOf({ paid, unpaid, limited, failed, slowestMs }: Counts): string {
  const cells = [
    [paid, 6],
    [unpaid, 8],
    [limited, 9],
    [failed, 8],
  ] as const;
  return `${cells.map(([value, width]) => String(value).padStart(width)).join('')}${slowestMs.toFixed(0).padStart(6)} ms`;
}

await runProgram(main);
