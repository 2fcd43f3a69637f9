/**
 * A small driver that stands in for Maelstrom. It starts the nodes of one workload, sends them requests while it cuts
 * off one node after another, and checks the replies.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Argument, Command } from 'commander';
import { seededRandom } from 'quorate/core';
import { parseArguments, strict, wholeNumber } from '../helpers/command-line.ts';
import { ExampleError } from '../helpers/errors.ts';
import { interrupted, runProgram } from '../helpers/program.ts';
import { Network, type NetworkOptions } from './network.ts';
import { MaelstromError } from './protocol.ts';
import { WORKLOADS, type Workload } from './workloads.ts';

const CLIENTS_PER_NODE = 2;
const CLIENT_PAUSE_MS = 20;
/** Long enough for the other nodes to replace a leader. */
const PARTITION_MS = 1500;
const SUCCESSES_PER_PHASE = 30;
/** How long the nodes may take to make progress, or to converge. */
const PATIENCE_MS = 30_000;

interface Options extends NetworkOptions {
  readonly seed: number;
  readonly json: boolean;
}

/** The number of requests with each result. */
interface Counts {
  ok: number;
  definite: number;
  indefinite: number;
}

function describe(): Command {
  return strict(
    new Command('node examples/maelstrom/main.ts')
      .description("Runs a Maelstrom workload on a faulty network, and checks the nodes' replies.")
      .addArgument(new Argument('<workload>').choices(Object.keys(WORKLOADS)))
      .option('--nodes <n>', 'the number of nodes, 3 to 9', wholeNumber(3, 9), 3)
      .option('--latency-ms <n>', 'the mean delay of a message, 0 to 50', wholeNumber(0, 50), 5)
      .option('--loss <n>', 'the percentage of lost messages between nodes, 0 to 30', wholeNumber(0, 30), 5)
      .option('--seed <n>', 'chooses requests and faults, but not their timing', wholeNumber(0, 2 ** 31 - 1), 1)
      .option('--json', 'print the result as one JSON object', false)
      .addHelpText('after', '\nExit codes: 0 the check passed, 1 it failed, 2 wrong arguments.'),
  );
}

async function main(): Promise<number> {
  const command = parseArguments(describe(), process.argv.slice(2));
  const [name, options] = [command.args[0]!, command.opts<Options>()];
  const random = seededRandom(options.seed);
  const pick = (count: number): number => Math.floor(random() * count);
  const type = WORKLOADS[name]!;

  await using network = new Network(type.program, options, seededRandom(pick(2 ** 31)));
  const work = run(network, type.create(network, pick), pick(options.nodes));
  work.catch(() => {}); // it may still fail after the race is decided
  const { counts, violation } = await Promise.race([work, network.failure, interrupted]);

  const { dropped } = network;
  if (options.json) console.log(JSON.stringify({ workload: name, ...counts, dropped, violation }));
  else {
    console.log(`${counts.ok} requests succeeded; ${counts.definite} definite errors, ${counts.indefinite} indefinite`);
    console.log(`${dropped} messages between nodes were dropped`);
    console.log(violation === null ? `${name}: valid` : `${name}: INVALID, ${violation}`);
  }
  return violation === null ? 0 : 1;
}

async function run(
  network: Network,
  workload: Workload,
  firstIsolated: number,
): Promise<{ counts: Counts; violation: string | null }> {
  await network.init();
  await workload.prepare?.();
  const counts = { ok: 0, definite: 0, indefinite: 0 };
  let isRunning = true;

  async function runClient(node: string): Promise<void> {
    while (isRunning) {
      try {
        await workload.step(node);
        counts.ok++;
      } catch (error) {
        if (!(error instanceof MaelstromError)) throw error;
        counts[error.isDefinite ? 'definite' : 'indefinite']++;
      }
      await sleep(CLIENT_PAUSE_MS);
    }
  }

  const clients = network.ids.flatMap((node) => Array.from({ length: CLIENTS_PER_NODE }, () => runClient(node)));
  const faults = isolateEachNode(network, counts, firstIsolated).finally(() => (isRunning = false));
  await Promise.all([faults, ...clients]);
  return { counts, violation: await findViolation(workload) };
}

/** Cuts off each node in turn, so also a leader. Requests must succeed during each partition, and after it. */
async function isolateEachNode(network: Network, counts: Counts, first: number): Promise<void> {
  async function awaitProgress(): Promise<void> {
    const wanted = counts.ok + SUCCESSES_PER_PHASE;
    const deadline = performance.now() + PATIENCE_MS;
    while (counts.ok < wanted) {
      if (performance.now() > deadline) throw new ExampleError(`too few requests succeeded in ${PATIENCE_MS} ms`);
      await sleep(CLIENT_PAUSE_MS);
    }
  }

  await awaitProgress();
  for (const node of [...network.ids.slice(first), ...network.ids.slice(0, first)]) {
    network.isolated = node;
    await Promise.all([sleep(PARTITION_MS), awaitProgress()]);
    network.isolated = null;
    await awaitProgress();
  }
}

async function findViolation(workload: Workload): Promise<string | null> {
  const deadline = performance.now() + (workload.isEventual ? PATIENCE_MS : 0);
  for (;;) {
    let violation: string | null;
    try {
      violation = await workload.check();
    } catch (error) {
      if (!(error instanceof MaelstromError)) throw error;
      violation = `the final read failed: ${error.message}`;
    }
    if (violation === null || performance.now() >= deadline) return violation;
    await sleep(200);
  }
}

await runProgram(main);
