import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { expectOutput, expectedLines } from './example-output.ts';
import { install, packCheckout } from './installed-package.ts';
import { UserProject } from './user-project.ts';

const TUTORIALS = 'docs/guide/tutorials';
let folder: string;
let installed: string;
let project: UserProject;

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'quorate-tutorials-'));
  installed = install(folder, packCheckout(folder));
  project = new UserProject(installed);
}, 600_000);

afterAll(() => {
  project.close();
  rmSync(folder, { recursive: true });
});

describe.each(readdirSync(TUTORIALS))('the tutorial %s, copied from the packed package,', (file) => {
  /** Its TypeScript blocks, in order, are one program. */
  function program(): string {
    const page = readFileSync(join(installed, TUTORIALS, file), 'utf8');
    return Array.from(page.matchAll(/^```ts\n([^]*?)^```$/gm), ([, block]) => block).join('\n');
  }

  it('compiles in a strict project', () => {
    expect(project.diagnose(new Map([['main.ts', program()]]))).toEqual([]);
  });

  it('prints what its comments say', async () => {
    expect(expectedLines(program())).not.toEqual([]);
    await expectOutput(project, program());
  });
});
