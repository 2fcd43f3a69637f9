import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { expectOutput } from './example-output.ts';
import { UserProject } from './user-project.ts';

const guides = 'docs/guide';
let project: UserProject;

beforeAll(() => {
  execFileSync(process.execPath, ['scripts/build/when-needed.js'], { stdio: 'pipe' });
  project = new UserProject();
  project.importable = modules();
}, 600_000);

afterAll(() => project.close());

const withoutProgram = [
  'choosing.md',
  'glossary.md',
  'outgrowing.md',
  'guarantees.md',
  'how-it-is-tested.md',
  'production.md',
  'requirements.md',
  'stability.md',
  'upgrading.md',
  'upgrading-older.md',
];
const files = [...readdirSync(guides), '../../README.md'].filter(
  (file) => file.endsWith('.md') && !withoutProgram.includes(file),
);

/** The TypeScript blocks of a guide. */
function blocks(file: string): readonly string[] {
  const found = readFileSync(join(guides, file), 'utf8').matchAll(/^```ts\n([^]*?)^```$/gm);
  return Array.from(found, ([, block]) => block!);
}

/** A guide's first TypeScript block: the shortest useful program. */
function program(file: string): string {
  return blocks(file)[0] ?? '';
}

/**
 * Maps file names to the code blocks of all guides. A block that exports a class or a state is named after it, so that
 * other blocks can import it. A block without imports is a fragment, and is skipped.
 */
function modules(): Map<string, string> {
  const named = files.flatMap((file) =>
    blocks(file).map((block, i) => {
      const [, name] = /^export (?:(?:abstract )?class|const(?= \w+ = defineState)) (\w+)/m.exec(block) ?? [];
      return [`${name?.replace(/\B[A-Z]/g, '-$&').toLowerCase() ?? `${basename(file)}-${i + 1}`}.ts`, block] as const;
    }),
  );
  return new Map(named.filter(([, block]) => block.startsWith('import ')));
}

describe('the programs and modules of all guides', () => {
  it('all code blocks with imports pass the type check', { timeout: 300_000 }, () => {
    expect(modules().size).toBeGreaterThan(files.length);
    expect(project.diagnose(modules())).toEqual([]);
  });
});

describe.each(files)('the guide %s', (file) => {
  it('the first example runs and exits', async () => {
    expect(program(file)).not.toBe('');
    await expectOutput(project, program(file));
  });

  const printing = blocks(file)
    .slice(1)
    .filter((block) => block.startsWith('import ') && block.includes('// => '));
  for (const [at, block] of printing.entries())
    it(`additional example ${at + 1} prints the output shown in its comments`, () => expectOutput(project, block));
});
