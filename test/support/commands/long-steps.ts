import { ENGINES } from '../../stress/soak/workloads.ts';
import { mutantsIn } from '../all-mutants.ts';
import { testFiles } from '../suites.ts';
import { simulations } from './simulations.ts';

/** The package.json scripts that `npm run test:long` runs, in order. */
export const LONG_SCRIPTS = [
  'test:thorough',
  'sim',
  'soak',
  'fuzz',
  'test:compat',
  'test:browser',
  'test:site',
  'test:versions',
  'matrix',
  'mutants',
] as const;

/** One call of `npm run`. An interrupted run resumes at the start of a step. */
export interface LongStep {
  readonly name: string;
  /** The planned duration on two cores. */
  readonly minutes: number;
  /** The folder under `test` that the step belongs to. */
  readonly folder: string;
  readonly script: (typeof LONG_SCRIPTS)[number];
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

/** The planned minutes of each folder's test files. */
const TEST_MINUTES = {
  core: 0.5,
  host: 1.5,
  id: 0.25,
  clock: 0.25,
  hashing: 1,
  quorum: 0.5,
  transport: 1.5,
  detector: 0.5,
  storage: 1,
  raft: 3,
  paxos: 2,
  balancer: 1,
  engines: 0.5,
  traffic: 3.5,
  replication: 4,
  services: 18,
  tools: 9,
  conventions: 2,
  e2e: 12,
  stress: 3,
  compat: 0.5,
  tooling: 3,
};

/** The parts into which the stored mutants are divided. The seed chooses one. */
const MUTANT_SHARDS = 8;

const SOAKS = [
  ...ENGINES.map((engine) => ({
    name: engine,
    folder: 'replication/state',
    args: `state --engine ${engine} --seconds 30`,
  })),
  { name: 'store', folder: 'services/coordination/embedded', args: 'store --seconds 30' },
  { name: 'merge', folder: 'replication/merge', args: 'merge --seconds 30' },
  { name: 'shop', folder: 'services/app', args: 'shop --seconds 30' },
  { name: 'kills', folder: 'services/app', args: 'shop --kills 30' },
];

const isWithin = (folder: string, parent: string | undefined): boolean =>
  parent === undefined || `${folder}/`.startsWith(`${parent}/`);

function step(script: LongStep['script'], minutes: number, folder: string, args?: string): LongStep {
  return { name: script.replace('test:', ''), minutes, folder, script, args: args?.split(' ') ?? [] };
}

function testSteps(seed: number, selected: string | undefined): LongStep[] {
  const env = { TEST_SEED: `${seed}`, TEST_SEED_FACTOR: '5' };
  return Object.entries(TEST_MINUTES).flatMap(([top, minutes]) => {
    const folder = selected ?? top;
    if (!isWithin(folder, top) || testFiles(`test/${folder}`).length === 0) return [];
    return { ...step('test:thorough', minutes, folder, `test/${folder}/`), name: `tests-${top}`, env };
  });
}

/**
 * Lists the steps of `npm run test:long`.
 *
 * @param selected - limits the steps to a folder under `test`, such as `services/jobs`
 */
export function longSteps(seed: number, selected?: string): LongStep[] {
  const steps: LongStep[] = [
    ...testSteps(seed, selected),
    ...Object.entries(simulations).map(([name, { folder }]) => ({
      ...step('sim', 0.5, folder, `${name} --runs 100 --seed ${seed}`),
      name: `sim-${name}`,
    })),
    ...SOAKS.map(({ name, folder, args }) => ({
      ...step('soak', 1, folder, `--workload ${args} --seed ${seed}`),
      name: `soak-${name}`,
    })),
    step('fuzz', 2, 'stress/fuzz', `--inputs 20000 --seed ${seed}`),
    { ...step('test:compat', 15, 'compat'), env: { TEST_BUDGET: 'thorough' } },
    step('test:browser', 1, 'e2e/browser'),
    step('test:site', 5, 'tooling'),
    step('test:versions', 10, 'services/app'),
    step('matrix', 2, 'tooling'),
  ];
  if (selected === undefined)
    steps.push(step('mutants', 4, '', `--shard ${(seed % MUTANT_SHARDS) + 1}/${MUTANT_SHARDS}`));
  else if (Object.keys(mutantsIn(selected)).length > 0)
    steps.push(step('mutants', 4, selected, `--folder ${selected}`));
  return steps.filter(({ folder }) => isWithin(folder, selected));
}

/** Formats a step as a shell command. */
export function commandOf({ script, args, env = {} }: LongStep): string {
  const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
  return [...variables, 'npm run', script, ...(args.length > 0 ? ['--', ...args] : [])].join(' ');
}
