import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ProcessRunner } from '../../scripts/matrix/children.ts';
import { runEntry, type Outcome } from '../../scripts/matrix/entry.ts';
import { formatProblems, hasPassed, table } from '../../scripts/matrix/report.ts';
import { runtimes } from '../../scripts/matrix/runtimes.ts';
import { isThorough } from '../support/budget.ts';

const TIMEOUT_MS = 180_000;

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'quorate-matrix-test-'));
});

afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true, force: true });
});

/** The fake runtime's output for each script that it is asked to run. */
interface RuntimeOutputs {
  readonly version?: string;
  readonly loads?: Readonly<Record<string, unknown>>;
  readonly smoke?: Readonly<Record<string, string | null>>;
  readonly report?: object | null;
}

/** Writes a shell script that acts as a JavaScript runtime with the given outputs, and returns its path. */
function fakeRuntime({
  version = 'v22.1.2',
  loads = { quorate: 9 },
  smoke = { hash: null },
  report,
}: RuntimeOutputs): string {
  const path = join(folder, 'runtime');
  const lines = [
    '#!/bin/sh',
    'case "$*" in',
    `*--version) echo '${version}' ;;`,
    `*import.mjs*|*require.cjs*) printf '%s\\n' '${JSON.stringify(loads)}' ;;`,
    `*smoke.mjs*) printf '%s\\n' '${JSON.stringify(smoke)}' ;;`,
    `*vitest*) for last; do :; done; ${report === null ? 'exit 1' : `printf '%s\\n' '${JSON.stringify(report)}' > "\${last#*=}"`} ;;`,
    'esac',
  ];
  writeFileSync(path, lines.join('\n'));
  chmodSync(path, 0o755);
  return path;
}

async function outcomeOf(name: string, path: string, quick = false): Promise<Outcome> {
  const runtime = runtimes.find((candidate) => candidate.name === name)!;
  vi.stubEnv(runtime.variable, path);
  const [checkout, project, temporary] = ['c', 'p', 't'].map((each) => join(folder, each)) as [string, string, string];
  for (const each of [checkout, project, temporary]) mkdirSync(each);
  const children = new ProcessRunner(new AbortController().signal, folder);
  return runEntry(runtime, { checkout, project, temporary, children, quick, say: () => {}, tested: () => {} });
}

const passed = { numPassedTests: 7, numFailedTests: 0, testResults: [] };
const all = { import: true, require: true, smoke: true };

describe('runEntry', () => {
  it('reports the version, the test counts and no problems for a passing runtime', async () => {
    const outcome = await outcomeOf('node22', fakeRuntime({ report: passed }));
    const row = { runtime: 'node22', version: '22.1.2', tests: { passed: 7, failed: 0 }, ...all };
    expect(outcome).toEqual({ row, problems: [], missing: null });
    expect(hasPassed([outcome], false)).toBe(true);
  });

  it('does not run the test suite on bun', async () => {
    const outcome = await outcomeOf('bun', fakeRuntime({ version: '1.4.5', report: null }));
    expect(outcome.row).toEqual({ runtime: 'bun', version: '1.4.5', tests: null, ...all });
  });

  it('reports an entry point that fails to load', async () => {
    const loads = { quorate: 9, 'quorate/raft': 'SyntaxError: no such thing\n    at a place' };
    const outcome = await outcomeOf('node22', fakeRuntime({ loads }), true);
    expect(outcome.row).toMatchObject({ tests: null, import: false, require: false, smoke: true });
    expect(outcome.problems[0]).toMatch(/^node22 22\.1\.2: import of quorate\/raft: SyntaxError: no such thing/);
    expect(hasPassed([outcome], true)).toBe(false);
  });

  it('reports a failing smoke check', async () => {
    const outcome = await outcomeOf(
      'deno',
      fakeRuntime({ version: 'deno 2.9.6 (x)', smoke: { hash: null, tcp: 'late' } }),
    );
    expect(outcome.row).toEqual({ runtime: 'deno', version: '2.9.6', tests: null, ...all, smoke: false });
    expect(formatProblems(outcome)).toBe('deno 2.9.6: smoke of tcp: late\n');
  });

  it('reports failing tests and failing test files', async () => {
    const assertion = { status: 'failed', fullName: 'a b', failureMessages: ['Error: c\n at d'] };
    const testResults = [
      { status: 'failed', name: 'x.test.ts', message: 'no such file', assertionResults: [] },
      { status: 'failed', name: 'y.test.ts', message: '', assertionResults: [assertion] },
    ];
    const report = { numPassedTests: 5, numFailedTests: 1, testResults };
    const outcome = await outcomeOf('node22', fakeRuntime({ report }));
    expect(outcome.row.tests).toEqual({ passed: 5, failed: 2 });
    expect(formatProblems(outcome)).toBe(
      'node22 22.1.2: test x.test.ts: no such file\nnode22 22.1.2: test a b: Error: c\n',
    );
  });

  it('counts one failed test when the test run writes no report', async () => {
    const outcome = await outcomeOf('node22', fakeRuntime({ report: null }));
    expect(outcome.row.tests).toEqual({ passed: 0, failed: 1 });
    expect(outcome.problems).toEqual(['node22 22.1.2: tests: no report; it ended with 1']);
  });
});

