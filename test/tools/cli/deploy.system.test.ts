import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { readConfig } from '../../../src/tools/cli/supervise/config.ts';
import { commandGate } from '../../../src/tools/cli/supervise/gate.ts';
import { Agents, shell } from '../supervisor/agents.ts';
import { quorate } from './in-process.ts';

const agents = new Agents();
const command = ['sleep', '1000'];

function configure(options: object): { folder: string; path: string } {
  const folder = agents.folder();
  const path = join(folder, 'supervisor.json');
  writeFileSync(path, JSON.stringify({ directory: 'state', ...options }));
  return { folder, path };
}

describe('the configuration of quorate supervise', () => {
  it('resolves relative paths against the folder of the config file', async () => {
    const programs = { a: { command }, b: { command, cwd: 'b' }, c: { command, cwd: '/srv' } };
    const { folder, path } = configure({ programs, strategy: 'rest' });
    expect((await readConfig(path)).options).toEqual({
      directory: join(folder, 'state'),
      strategy: 'rest',
      programs: { a: { command, cwd: folder }, b: { command, cwd: join(folder, 'b') }, c: programs.c },
    });
  });

  it('sets no default `cwd` for a program when `versions` is set', async () => {
    const { folder, path } = configure({ programs: { a: { command } }, versions: 'versions' });
    const { options } = await readConfig(path);
    expect([options.versions, options.programs]).toEqual([join(folder, 'versions'), { a: { command } }]);
  });

  it.each([
    [{}, 'unless fleet is set'],
    [{ programs: {}, fleet: {} }, 'unless fleet is set'],
  ])('rejects %j', async (options, message) => {
    await expect(readConfig(configure(options).path)).rejects.toThrow(message);
  });
});

describe('commandGate', () => {
  const ask = (script: string, version = '2') =>
    commandGate(shell(script), agents.folder())(version, new AbortController().signal);

  it.each([
    ['0', 'good'],
    ['1', 'bad'],
    ['75', 'unknown'],
  ])('passes the version to the command and maps exit code %s to %s', async (code, verdict) => {
    expect(await ask('exit $QUORATE_VERSION', code)).toBe(verdict);
  });

  it.each(['exit 2', 'kill -s KILL $$'])('rejects when the command ends with `%s`', async (script) => {
    await expect(ask(script)).rejects.toThrow('a gate must exit with 0, 1 or 75');
  });
});

describe('quorate deploy', () => {
  it('exits with 0 for a good version, and with 1 after rolling back a bad version', async () => {
    const { folder, path } = configure({
      programs: { a: { command } },
      versions: '.',
      version: '1',
      rollout: { canaryMs: 0, settleMs: 0, watchMs: 50 },
      gate: shell('test $QUORATE_VERSION = 2'),
      gateMs: 100,
    });
    for (const version of ['1', '2', '3']) mkdirSync(join(folder, version));
    const agent = await agents.open({ ...(await readConfig(path)).options, onError() {} });
    await agent.ready();
    const deploy = (what: string) => quorate('deploy', what, '--config', path);
    expect(await deploy('2')).toMatchObject({ code: 0, out: expect.stringContaining('all programs run 2') });
    expect(await deploy('3')).toMatchObject({ code: 1, out: expect.stringContaining('to 3 was rolled back') });
    expect(await deploy('status')).toMatchObject({ code: 0, out: expect.stringMatching(/^a +ready +2 /) });
    await agent.close();
    expect(await deploy('status')).toMatchObject({ code: 1, out: expect.stringContaining('NO AGENT RUNS') });
  });
});
