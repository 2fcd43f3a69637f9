import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { SoakHistory } from './history.ts';

/** Runs the command, with a folder for its temporary files. */
function soak(folder: string, ...args: string[]): Promise<{ readonly code: number | null; readonly output: string }> {
  const env = { ...process.env, TMPDIR: folder };
  return new Promise((resolve) => {
    const child = execFile(
      process.execPath,
      ['--conditions=quorate-source', 'test/support/commands/soak.ts', ...args],
      { env },
      (_, out, error) => resolve({ code: child.exitCode, output: error + out }),
    );
  });
}

it.each([
  ['state', 'raft'],
  ['store', 'paxos'],
  ['state', 'zab'],
  ['merge', 'raft'],
  ['shop', 'raft'],
])(
  'a short %s soak passes and leaves no files, and `--check` detects deleted data',
  async (workload, engine) => {
    const folder = mkdtempSync(join(tmpdir(), 'quorate-soak-test-'));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    const file = join(folder, 'history.json');
    const { code, output } = await soak(
      folder,
      '--workload',
      workload,
      '--engine',
      engine,
      '--seconds',
      '2',
      '--save',
      file,
    );
    expect(code, output).toBe(0);
    expect(output).toMatch(/faults: [1-9]\d*, answered: [1-9]/);
    expect(readdirSync(folder).filter((name) => name.startsWith('quorate-'))).toEqual([]);

    const history = JSON.parse(readFileSync(file, 'utf8')) as SoakHistory;
    writeFileSync(file, JSON.stringify({ ...history, ends: { m1: {} } }));
    expect(await soak(folder, '--check', file)).toEqual({
      code: 1,
      output: expect.stringContaining('lost: ') as string,
    });
  },
  180_000,
);
