import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { bundle } from '../../../e2e/process/bundle.ts';

let folder: string;

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'quorate-explorer-'));
});

afterAll(() => {
  rmSync(folder, { recursive: true, force: true });
});

/** Returns the guide's TypeScript code block that contains `text`. */
function block(guide: string, text: string): string {
  const blocks = readFileSync(resolve('docs/guide', guide), 'utf8').matchAll(/^```ts\n([^]*?)^```$/gm);
  return [...blocks].map(([, code]) => code!).find((code) => code.includes(text))!;
}

/** Runs the explorer guide's program on the given machine source, and returns its output. */
async function print(machine: string): Promise<string> {
  writeFileSync(join(folder, 'highest.ts'), machine);
  const program = join(folder, 'program.ts');
  writeFileSync(program, block('explorer.md', './highest.ts'));
  await bundle(folder, [program]);
  return execFileSync(process.execPath, [join(folder, 'program.mjs')], { encoding: 'utf8', timeout: 60_000 }).trim();
}

describe('the machine of the core guide, explored as the guide says', () => {
  it('has the documented number of states and no violation', async () => {
    expect(await print(block('core.md', 'class Highest'))).toBe('94 true undefined');
  });

  it('violates a property when its write is removed', async () => {
    const forgetful = block('core.md', 'class Highest').replace('this.write(value);', '');
    expect(await print(forgetful)).toMatch(/false what was told is not forgotten$/);
  });
});