describe('an unavailable runtime', () => {
  it('skips a missing runtime, and explains how to provide it', async () => {
    const outcome = await outcomeOf('deno', join(folder, 'nowhere'));
    const none = { tests: null, import: null, require: null, smoke: null };
    expect(outcome.row).toEqual({ runtime: 'deno', version: null, ...none });
    expect(formatProblems(outcome)).toMatch(/^deno: not run: .*nowhere cannot be run: .*; set DENO to the path .*\n$/);
    expect(table([outcome])).toMatch(/deno +│ +│ not run/);
  });

  it('treats a runtime with the wrong major version as missing', async () => {
    const { missing } = await outcomeOf('node24', fakeRuntime({ version: 'v22.1.2' }));
    expect(missing).toMatch(/runtime is version 22\.1\.2; set NODE24 to/);
  });

  it('a missing runtime fails the matrix, unless skipping is allowed and another runtime passed', async () => {
    const [good, missing] = [await outcomeOf('bun', fakeRuntime({ version: '1.0.0' })), missingOutcome()];
    expect([hasPassed([good, missing], false), hasPassed([good, missing], true), hasPassed([missing], true)]).toEqual([
      false,
      true,
      false,
    ]);
  });

  function missingOutcome(): Outcome {
    const row = { runtime: 'deno', version: null, tests: null, import: null, require: null, smoke: null };
    return { row, problems: [], missing: 'why' };
  }
});

describe("the matrix's child processes", () => {
  it('kills a process and its children on timeout', { timeout: TIMEOUT_MS }, async () => {
    const children = new ProcessRunner(new AbortController().signal, folder);
    const ended = await children.run('sh', ['-c', 'sleep 1000 & wait'], { cwd: folder, timeoutMs: 100 });
    // Both processes had stdout open, so both must have exited.
    expect(ended).toMatchObject({ code: null, how: 'it did not end within 0.1 s' });
  });
});

describe('npm run matrix', () => {
  function start(...args: readonly string[]): { child: ChildProcess; ended: Promise<Record<string, unknown>> } {
    const env = { ...process.env, TMPDIR: folder };
    const child = spawn(process.execPath, ['--conditions=quorate-source', 'scripts/matrix/main.ts', ...args], { env });
    let [stdout, stderr] = ['', ''];
    child.stdout.on('data', (data: Buffer) => (stdout += data.toString()));
    child.stderr.on('data', (data: Buffer) => (stderr += data.toString()));
    return { child, ended: once(child, 'close').then(([code]) => ({ code, stdout, stderr })) };
  }

  it.runIf(isThorough)(
    'packs the checkout and tests it on the current Node.js version',
    { timeout: TIMEOUT_MS },
    async () => {
      const runtime = `node${Number.parseInt(process.versions.node)}`;
      const { code, stdout, stderr } = await start('--only', runtime, '--quick', '--json').ended;
      expect({ code, stderr }).toEqual({ code: 0, stderr: expect.stringContaining('the packed tarball') });
      expect(JSON.parse(stdout as string)).toEqual({ runtime, version: process.versions.node, tests: null, ...all });
      expect(readdirSync(folder)).toEqual([]);
    },
  );

  it.runIf(isThorough)(
    'exits with 130 and removes its temporary files on SIGINT',
    { timeout: TIMEOUT_MS },
    async () => {
      const { child, ended } = start('--quick');
      await once(createInterface({ input: child.stderr! }), 'line');
      child.kill('SIGINT');
      expect(await ended).toMatchObject({ code: 130, stdout: '' });
      expect(readdirSync(folder)).toEqual([]);
    },
  );

  it('exits with 2 on an unknown runtime, and lists the valid runtimes', { timeout: TIMEOUT_MS }, async () => {
    const unknown = await start('--only', 'node18').ended;
    expect(unknown).toMatchObject({
      code: 2,
      stdout: '',
      stderr: expect.stringContaining('node26, newest, bun, deno'),
    });
  });

  it.runIf(isThorough)('exits with 2 on an unknown option', { timeout: TIMEOUT_MS }, async () => {
    const option = await start('--fast').ended;
    expect(option).toMatchObject({ code: 2, stdout: '', stderr: expect.stringContaining('--fast') });
  });
});
