import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { Command, InvalidArgumentError, Option } from 'commander';
import { AttackedCluster } from '../../stress/attacks/attacked-cluster.ts';
import { TRANSPORTS, type TransportName } from '../../stress/attacks/attacked-transport.ts';
import { sleep } from '../../stress/attacks/attacker.ts';
import { attacksOn } from '../../stress/attacks/attacks.ts';
import { AttackCertificates } from '../../stress/attacks/certificates.ts';
import type { ServerSample } from './attack-server.ts';
import type { AttackSetup } from './attack-worker.ts';
import { bundledWorker } from './bundled-worker.ts';

interface Flags {
  readonly transport: TransportName;
  readonly seconds: number;
  readonly json: boolean;
}

/** One second of the run. */
interface Sample extends ServerSample {
  readonly puts: number;
}

const MIB = 1 << 20;
/** Lower than the number of connections that the attacks try to open. */
const MAX_CONNECTIONS = 128;
/** The fraction of the run that is ignored while buffers fill up to their limits. */
const WARM_UP = 0.25;
/** The allowed memory growth between the first and last quarter after warm-up, in MiB. */
const MAX_GROWTH_MIB = 32;

const SERVER = fileURLToPath(new URL('./attack-server.ts', import.meta.url));
const ATTACKERS = fileURLToPath(new URL('./attack-worker.ts', import.meta.url));

function parse(): Flags {
  const program = new Command('npm run attack --')
    .description('All attacks at once on one of three live servers, while honest clients put; watches its memory.')
    .addOption(
      new Option('--transport <name>', 'what the servers talk over; tls is TCP with mutual TLS')
        .choices(TRANSPORTS)
        .default('tcp'),
    )
    .option('--seconds <count>', 'how long', seconds, 60)
    .option('--json', 'print one JSON object', false)
    .exitOverride((error) => process.exit(error.exitCode === 0 ? 0 : 2));
  return program.parse().opts<Flags & Record<string, unknown>>();
}

function seconds(text: string): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= 8 && value <= 86_400) return value;
  throw new InvalidArgumentError('It must be a whole number from 8 to 86400.');
}

/** Samples the server once per second. */
async function watch(cluster: AttackedCluster, count: number): Promise<Sample[]> {
  const samples: Sample[] = [];
  const start = performance.now();
  let before = cluster.acknowledged;
  for (let second = 1; second <= count; second++) {
    await sleep(Math.max(0, start + second * 1000 - performance.now()));
    const sample = { ...(await cluster.sample()), puts: cluster.acknowledged - before };
    before = cluster.acknowledged;
    samples.push(sample);
    const { residentBytes, usedBytes, peers, puts, role, term } = sample;
    const memory = `${mib(residentBytes)} MiB resident, ${mib(usedBytes)} used`;
    process.stderr.write(`${second} s: ${memory}, ${peers} peers, ${role} of term ${term}, ${puts} puts\n`);
  }
  return samples;
}

async function countsOf(attackers: ChildProcess): Promise<Record<string, number>> {
  attackers.send('how many?');
  const [counts] = (await once(attackers, 'message')) as [Record<string, number>];
  return counts;
}

function mib(bytes: number): number {
  return Math.round(bytes / MIB);
}

function median(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[values.length >> 1]!;
}

/** How much the median of the last quarter is above that of the first one, in MiB. */
function growth(samples: readonly Sample[], of: (sample: Sample) => number): number {
  const quarter = Math.max(1, samples.length >> 2);
  return mib(median(samples.slice(-quarter).map(of)) - median(samples.slice(0, quarter).map(of)));
}

function summary(
  samples: readonly Sample[],
  quiet: readonly Sample[],
  attacks: Record<string, number>,
): Record<string, unknown> {
  const settled = samples.slice(Math.ceil(samples.length * WARM_UP));
  const puts = samples.map((sample) => sample.puts);
  const last = samples.at(-1)!;
  return {
    transport,
    seconds: samples.length,
    residentMiB: {
      quiet: mib(quiet.at(-1)!.residentBytes),
      median: mib(median(settled.map((one) => one.residentBytes))),
      max: mib(Math.max(...samples.map((one) => one.residentBytes))),
    },
    usedMiB: {
      quiet: mib(quiet.at(-1)!.usedBytes),
      median: mib(median(settled.map((one) => one.usedBytes))),
      max: mib(Math.max(...samples.map((one) => one.usedBytes))),
    },
    grewMiB: {
      resident: growth(settled, (one) => one.residentBytes),
      used: growth(settled, (one) => one.usedBytes),
      allowed: MAX_GROWTH_MIB,
    },
    putsPerSecond: { quiet: median(quiet.map((one) => one.puts)), median: median(puts), min: Math.min(...puts) },
    peers: last.peers,
    term: last.term,
    refused: last.refused,
    malformed: last.malformed,
    attacks,
  };
}

/** Lists the failed checks. */
function problems({ grewMiB, putsPerSecond }: Record<string, unknown>): string[] {
  const { resident, used } = grewMiB as { readonly resident: number; readonly used: number };
  const { median: puts } = putsPerSecond as { readonly median: number };
  return [
    ...(resident > MAX_GROWTH_MIB
      ? [`resident memory grew by ${resident} MiB, and ${MAX_GROWTH_MIB} are allowed`]
      : []),
    ...(used > MAX_GROWTH_MIB ? [`used memory grew by ${used} MiB, and ${MAX_GROWTH_MIB} are allowed`] : []),
    ...(puts === 0 ? ['honest clients were not served'] : []),
  ];
}

const flags = parse();
const [server, attacker] = [await bundledWorker(SERVER), await bundledWorker(ATTACKERS)];
const { transport } = flags;
const certificates = transport === 'tls' ? await AttackCertificates.create() : null;
const cluster = await AttackedCluster.start(server, MAX_CONNECTIONS, async (id) =>
  certificates === null ? { transport } : { transport, tls: await certificates.of(id) },
);
try {
  const quiet = await watch(cluster, 3);
  const attackers = fork(attacker, { execArgv: [], stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
  try {
    const credentials = (await certificates?.ofAttackers(Object.keys(attacksOn(transport)))) ?? { certified: {} };
    attackers.send({ address: cluster.address, transport, ...credentials } satisfies AttackSetup);
    const samples = await watch(cluster, flags.seconds);
    const result = summary(samples, quiet, await countsOf(attackers));
    console.log(flags.json ? JSON.stringify(result) : JSON.stringify(result, null, 2));
    for (const problem of problems(result)) {
      process.stderr.write(`${problem}\n`);
      process.exitCode = 1;
    }
  } finally {
    attackers.kill('SIGKILL');
  }
} finally {
  await cluster.stop();
}
