import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { AgentClient } from '../../../src/entries/supervisor.js';
import { parseSuperviseCommand } from '../../../src/tools/cli/supervise/arguments.js';
import { readConfig } from '../../../src/tools/cli/supervise/config.js';
import { commandGate } from '../../../src/tools/cli/supervise/gate.js';
import { Agents, shell } from '../supervisor/agents.js';
import { quorate } from './in-process.js';

const agents = new Agents();

function configWith(options: object): { folder: string; path: string } {
  const folder = agents.folder();
  const path = join(folder, 'config.json');
  writeFileSync(path, JSON.stringify({ directory: 'state', ...options }));
  return { folder, path };
}

it.each([
  ['supervise c', { type: 'supervise', config: 'c' }],
  ['supervise --config c', { config: 'c' }],
  ['deploy 7 --json', { type: 'deploy', version: '7', config: 'supervisor.json', json: true }],
  ['deploy plan p --config c', { type: 'plan', file: 'p', config: 'c' }],
])('quorate %s means %j', (line, meaning) => {
  expect(parseSuperviseCommand(line.split(' '))).toMatchObject(meaning);
});

it.each(['deploy', 'deploy 1 2', 'deploy plan', 'deploy plan a b', 'supervise a --config b'])(
  'quorate %s is a wrong call',
  (line) => {
    expect(() => parseSuperviseCommand(line.split(' '))).toThrow('see quorate --help');
  },
);

it.each([undefined, 'releases'])('paths begin at the configuration file, with versions in %s', async (versions) => {
  const { folder, path } = configWith({ versions, programs: { a: {}, b: { cwd: 'own' } } });
  expect((await readConfig(path, () => {})).options).toEqual({
    directory: join(folder, 'state'),
    versions: versions && join(folder, versions),
    programs: { a: versions ? {} : { cwd: folder }, b: { cwd: join(folder, 'own') } },
  });
});

it.each([
  ['status', { running: true }, 0],
  ['status', { running: false }, 1],
  ['7', { rollout: { phase: 'done' } }, 0],
  ['7', { rollout: { phase: 'reverted' } }, 1],
  ['abort', { rollout: { phase: 'done' }, change: { phase: 'reverted' } }, 0],
  ['abort', { rollout: { phase: 'reverted' }, change: { phase: 'done' } }, 1],
])('quorate deploy %s ends for an agent with %j with code %i', async (word, status, code) => {
  const { folder, path } = configWith({ programs: {} });
  mkdirSync(join(folder, 'state'));
  writeFileSync(join(folder, 'state/status.json'), '');
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(AgentClient.prototype, 'status').mockReturnValue({ programs: [], problem: null, ...status } as never);
  const deploy = vi.spyOn(AgentClient.prototype, 'deploy').mockResolvedValue();
  const abort = vi.spyOn(AgentClient.prototype, 'abort').mockResolvedValue();
  expect(await quorate('deploy', word, '--config', path)).toMatchObject({ code, error: '' });
  expect(deploy.mock.calls).toEqual(word === '7' ? [['7']] : []);
  expect(abort).toHaveBeenCalledTimes(word === 'abort' ? 1 : 0);
});

it('a gate gets the version and its folder, and answers by its exit code', async () => {
  const gate = commandGate(shell('test -e config.json && exit $QUORATE_VERSION'), configWith({}).folder);
  const { signal } = new AbortController();
  for (const [measure, code] of Object.entries({ good: '0', bad: '1', unknown: '75' }))
    expect(await gate(code, signal)).toBe(measure);
  await expect(gate('2', signal)).rejects.toThrow('ended with code 2');
});
