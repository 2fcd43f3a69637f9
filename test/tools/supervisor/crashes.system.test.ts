import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { budget } from '../../support/budget.ts';
import { bundledForTests } from '../../e2e/process/bundle.ts';
import { Agents } from './agents.ts';

const agents = new Agents();
const program = bundledForTests(['test/tools/supervisor/upgrading-agent.ts']);

/** Runs the agent until it exits or kills itself. Returns the number of crash points passed, or the signal. */
async function run(folder: string, crashAt = Infinity): Promise<number | NodeJS.Signals> {
  const child = spawn(
    process.execPath,
    ['--import', resolve('test/tools/supervisor/crash-at.mjs'), program('upgrading-agent'), folder],
    { env: { ...process.env, CRASH_AT: String(crashAt) }, stdio: ['ignore', 'pipe', 'inherit'] },
  );
  let output = '';
  child.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
  const [code, signal] = (await once(child, 'close')) as [number | null, NodeJS.Signals | null];
  expect(code ?? 0).toBe(0);
  return signal ?? Number(/moments (\d+)/.exec(output)?.[1]);
}

function createAgentFolder(): string {
  const folder = agents.folder();
  for (const version of ['1', '2']) mkdirSync(join(folder, 'versions', version), { recursive: true });
  return folder;
}

/** Processes that were started for programs in this folder. */
function processesIn(folder: string): string[] {
  return readdirSync('/proc').filter((pid) => {
    try {
      return /^\d+$/.test(pid) && readFileSync(`/proc/${pid}/environ`, 'utf8').includes(`QUORATE_RUN=${folder}`);
    } catch {
      return false;
    }
  });
}

describe('an agent that is killed', () => {
  it(
    'resumes its upgrade after a crash at any write, with no orphaned or duplicate programs',
    { timeout: 1_800_000 },
    async () => {
      const crashPoints = (await run(createAgentFolder())) as number;
      expect(crashPoints).toBeGreaterThan(100);
      const step = budget(61, 3);
      const crashes = Array.from({ length: Math.floor(crashPoints / step) }, (_, i) => 1 + i * step);
      const check = async (): Promise<void> => {
        for (let at = crashes.shift(); at !== undefined; at = crashes.shift()) {
          const folder = createAgentFolder();
          // The second crash happens during recovery from the first.
          const ends = [await run(folder, at), await run(folder, 1 + (at % 40)), await run(folder)];
          const found = {
            at,
            twice: existsSync(join(folder, 'twice')),
            left: processesIn(folder).length,
            versions: ['a', 'b'].map((name) => readFileSync(join(folder, `${name}.version`), 'utf8').trim()),
          };
          expect(found).toEqual({ at, twice: false, left: 0, versions: ['2', '2'] });
          expect(ends[0]).toBe('SIGKILL');
        }
      };
      await Promise.all([check(), check(), check()]);
    },
  );
});
