/**
 * Buyers book seats on three member processes during a rolling upgrade and a rolling rollback. At the end, each
 * member's seats are compared with the acknowledged purchases.
 */
import { Command } from 'commander';
import type { StateClient } from 'quorate/state';
import { connect } from 'quorate/state/node';
import { parseArguments, strict } from '../helpers/command-line.ts';
import { createPrinter, type Print } from '../helpers/faults.ts';
import { interrupted, runProgram } from '../helpers/program.ts';
import { booking } from './booking.ts';
import { Buyers } from './buyers.ts';
import { Cluster, describeStep, IDS, type Release } from './cluster.ts';
import { judge } from './verdict.ts';

const BUYERS = 16;

/** The number of calls in each phase without restarts. */
const QUIET_CALLS = 500;

/** How long the check waits for the last holds to expire, in milliseconds. */
const EXPIRY_TIMEOUT_MS = 60_000;

const program = new Command('node examples/seats/main.ts')
  .description('Sells seats on three members during a rolling release and a rolling rollback.')
  .option('--json', 'one JSON object a line', false)
  .addHelpText('after', '\nFor a page with a seat map, run examples/seats/serve.ts.')
  .addHelpText(
    'after',
    'Exit codes: 0 no call failed and no seat changed its owner, 1 otherwise, 2 the call is wrong.',
  );

type Client = StateClient<typeof booking>;

/** Runs the example and returns the exit code. */
async function main(): Promise<number> {
  const print = createPrinter(parseArguments(strict(program), process.argv.slice(2)).opts<{ json: boolean }>());
  await using cluster = await Cluster.open();
  await Promise.race([cluster.startAll(), interrupted]);
  const { members } = cluster;
  const clients = await Promise.all(Array.from({ length: BUYERS }, () => connect({ members, state: booking })));
  try {
    return await Promise.race([runPhases(cluster, clients, print), interrupted]);
  } finally {
    await Promise.all(clients.map((client) => client.close()));
  }
}

async function runPhases(cluster: Cluster, clients: readonly Client[], print: Print): Promise<number> {
  const buyers = new Buyers(clients.map(({ state }) => state));
  let errors = 0;
  const runPhase = async (name: string, title: string, work: () => Promise<void>): Promise<void> => {
    print({ event: 'begin', part: name }, title);
    await work();
    const tally = buyers.take();
    errors += tally.errors;
    const calls = `${tally.calls} calls, ${tally.errors} errors, longest wait ${tally.longestWaitMs} ms`;
    const seats = `${tally.sold} seats sold, ${tally.tooMany} refused as a third seat`;
    print({ event: 'calls', part: name, ...tally }, `  ${calls}; ${seats}`);
  };
  const roll = async (release: Release): Promise<void> => {
    for await (const step of cluster.roll(release)) print({ event: 'restart', ...step }, `  ${describeStep(step)}`);
  };

  await runPhase('before', `${BUYERS} buyers book seats on release 1.`, () => buyers.makeCalls(QUIET_CALLS));
  await runPhase('release', 'Rolling release:', () => roll(2));
  await runPhase('between', 'Release 2 allows two seats for each user.', () => buyers.makeCalls(QUIET_CALLS));
  await runPhase('rollback', 'Rolling rollback:', () => roll(1));
  await runPhase('after', 'Release 1 again.', () => buyers.makeCalls(QUIET_CALLS).then(() => buyers.stop()));

  // Once the last hold has expired, the data stops changing and members can be compared.
  for await (const taken of clients[0]!.watch('taken', [], { signal: AbortSignal.timeout(EXPIRY_TIMEOUT_MS) })) {
    if (Object.values(taken).every(({ isSold }) => isSold)) break;
  }
  const verdict = judge(buyers.sales, await Promise.all(IDS.map((id) => cluster.ask(id, 'contents'))));
  const owners = `Of ${verdict.sold} acknowledged seats, ${verdict.changed} changed their owner.`;
  print({ event: 'end', errors, ...verdict }, `${owners} The members ${verdict.areEqual ? 'are equal' : 'DIFFER'}.`);
  return errors === 0 && verdict.changed === 0 && verdict.areEqual ? 0 : 1;
}

await runProgram(main);
