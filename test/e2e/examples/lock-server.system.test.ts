import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { bundle } from '../process/bundle.ts';

const program = readFileSync(resolve('examples/lock-server/main.ts'), 'utf8');
const guide = readFileSync(resolve('docs/guide/testing.md'), 'utf8');

/** The guide's replacement for the program's last line. */
const EXPLORE =
  'for (const { action } of exploreMachines({ ...model, maxCommands: 4 }).violation!.path!) console.log(action);\n';

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'quorate-lock-server-'));
});

afterEach(() => {
  rmSync(folder, { recursive: true, force: true });
});

async function run(source: string): Promise<{ status: number | null; stdout: string; stderr: string }> {
  writeFileSync(join(folder, 'main.ts'), source);
  await bundle(folder, [join(folder, 'main.ts')]);
  return spawnSync(process.execPath, [join(folder, 'main.mjs')], { encoding: 'utf8', timeout: 60_000 });
}

describe('the buggy lock server from the testing guide', () => {
  it("has at most 25 lines and matches the guide's listing", () => {
    expect(program.split('\n').filter((line) => line.trim() !== '').length).toBeLessThanOrEqual(25);
    expect(guide).toContain(`\`\`\`ts\n${program}\`\`\`\n`);
  });

  it('fails in simulation with the error shown in the guide', async () => {
    const { status, stderr } = await run(program);
    const [, first, last] = /^(SimulationError: .*)\n[^]*?\n( {2}769.*)\n/m.exec(stderr) ?? [];
    expect(status).toBe(1);
    expect(guide).toContain(`${first}\n`);
    expect(guide).toContain(`${last}\n`);
  });

  it('fails under `exploreMachines` with the steps shown in the guide', async () => {
    const { stdout } = await run(
      program.replace('simulate }', 'exploreMachines }').replace('simulate(model);\n', EXPLORE),
    );
    expect(guide).toContain(`\`\`\`ts\n${EXPLORE}\`\`\`\n`);
    expect(guide).toContain(`\`\`\`text\n${stdout}\`\`\`\n`);
  });
});
