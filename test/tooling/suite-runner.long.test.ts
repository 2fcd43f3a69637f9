import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { SuiteRunner } from '../support/commands/suite-runner.ts';
import { copyProject, plantIn } from '../support/mutants.ts';

const suite = 'test/sum.test.ts';
let folder: string;
let runner: SuiteRunner;

beforeAll(() => {
  folder = copyProject('suite-runner');
  runner = new SuiteRunner(folder, 'quick');
  writeFileSync(join(folder, 'src/sum.ts'), 'export function sum() { return 1 + 2; }');
  writeFileSync(
    join(folder, suite),
    `import { expect, it } from 'vitest';
     import { sum } from '../src/sum.ts';
     it('adds', () => expect(sum()).toBe(3));`,
  );
});

afterAll(() => {
  runner.stop();
  rmSync(folder, { recursive: true, force: true });
});

it.each([
  ['fails', 'return 1 - 2;', 120_000],
  ['passes', 'return 2 + 1;', 120_000],
  ['hangs', 'for (;;);', 1000],
])(
  'the runner reports "%s" for the mutation "%s", and "passes" once the mutation is reverted',
  async (outcome, replace, timeoutMs) => {
    const uproot = plantIn(folder, { name: outcome, suite, file: 'sum.ts', find: 'return 1 + 2;', replace });
    expect(await runner.run(suite, timeoutMs)).toBe(outcome);
    uproot();
    expect(await runner.run(suite, 120_000)).toBe('passes');
  },
);
