import { readdirSync } from 'node:fs';

const SUITES = ['quick', 'system', 'long'] as const;

/** `quick` is `npm test`. The gate adds `system`, and `npm run test:long` has all three. */
export type Suite = (typeof SUITES)[number];

const root = new URL('../', import.meta.url);

/** The suites that `TEST_SUITE` names. */
export function suitesOf(name = 'quick'): Suite[] {
  if (name === 'gate') return ['quick', 'system'];
  const suites = SUITES.filter((suite) => name === suite || name === 'all');
  if (suites.length === 0) throw new Error(`TEST_SUITE is "${name}"; choose one of: ${SUITES.join(', ')}, all, gate`);
  return suites;
}

/** The suite of a test file, which its name alone decides. */
export function suiteOfFile(file: string): Suite {
  return SUITES.find((suite) => file.endsWith(`.${suite}.test.ts`)) ?? 'quick';
}

/** All test files in a folder of the project. */
export function testFiles(folder = 'test'): string[] {
  return readdirSync(new URL(folder, root), { withFileTypes: true })
    .filter(({ name }) => name !== 'node_modules')
    .flatMap((entry) => (entry.isDirectory() ? testFiles(`${folder}/${entry.name}`) : [`${folder}/${entry.name}`]))
    .filter((file) => file.endsWith('.test.ts'));
}

/** Guides and examples are correct programs, so neither their tests nor the processes that those start may get a warning. */
export function isOfGuide(file: string): boolean {
  return /^test\/examples\/|guide|getting-started|tutorial|-recipe|carriers\/recipes/.test(file);
}
