import { rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import type { ProgramOptions } from '../../../src/entries/supervisor.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { checkPrograms } from '../../../src/tools/supervisor/agent/options.ts';
import { SupervisedProgram } from '../../../src/tools/supervisor/agent/supervised-program.ts';
import { Run } from '../../../src/tools/supervisor/run/run.ts';
import { Agents } from './agents.ts';

const agents = new Agents();
afterEach(() => void vi.restoreAllMocks().unstubAllEnvs());

const programOf = (options: Partial<ProgramOptions>) => checkPrograms({ web: { command: ['web'], ...options } })[0]!;
const runIn = (directory: string): Run =>
  ({
    directory,
    id: {},
    wasStopped: true,
    suspendDuring: (action: () => void) => action(),
    ended: () => Promise.resolve({ code: 3, signal: null }),
  }) as never;

/** Starts a program at version 7 with mocked runs. */
function startProgram(options: Partial<ProgramOptions> = {}) {
  const clock = new VirtualClock();
  const folder = agents.folder();
  const start = vi.spyOn(Run, 'start').mockImplementation(({ directory }) => runIn(directory));
  vi.spyOn(Run, 'adopt').mockImplementation((directory) => Promise.resolve(runIn(directory)));
  const open = (own = options) => new SupervisedProgram(programOf(own), folder, clock);
  const program = open();
  program.start('7', '/releases', 3);
  const write = (file: string, text: string) => writeFileSync(join(program.run!.directory, file), text);
  return { clock, start, open, program, write };
}

it("a program starts in its version folder, and its `env` overrides the agent's", () => {
  vi.stubEnv('A', 'agent').stubEnv('B', 'agent').stubEnv('WATCHDOG_USEC', '1');
  const [{ cwd, env }, , stopMs] = startProgram({ env: { B: 'own' }, stopMs: 13 }).start.mock.lastCall!;
  expect([cwd, stopMs]).toEqual(['/releases/7', 13]);
  expect([env['A'], env['B'], env['WATCHDOG_USEC'], env['QUORATE_VERSION']]).toEqual(['agent', 'own', undefined, '7']);
});

it.each([
  [{ stopMs: 1 }, '7', 'running'],
  [{}, '8', 'outdated'],
  [{ cwd: '/srv' }, '7', 'outdated'],
  [{ env: { A: '1' } }, '7', 'outdated'],
  [{ command: ['other'] }, '7', 'outdated'],
])('with options %j and version %s, `adopt` returns %s', async (options, version, found) => {
  const next = startProgram().open(options);
  expect([await next.adopt(version), next.version]).toEqual([found, '7']);
});

it('an exited program is no longer the leader, and the next agent reads its exit status', async () => {
  const { program, write, open } = startProgram();
  write('notice', 'LEADER=1');
  program.poll(100);
  await program.ended();
  expect([program.notice.leader, program.run]).toEqual([false, null]);
  const next = open();
  expect([await next.adopt('7'), next.lastEnd]).toMatchObject(['ended', { code: 3, stopped: true }]);
});

it.each(['started', 'message'])(
  'a program with `ready: %s` is ready after READY=1 and unready after READY=0',
  (ready) => {
    const { program, write } = startProgram({ ready });
    const looks = ['', 'READY=1', 'READY=0'].map((text) => {
      write('notice', text);
      return program.poll(100);
    });
    expect(looks).toEqual([ready === 'started', true, false]);
  },
);

it('readiness follows the latest ready URL response, and resets for a new run', async () => {
  const fetch = vi.spyOn(globalThis, 'fetch');
  const { program, clock } = startProgram({ ready: 'http://mock.invalid' });
  for (const status of [200, 302, 503, 204]) {
    fetch.mockResolvedValue(new Response(null, { status }));
    await clock.run(500);
    program.poll(100);
    await clock.run(1);
    expect(program.poll(100)).toBe(status < 300);
  }
  program.start('7', null, 3);
  expect(program.poll(100)).toBe(false);
});

it("truncates a program's output only when it exceeds the limit", () => {
  const { program, write } = startProgram();
  write('output', '12345');
  const sizes = [5, 4].map((limit) => {
    program.poll(limit);
    return statSync(join(program.run!.directory, 'output')).size;
  });
  expect(sizes).toEqual([5, 0]);
});

it('`assign` requires a restart when `key` changes, but applies a new `stopMs` without a restart', () => {
  const { program } = startProgram();
  const restarts = [...'aabb'].map((key) => program.assign({ key, version: '7', program: programOf({ stopMs: 13 }) }));
  expect([restarts, program.run!.stopMs]).toEqual([[false, false, true, false], 13]);
});

it.each([
  ['none', null],
  ['ended', { code: null, stopped: false }],
] as const)('if `Run.adopt` returns `%s`, `lastEnd` is %j', async (found, end) => {
  const next = startProgram().open();
  vi.spyOn(Run, 'adopt').mockResolvedValue(found);
  expect([await next.adopt('7'), next.run, next.lastEnd]).toMatchObject([found, null, end]);
});

it.each([
  ['does not answer within 5000 ms', () => new Promise<never>(() => {})],
  ['does not answer: ECONNREFUSED', () => Promise.reject(new Error('failed', { cause: { code: 'ECONNREFUSED' } }))],
  ['must not have a user or a password', () => Promise.reject(new Error('hunter2'))],
])('a program is not ready if its readiness URL %s', async (problem, answer) => {
  const fetch = vi.spyOn(globalThis, 'fetch').mockImplementation(answer);
  const { program, clock } = startProgram({ ready: 'http://mock.invalid' });
  program.poll(100);
  program.poll(100);
  await clock.run(5000);
  expect(fetch.mock.calls).toMatchObject([['http://mock.invalid', { redirect: 'manual' }]]);
  expect([program.poll(100), program.statusText]).toEqual([false, `its ready URL ${problem}`]);
});

it('a program without a pid is not ready, and its exit is reported even if its folder is deleted', async () => {
  const { program } = startProgram();
  Object.assign(program.run!, { id: null });
  expect(program.poll(100)).toBe(false);
  rmSync(program.run!.directory, { recursive: true });
  expect(await program.ended()).toMatchObject({ code: 3 });
});

it.each([
  ['api', '/releases/7/api'],
  ['.', '/releases/7'],
])('resolves the cwd %s to %s', (cwd, expected) => {
  expect(startProgram({ cwd }).start.mock.lastCall![0].cwd).toBe(expected);
});

it.each([
  [{ cwd: '/releases/7' }, true],
  [{ command: ['node', '/releases/7/main.js'] }, true],
  [{ cwd: '/releases/7-data' }, false],
  [{ cwd: 'api' }, false],
])('`stalePath` detects paths into the previous version (options: %j, stale: %s)', (options, isStale) => {
  expect(startProgram(options).program.stalePath('8', '/releases') !== null).toBe(isStale);
});

it('`stalePath` does not flag a path into the same version that is being restarted', () => {
  expect(startProgram().program.stalePath('7', '/releases')).toBeNull();
});
