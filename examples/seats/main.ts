/**
 * Buyers book seats on three member processes during a rolling upgrade and a rolling rollback. At the end, each
 * member's seats are compared with the acknowledged purchases.
 */
import { Command } from 'commander';
import type { StateClient } from 'quorate/state';
import { connect } from 'quorate/state/node';
import { parseArguments, strict } from '../helpers/command-line.js';
import { sayTo, type Say } from '../helpers/faults.js';
import { interrupted, runProgram } from '../helpers/program.js';
import { booking } from './booking.js';
import { Buyers } from './buyers.js';
import { Cluster, describeStep, IDS, type Release } from './cluster.js';
import { judge } from './verdict.js';

const BUYERS = 16;

/** The number of calls in each phase without restarts. */
const QUIET_CALLS = 500;

/** How long the check waits for the last holds to expire, in milliseconds. */
const EXPIRY_TIMEOUT_MS = 60_000;

const program = new Command('node --import tsx examples/seats/main.ts')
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
  const say = sayTo(parseArguments(strict(program), process.argv.slice(2)).opts<{ json: boolean }>());
  await using cluster = await Cluster.open();
  await Promise.race([cluster.startAll(), interrupted]);
  const { members } = cluster;
  const clients = await Promise.all(Array.from({ length: BUYERS }, () => connect({ members, state: booking })));
  try {
    return await Promise.race([tell(cluster, clients, say), interrupted]);
  } finally {
    await Promise.all(clients.map((client) => client.close()));
  }
}

async function tell(cluster: Cluster, clients: readonly Client[], say: Say): Promise<number> {
  const buyers = new Buyers(clients.map(({ state }) => state));
  let errors = 0;
  const part = async (name: string, title: string, work: () => Promise<void>): Promise<void> => {
    say({ event: 'begin', part: name }, title);
    await work();
    const tally = buyers.take();
    errors += tally.errors;
    const calls = `${tally.calls} calls, ${tally.errors} errors, longest wait ${tally.longestWaitMs} ms`;
    const seats = `${tally.sold} seats sold, ${tally.tooMany} refused as a third seat`;
    say({ event: 'calls', part: name, ...tally }, `  ${calls}; ${seats}`);
  };
  const roll = async (release: Release): Promise<void> => {
    for await (const step of cluster.roll(release)) say({ event: 'restart', ...step }, `  ${describeStep(step)}`);
  };

  await part('before', `${BUYERS} buyers book seats on release 1.`, () => buyers.makeCalls(QUIET_CALLS));
  await part('release', 'Rolling release:', () => roll(2));
  await part('between', 'Release 2 allows two seats for each user.', () => buyers.makeCalls(QUIET_CALLS));
  await part('rollback', 'Rolling rollback:', () => roll(1));
  await part('after', 'Release 1 again.', () => buyers.makeCalls(QUIET_CALLS).then(() => buyers.stop()));

  // Once the last hold has expired, the data stops changing and members can be compared.
  for await (const taken of clients[0]!.watch('taken', [], { signal: AbortSignal.timeout(EXPIRY_TIMEOUT_MS) })) {
    if (Object.values(taken).every(({ isSold }) => isSold)) break;
  }
  const verdict = judge(buyers.sales, await Promise.all(IDS.map((id) => cluster.ask(id, 'contents'))));
  const owners = `Of ${verdict.sold} acknowledged seats, ${verdict.changed} changed their owner.`;
  say({ event: 'end', errors, ...verdict }, `${owners} The members ${verdict.areEqual ? 'are equal' : 'DIFFER'}.`);
  return errors === 0 && verdict.changed === 0 && verdict.areEqual ? 0 : 1;
}

await runProgram(main);
