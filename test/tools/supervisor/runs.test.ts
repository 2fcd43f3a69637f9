import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { systemClock } from '../../../src/entries/core.ts';
import { findProgram } from '../../../src/tools/supervisor/run/launch.ts';
import { isAlive, readProcess } from '../../../src/tools/supervisor/run/processes.ts';
import { Run } from '../../../src/tools/supervisor/run/run.ts';
import { Agents, countProcesses, outputOf, shell } from './agents.ts';

const agents = new Agents();

function start(script: string, stopMs: number, directory = agents.folder()): Run {
  return Run.start(
    { directory, cwd: directory, command: shell(script), env: { PATH: process.env['PATH'] } },
    systemClock,
    stopMs,
  );
}

it('a run captures stdout, stderr and the exit code, and kills leftover processes', async () => {
  const run = start('echo a; echo b >&2; mkfifo pipe; read line <pipe & exit 3', 0);
  expect(await run.ended()).toEqual({ code: 3, signal: null });
  expect([outputOf(run.directory), countProcesses(run.directory), run.wasStopped]).toEqual(['a\nb\n', 0, false]);
});

it.each([
  [60_000, 'SIGTERM'],
  [0, 'SIGKILL'],
])('with `stopMs` %i, stopping a program during startup kills it with %s', async (stopMs, signal) => {
  const run = start('exec sleep 20', stopMs);
  run.stop();
  expect([await run.ended(), run.wasStopped]).toEqual([{ code: null, signal }, true]);
  expect(await Run.adopt(run.directory, systemClock, 0)).toBe('ended');
});

it('`suspendDuring` resumes the process even if its callback throws', async () => {
  const run = start('exec sleep 20', 0);
  const ended = run.ended();
  agents.onEnd(async () => {
    run.stop();
    await ended;
  });
  await expect.poll(() => run.id, { interval: 2 }).not.toBeNull();
  const id = run.id!;
  expect(() =>
    run.suspendDuring(() => {
      throw new Error('full');
    }),
  ).toThrow('full');
  expect(readProcess(id.pid)?.state).not.toBe('T');
  expect(await Run.adopt(run.directory, systemClock, 0)).toHaveProperty('id', id);
  expect([id, { ...id, startTicks: '1' }, { ...id, boot: 'other' }].map(isAlive)).toEqual([true, false, false]);
});

it('a program is not launched in a run folder that `Run.adopt` has already claimed', async () => {
  const directory = agents.folder();
  expect(await Run.adopt(directory, systemClock, 0)).toBe('none');
  expect((await start('exit 0', 0, directory).ended()).error).toContain('was not started');
});

it('`findProgram` returns the first executable match on the PATH', () => {
  const root = agents.folder();
  for (const folder of ['a/web', 'b', 'c', 'd']) mkdirSync(join(root, folder), { recursive: true });
  for (const folder of 'bcd') writeFileSync(join(root, folder, 'web'), '', { mode: folder === 'b' ? 0o600 : 0o700 });
  expect(findProgram('web', root, 'a:b:c:d')).toBe(join(root, 'c/web'));
  expect(() => findProgram('web', root, 'b:none')).toThrow('not executable');
});

it('a run receives environment variables whose names a shell would drop', async () => {
  const directory = agents.folder();
  const env = { 'db.url': 'a b', "it's": '$HOME', PLAIN: 'c' };
  await Run.start(
    { directory, cwd: directory, command: ['printenv', ...Object.keys(env)], env },
    systemClock,
    0,
  ).ended();
  expect(outputOf(directory)).toBe('a b\n$HOME\nc\n');
});

it('a script that reopens `/dev/stderr` keeps its earlier output', async () => {
  const run = start('echo one; echo two >/dev/stderr; echo three >/dev/stdout', 0);
  await run.ended();
  expect(outputOf(run.directory)).toBe('one\ntwo\nthree\n');
});

it('a program outlives a full disk', async () => {
  const directory = agents.folder();
  symlinkSync('/dev/full', join(directory, 'output'));
  const run = start('head -c 1000000 /dev/zero | tr "\\0" "\\n"', 1000, directory);
  expect(await run.ended()).toEqual({ code: 0, signal: null });
});
