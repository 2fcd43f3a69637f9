import { mutantsIn } from '../all-mutants.js';
import { ENGINES } from '../../stress/soak/workloads.js';
import { testFiles } from '../suites.js';
import { simulations } from './simulations.js';

/** The package.json scripts that `npm run test:long` runs, in order. */
export const LONG_SCRIPTS = [
  'test:thorough',
  'sim',
  'soak',
  'fuzz',
  'test:previous',
  'test:released',
  'test:browser',
  'test:site',
  'test:versions',
  'matrix',
  'mutants',
] as const;

/** One call of `npm run`. */
export interface LongStep {
  readonly script: (typeof LONG_SCRIPTS)[number];
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

const SOAKS = [
  ...ENGINES.map((engine) => ({ folder: 'replication/state', args: ['--workload', 'state', '--engine', engine] })),
  { folder: 'services/coordination/embedded', args: ['--workload', 'store'] },
  { folder: 'replication/merge', args: ['--workload', 'merge'] },
  { folder: 'services/app', args: ['--workload', 'shop'] },
  { folder: 'services/app', args: ['--workload', 'shop', '--kills', '1000'] },
];

/**
 * Lists the steps of `npm run test:long`.
 *
 * @param folder - limits the steps to a folder under `test`, such as `services/jobs`
 */
export function longSteps(seed: number, folder?: string): LongStep[] {
  const path = folder === undefined ? '' : `${folder}/`;
  const seeded = ['--seed', `${seed}`];
  const ifSelected = (stepFolder: string, step: LongStep): LongStep[] =>
    `${stepFolder}/`.startsWith(path) ? [step] : [];
  const steps: LongStep[] = [
    { script: 'test:thorough', args: [`test/${path}`], env: { TEST_SEED: `${seed}` } },
    ...Object.entries(simulations).flatMap(([name, protocol]) =>
      ifSelected(protocol.folder, { script: 'sim', args: [name, ...seeded] }),
    ),
    ...SOAKS.flatMap((soak) => ifSelected(soak.folder, { script: 'soak', args: [...soak.args, ...seeded] })),
    ...ifSelected('stress/fuzz', { script: 'fuzz', args: seeded }),
    ...ifSelected('compat/previous', { script: 'test:previous', args: ['--all'] }),
    ...ifSelected('compat/released', { script: 'test:released', args: [], env: { TEST_BUDGET: 'thorough' } }),
    ...ifSelected('e2e/browser', { script: 'test:browser', args: [] }),
    ...ifSelected('tooling', { script: 'test:site', args: [] }),
    ...ifSelected('services/app', { script: 'test:versions', args: [] }),
    ...ifSelected('tooling', { script: 'matrix', args: [] }),
    { script: 'mutants', args: folder === undefined ? [] : ['--folder', folder] },
  ];
  return steps.filter(({ script }) => hasWork(script, folder));
}

function hasWork(script: LongStep['script'], folder: string | undefined): boolean {
  if (folder === undefined) return true;
  if (script === 'test:thorough') return testFiles(`test/${folder}`).length > 0;
  return script !== 'mutants' || Object.keys(mutantsIn(folder)).length > 0;
}

/** Formats a step as a shell command. */
export function commandOf({ script, args, env = {} }: LongStep): string {
  const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
  return [...variables, 'npm run', script, ...(args.length > 0 ? ['--', ...args] : [])].join(' ');
}
