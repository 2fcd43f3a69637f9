import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { isThorough } from '../../support/budget.ts';
import { bundle } from '../process/bundle.ts';

const read = (path: string): string => readFileSync(resolve(path), 'utf8');
const machine = read('examples/own-protocol/highest.ts');
const program = read('examples/own-protocol/main.ts');

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'quorate-own-protocol-'));
});

afterEach(() => {
  rmSync(folder, { recursive: true, force: true });
});

/** Runs the example with the given source code for the machine. */
async function runExample(machineSource: string): Promise<{ status: number | null; stdout: string; stderr: string }> {
  writeFileSync(join(folder, 'highest.ts'), machineSource);
  writeFileSync(join(folder, 'main.ts'), program);
  await bundle(folder, [join(folder, 'main.ts')]);
  return spawnSync(process.execPath, [join(folder, 'main.mjs')], { encoding: 'utf8', timeout: 60_000 });
}

describe('the own-protocol example', () => {
  it('has at most 30 lines', () => {
    expect(program.split('\n').filter((line) => line.trim() !== '').length).toBeLessThanOrEqual(30);
  });

  it('matches the listing in the testing guide', () => {
    expect(read('docs/guide/testing.md')).toContain(`\`\`\`ts\n${program}\`\`\`\n`);
  });

  it('tests the machine that the core guide shows', () => {
    expect(read('docs/guide/core.md')).toContain(`\`\`\`ts\n${machine}\`\`\`\n`);
  });

  it('finds no violation in 100 runs with thousands of commands', async () => {
    const { status, stdout } = await runExample(machine);
    expect(status).toBe(0);
    const [, commands, steps] = /^100 runs, (\d+) commands, (\d+) steps: nothing was violated\n$/.exec(stdout) ?? [];
    expect(Number(commands)).toBeGreaterThan(5000);
    expect(Number(steps)).toBeGreaterThan(50_000);
  });

  it.runIf(isThorough)(
    "finds the guide's deliberate bug, and prints the faults and events that led to the failure",
    async () => {
      const forgetful = machine.replace('this.write(value);', '');
      expect(forgetful).not.toBe(machine);
      const { status, stderr } = await runExample(forgetful);
      expect(status).toBe(1);
      expect(stderr).toMatch(/SimulationError: seed \d+: n\d forgot \d+, after step \d+, at [\d.]+ ms\n/);
      expect(stderr).toMatch(/needs [1-4] of the \d+ faults:\n {2}\{.*type: "(crash|diskFailure)"/);
      expect(stderr).toMatch(/last events:\n( {2}.*\n)* {2}[\d.]+ n\d \{"type":"start"\}\n/);
    },
  );
});
