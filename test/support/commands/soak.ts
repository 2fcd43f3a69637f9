import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { Command, InvalidArgumentError, Option } from 'commander';
import { anomaliesOf } from '../../stress/soak/check.ts';
import type { SoakHistory } from '../../stress/soak/history.ts';
import { Processes, type Subject } from '../../stress/soak/processes.ts';
import { soak, type Plan, type SoakResult } from '../../stress/soak/run.ts';
import { ENGINES, WORKLOADS } from '../../stress/soak/workloads.ts';
import { bundledWorker } from './bundled-worker.ts';

interface Flags extends Subject, Plan {
  readonly members: number;
  readonly save?: string;
  readonly check?: string;
  readonly json: boolean;
}

const PROGRAM = fileURLToPath(new URL('./soak-process.ts', import.meta.url));
const CLIENTS = 2;
/** How many anomalies are printed. */
const MAX_SHOWN = 20;

function number(min: number, max: number): (text: string) => number {
  return (text) => {
    if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
    throw new InvalidArgumentError(`It must be a whole number from ${min} to ${max}.`);
  };
}

const command = new Command('npm run soak --')
  .description('Kills, pauses and cuts off real members and clients while they work, and checks their history.')
  .addOption(new Option('--workload <name>', 'what they do').choices(Object.keys(WORKLOADS)).default('state'))
  .addOption(new Option('--engine <name>', 'the log of state and store').choices(ENGINES).default('raft'))
  .option('--seconds <count>', 'how long faults are made', number(1, 3600), 60)
  .addOption(
    new Option('--kills <count>', 'make no other faults, and end when so many processes were killed')
      .argParser(number(1, 10_000))
      .conflicts('seconds'),
  )
  .option('--outage <seconds>', 'halfway through, kill all processes for so long', number(1, 3600))
  .option(
    '--seed <number>',
    'chooses faults and calls; their timing differs from run to run',
    number(0, 2 ** 32 - 1),
    1,
  )
  .option('--members <count>', 'how many members', number(3, 7), 3)
  .option('--save <file>', 'write the history to a file')
  .option('--check <file>', 'only check a history that was saved')
  .option('--json', 'print one JSON object', false)
  .exitOverride((error) => process.exit(error.exitCode === 0 ? 0 : 2));

/** Reports a file error as a usage error. */
function withFile<Result>(path: string, use: (path: string) => Result): Result {
  try {
    return use(path);
  } catch (error) {
    return command.error(`error: cannot use ${path}: ${(error as Error).message}`);
  }
}

function load(path: string): SoakResult {
  const { operations, holds, ends } = JSON.parse(readFileSync(path, 'utf8')) as Partial<SoakHistory>;
  if (!operations || !holds || !ends) throw new Error('it is not a history; make one with --save');
  return { history: { operations, holds, ends }, faults: 0, anomalies: [] };
}

async function run(flags: Flags): Promise<SoakResult> {
  const { workload, engine, seed, members, save } = flags;
  if (save !== undefined) withFile(save, (path) => writeFileSync(path, '')); // fail early if the file is not writable
  const clients = workload === 'merge' ? 0 : CLIENTS;
  const processes = new Processes(await bundledWorker(PROGRAM), { workload, engine, seed }, members, clients);
  try {
    await processes.open();
    const soaked = await soak(processes, flags, (line) => process.stderr.write(`${line}\n`));
    if (save !== undefined) writeFileSync(save, JSON.stringify(soaked.history));
    return soaked;
  } finally {
    await processes.close();
  }
}

// As for SIGINT, exit normally so that the exit handler removes the processes and their files.
process.once('SIGHUP', () => process.exit(129));
const flags = command.parse().opts<Flags & Record<string, unknown>>();
const { history, faults, ...soaked } = flags.check === undefined ? await run(flags) : withFile(flags.check, load);
const anomalies = [...soaked.anomalies, ...anomaliesOf(history)];
const count = (outcome: string): number => history.operations.filter((one) => one.outcome === outcome).length;
const counts = {
  faults,
  answered: count('ok'),
  failed: count('failed'),
  unknown: count('unknown'),
  locks: history.holds.length,
};
if (flags.json) console.log(JSON.stringify({ ...counts, anomalies }));
else {
  for (const anomaly of anomalies.slice(0, MAX_SHOWN)) console.log(anomaly);
  const figures = Object.entries({ ...counts, anomalies: anomalies.length });
  console.log(figures.map(([name, value]) => `${name}: ${value}`).join(', '));
}
process.exitCode = anomalies.length === 0 ? 0 : 1;
