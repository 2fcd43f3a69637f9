import childProcess from 'node:child_process';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { whileSuspended } from '../../../src/tools/supervisor/run/suspend.ts';
import { readProcess, signalAll } from '../../../src/tools/supervisor/run/processes.ts';
import { Run } from '../../../src/tools/supervisor/run/run.ts';
import { Agents } from './agents.ts';

const agents = new Agents();

/** Higher than any real pid. A is the process group leader of A, B and C. */
const A = 10_000_000;
const B = A + 1;
const C = A + 2;

/** Mocks of `/proc`, `kill` and `spawn`, with three sleeping processes that ignore signals. */
function mockSystem() {
  const directory = agents.folder();
  const claimPath = join(directory, 'process');
  const states = new Map([A, B, C].map((pid) => [pid, 'S']));
  const stat = (pid: number): string => `${pid} (sh) ${states.get(pid)} 1 ${A} ${'0 '.repeat(16)}22 0\n`;
  const { readFileSync } = fs;
  vi.spyOn(fs, 'readdirSync').mockImplementation(() => Array.from(states.keys(), String) as never);
  vi.spyOn(fs, 'readFileSync').mockImplementation((file, options) => {
    const path = String(file);
    if (!path.startsWith('/proc/')) return readFileSync(file, options);
    if (path.endsWith('boot_id')) return 'now';
    return path.endsWith('cmdline') ? `sh\0${claimPath}\0` : stat(Number(path.split('/')[2]));
  });
  const kill = vi.spyOn(process, 'kill').mockReturnValue(true);
  const guard = { on() {}, kill: vi.fn() };
  const spawn = vi.spyOn(childProcess, 'spawn').mockReturnValue(guard as never);
  syncBuiltinESMExports();
  agents.onEnd(async () => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
  const claim = (text = `now ${stat(A)}`): void => fs.writeFileSync(claimPath, text);
  return { directory, states, kill, guard, spawn, claim, clock: new VirtualClock() };
}

const processes = () => [A, B, C].map((pid) => readProcess(pid)!);
const sent = (signal: string, pids: readonly number[]) => pids.map((pid) => [pid, signal]);

it.each([
  ['S', [A, B, C]],
  ['Z', [B, C]],
])(
  '`Run.stop` sends SIGTERM once, then SIGKILL after `stopMs` (process group leader state: %s)',
  async (state, killed) => {
    const { directory, states, kill, claim, clock } = mockSystem();
    claim();
    const run = (await Run.adopt(directory, clock, 1000)) as Run;
    run.stop();
    states.set(A, state);
    await clock.run(999);
    run.stop();
    expect(kill.mock.calls.splice(0)).toEqual(sent('SIGTERM', [A, B, C]));
    await clock.run(100);
    expect(kill.mock.calls).toEqual(sent('SIGKILL', killed));
  },
);

it('an adopted run ends with a null exit code once all of its processes have exited', async () => {
  const { directory, states, kill, claim, clock } = mockSystem();
  claim();
  const ended = vi.fn();
  void ((await Run.adopt(directory, clock, 1000)) as Run).ended().then(ended);
  await clock.run(300);
  states.set(A, 'Z');
  await clock.run(300);
  expect([kill.mock.calls, ended.mock.calls]).toEqual([sent('SIGTERM', [B, C]), []]);
  states.set(B, 'X').set(C, 'Z');
  await clock.run(100);
  expect(ended.mock.calls).toEqual([[{ code: null, signal: null }]]);
});

it('`Run.adopt` waits for a launcher that is still writing its pid', async () => {
  const { directory, claim, clock } = mockSystem();
  claim('');
  const adopted = Run.adopt(directory, clock, 0);
  await clock.run(20);
  claim();
  await clock.run(5);
  expect(await adopted).toHaveProperty('id.pid', A);
});

it('`signalAll` skips a reused pid, and continues after a failed kill', () => {
  const { kill } = mockSystem();
  kill.mockImplementationOnce(() => {
    throw new Error('ESRCH');
  });
  signalAll(processes().with(1, { ...readProcess(B)!, startTicks: '21' }), 'SIGTERM');
  expect(kill.mock.calls).toEqual(sent('SIGTERM', [A, C]));
});

it.each([
  ['stops the group and each process', 'S', A, [-A, A, B, C]],
  ['skips a group that contains none of the processes', 'S', C, [A, B, C]],
  ['skips a process that an operator has stopped', 'T', A, [A, C]],
  ['skips a process that a debugger has stopped', 't', A, [A, C]],
])('`whileSuspended` %s', (_, state, group, targets) => {
  const { states, kill, guard, spawn } = mockSystem();
  states.set(B, state);
  whileSuspended(processes(), group, () => expect(kill.mock.calls.splice(0)).toEqual(sent('SIGSTOP', targets)));
  expect(kill.mock.calls).toEqual(sent('SIGCONT', targets));
  expect(spawn.mock.lastCall![1].slice(3)).toEqual(targets.map(String));
  expect(guard.kill.mock.calls).toEqual([['SIGKILL']]);
});

it.each([
  ['R', 50],
  ['D', 50],
  ['S', 0],
])('when a thread stays in state %s, `whileSuspended` waits %i times before continuing', (state, waits) => {
  mockSystem().states.set(C, state);
  const wait = vi.spyOn(Atomics, 'wait').mockReturnValue('timed-out');
  whileSuspended(processes(), A, () => {});
  expect(wait).toHaveBeenCalledTimes(waits);
});
