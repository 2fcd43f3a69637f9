import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { QuorateError, systemClock } from '../../../src/entries/core.ts';
import { AgentClient } from '../../../src/entries/supervisor.ts';
import { openTcpTransport } from '../../../src/entries/transport/tcp.ts';
import { parseSuperviseCommand } from '../../../src/tools/cli/supervise/arguments.ts';
import { readConfig } from '../../../src/tools/cli/supervise/config.ts';
import { commandGate } from '../../../src/tools/cli/supervise/gate.ts';
import { Agent } from '../../../src/tools/supervisor/agent/agent.ts';
import { Fleet } from '../../../src/tools/supervisor/fleet/fleet.ts';
import { Agents, shell } from '../supervisor/agents.ts';
import { quorate, start } from './in-process.ts';

const agents = new Agents();
afterEach(() => void vi.restoreAllMocks());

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
  ['deploy 7 --url u --sha256 s', { version: '7', source: { url: 'u', sha256: 's' } }],
  ['deploy plan p --config c', { type: 'plan', file: 'p', config: 'c' }],
])('parses quorate %s as %j', (line, meaning) => {
  expect(parseSuperviseCommand(line.split(' '))).toMatchObject(meaning);
});

it.each([
  'deploy',
  'deploy 1 2',
  'deploy 1 --url u',
  'deploy 1 --sha256 s',
  'deploy abort --url u --sha256 s',
  'deploy plan',
  'deploy plan a b',
  'supervise a --config b',
])('quorate %s is a usage error', (line) => {
  expect(() => parseSuperviseCommand(line.split(' '))).toThrow('see quorate --help');
});

it.each([undefined, 'releases'])(
  'resolves paths relative to the config file when `versions` is %s',
  async (versions) => {
    const { folder, path } = configWith({ versions, programs: { a: {}, b: { cwd: 'own' } } });
    expect((await readConfig(path)).options).toEqual({
      directory: join(folder, 'state'),
      versions: versions && join(folder, versions),
      programs: { a: versions ? {} : { cwd: folder }, b: { cwd: versions ? 'own' : join(folder, 'own') } },
    });
  },
);

it.each([
  ['status', { running: true }, 0],
  ['status', { running: false }, 1],
  ['7', { rollout: { phase: 'done' } }, 0],
  ['7', { rollout: { phase: 'reverted' } }, 1],
  ['abort', { rollout: { phase: 'done' }, change: { phase: 'reverted' } }, 0],
  ['abort', { rollout: { phase: 'reverted' }, change: { phase: 'done' } }, 1],
])('quorate deploy %s with agent status %j exits with %i', async (word, status, code) => {
  const { folder, path } = configWith({ programs: {} });
  mkdirSync(join(folder, 'state'));
  writeFileSync(join(folder, 'state/status.json'), '');
  vi.spyOn(AgentClient.prototype, 'status').mockReturnValue({ programs: [], problem: null, ...status } as never);
  const deploy = vi.spyOn(AgentClient.prototype, 'deploy').mockResolvedValue();
  const abort = vi.spyOn(AgentClient.prototype, 'abort').mockResolvedValue();
  expect(await quorate('deploy', word, '--config', path)).toMatchObject({ code, error: '' });
  expect(deploy.mock.calls).toEqual(word === '7' ? [['7', undefined]] : []);
  expect(abort).toHaveBeenCalledTimes(word === 'abort' ? 1 : 0);
});

it('a gate command gets the version and working directory, and its exit code is the verdict', async () => {
  const gate = commandGate(shell('test -e config.json && exit $QUORATE_VERSION'), configWith({}).folder);
  const { signal } = new AbortController();
  for (const [measure, code] of Object.entries({ good: '0', bad: '1', unknown: '75' }))
    expect(await gate(code, signal)).toBe(measure);
  await expect(gate('2', signal)).rejects.toThrow('ended with code 2');
});

it('a gate rejects when its command is killed', async () => {
  const gate = commandGate(shell('kill -s KILL $$'), agents.folder());
  await expect(gate('1', new AbortController().signal)).rejects.toThrow('ended with SIGKILL');
});

it('a gate rejects when its signal is aborted', async () => {
  await expect(commandGate(['sleep', '20'], agents.folder())('1', AbortSignal.abort())).rejects.toThrow('aborted');
});

it.each([
  [{ fleet: {} }, 'fleet.store'],
  [{ fleet: { store: 7 } }, 'fleet.store'],
  [{ fleet: { members: { a: 'a:1' }, cluster: '' } }, 'fleet.cluster'],
  [{ programs: {}, gate: ['a\0'] }, 'NUL'],
])('the configuration %j is refused', async (options, message) => {
  await expect(readConfig(configWith(options).path)).rejects.toThrow(message);
});

/** A fleet whose store only accepts connections: tests mock the calls of `Fleet`. */
async function mockFleet(): Promise<object> {
  const store = await openTcpTransport({ id: 'a', cluster: 'shop', listen: { host: '127.0.0.1', port: 0 } });
  onTestFinished(() => store.close());
  return { name: 'shop', host: 'one', cluster: 'shop', members: { a: store.address } };
}

describe('quorate deploy for a fleet', () => {
  /** Runs `quorate deploy` against a mock fleet that returns `statuses` in order. */
  async function deploy(args: string[], statuses: object[], options = {}) {
    const { path } = configWith({ fleet: await mockFleet(), ...options });
    const { after } = systemClock;
    // No delay between polls.
    vi.spyOn(systemClock, 'after').mockImplementation((ms, callback) => after(ms === 200 ? 0 : ms, callback));
    const status = vi.spyOn(Fleet.prototype, 'status').mockRejectedValue(new Error('asked too often'));
    for (const next of statuses)
      status.mockResolvedValueOnce({ hosts: [], missing: [], controller: 'one', ...next } as never);
    return quorate('deploy', ...args, '--config', path);
  }
  const upgrade = (phase: string, more = {}) => ({
    rollout: { to: '7', phase, reason: 'bad', waitsFor: null, ...more },
  });

  it('follows an upgrade until it finishes, and prints each status change once', async () => {
    const begin = vi.spyOn(Fleet.prototype, 'deploy').mockResolvedValue();
    const forward = upgrade('forward');
    const stuck = upgrade('back', { waitsFor: 'web', stuck: true });
    const { code, out } = await deploy(
      ['7'],
      [forward, forward, { ...forward, controller: null }, stuck, upgrade('reverted')],
    );
    expect([code, begin.mock.calls]).toEqual([1, [['7', undefined]]]);
    expect(out.trim().split('\n')).toEqual([
      'upgrade to 7',
      'upgrade to 7; paused, because no agent is running',
      'upgrade to 7 is rolling back: bad; STUCK, waits for web',
      'the upgrade to 7 was rolled back: bad',
    ]);
  });

  it.each([
    [0, { a: '7', b: '7' }],
    [1, { a: '7', b: '6' }],
  ])('exits with %i if a later upgrade replaces its own and is rolled back to the versions %j', async (code, from) => {
    vi.spyOn(Fleet.prototype, 'deploy').mockResolvedValue();
    expect((await deploy(['7'], [upgrade('forward'), upgrade('reverted', { to: '8', from })])).code).toBe(code);
  });

  it('aborts an upgrade, and succeeds once it is rolled back', async () => {
    const abort = vi.spyOn(Fleet.prototype, 'abort').mockResolvedValue();
    expect((await deploy(['abort'], [upgrade('forward'), upgrade('back'), upgrade('reverted')])).code).toBe(0);
    expect(abort).toHaveBeenCalledOnce();
  });

  it.each([
    ['one', 0],
    [null, 1],
  ])('`status` lists unready programs (controller: %s, exit code: %i)', async (controller, code) => {
    expect(await deploy(['status'], [{ controller, missing: ['web'], ...upgrade('forward') }])).toMatchObject({
      code,
      out: expect.stringContaining('NOT READY: web\nupgrade to 7'),
    });
  });

  it('loads the plan from a file', async () => {
    const set = vi.spyOn(Fleet.prototype, 'set').mockResolvedValue();
    expect((await deploy(['plan', configWith({ version: '7' }).path], [{}])).code).toBe(0);
    expect(set.mock.calls).toMatchObject([[{ version: '7' }]]);
  });

  it.each(['gateMs', 'rollout'])("reports the fleet's validation error for a negative `%s`", async (name) => {
    expect((await deploy(['status'], [{}], { [name]: -1 })).error).toContain(`${name} is -1`);
  });
});

describe('quorate supervise', () => {
  /** Starts an agent and intercepts its signal handlers, so they are not installed on this process. */
  function supervise(options: object) {
    vi.stubEnv('NOTIFY_SOCKET', undefined);
    onTestFinished(() => void vi.unstubAllEnvs());
    const on = vi.spyOn(process, 'on').mockReturnValue(process);
    const handlerOf = (signal: string) => on.mock.calls.findLast(([name]) => name === signal)?.[1];
    const send = async (signal: string): Promise<void> => {
      await expect.poll(() => handlerOf(signal), { interval: 2 }).toBeDefined();
      handlerOf(signal)!();
    };
    const { path } = configWith(options);
    return { path, send, stopPrograms: vi.spyOn(Agent.prototype, 'close'), ...start(['supervise', path]) };
  }

  it.each([
    ['SIGTERM', 1],
    ['SIGINT', 1],
    ['SIGUSR2', 0],
  ])('stops its programs unless the signal is SIGUSR2: %s', async (signal, stops) => {
    const { send, code, stopPrograms } = supervise({ programs: {} });
    await send(signal);
    expect(await code).toBe(0);
    expect(stopPrograms).toHaveBeenCalledTimes(stops);
  });

  it('reloads the programs on SIGHUP, even after a reload failed on an invalid file', async () => {
    const set = vi.spyOn(Agent.prototype, 'setPrograms').mockReturnValue();
    const { path, send, code, printed } = supervise({ programs: {} });
    await send('SIGHUP');
    await expect.poll(() => set, { interval: 2 }).toHaveBeenCalled();
    writeFileSync(path, '{');
    await send('SIGHUP');
    await expect.poll(() => printed.error, { interval: 2 }).toContain('the programs stay as they are');
    writeFileSync(path, JSON.stringify({ programs: { web: {} } }));
    await send('SIGHUP');
    await expect.poll(() => set.mock.calls, { interval: 2 }).toMatchObject([[{}], [{ web: {} }]]);
    await send('SIGTERM');
    await code;
  });

  it('joins the fleet under its host name, and leaves on exit', async () => {
    const close = vi.fn();
    const joins = vi.spyOn(Fleet.prototype, 'join').mockReturnValue({ close } as never);
    const { send, code } = supervise({ fleet: await mockFleet() });
    await send('SIGUSR2');
    await code;
    expect(joins.mock.lastCall?.[1]).toBe('one');
    expect(close).toHaveBeenCalledOnce();
  });

  it.each([
    ['stops the programs of a misconfigured first start', 'invalid-option', null, 1],
    ['keeps adopted programs running', 'invalid-option', 7, 0],
    ['keeps programs running during a store outage', 'unreachable', null, 0],
  ])('%s, if it cannot join its fleet', async (_, failure, pid, stops) => {
    vi.spyOn(Agent.prototype, 'status').mockReturnValue({ programs: [{ pid: null }, { pid }] } as never);
    vi.spyOn(Fleet.prototype, 'join').mockImplementation(() => {
      throw new QuorateError(failure, 'cannot join');
    });
    const { code, printed, stopPrograms } = supervise({ fleet: await mockFleet() });
    await code;
    expect(printed.error).toContain('cannot join');
    expect(stopPrograms).toHaveBeenCalledTimes(stops);
  });
});

/** Writes a configuration whose directory looks like an agent's, and returns its path. */
function agentConfig(): string {
  const { folder, path } = configWith({ programs: {} });
  mkdirSync(join(folder, 'state'));
  writeFileSync(join(folder, 'state/status.json'), '');
  return path;
}

it('`quorate deploy` fails if a redeployment of the running version is rolled back', async () => {
  const path = agentConfig();
  const rollout = { to: '7', from: { a: '7' }, phase: 'reverted' };
  vi.spyOn(AgentClient.prototype, 'status').mockReturnValue({ programs: [], problem: null, rollout } as never);
  vi.spyOn(AgentClient.prototype, 'deploy').mockResolvedValue();
  expect(await quorate('deploy', '7', '--config', path)).toMatchObject({ code: 1, error: '' });
});

it('`quorate deploy abort` fails if the upgrade completed and another one followed', async () => {
  const path = agentConfig();
  const forward = { to: '7', from: { a: '6' }, phase: 'forward' };
  const status = vi.spyOn(AgentClient.prototype, 'status');
  for (const rollout of [forward, forward, { to: '8', from: { a: '7' }, phase: 'done' }])
    status.mockReturnValueOnce({ programs: [], problem: null, rollout } as never);
  vi.spyOn(AgentClient.prototype, 'abort').mockResolvedValue();
  const { after } = systemClock;
  vi.spyOn(systemClock, 'after').mockImplementation((_, callback) => after(0, callback));
  expect(await quorate('deploy', 'abort', '--config', path)).toMatchObject({ code: 1, error: '' });
});

it('`readConfig` leaves a relative `cwd` to the version, even if that folder exists beside the file', async () => {
  const { folder, path } = configWith({ versions: 'releases', programs: { a: { cwd: 'api' } } });
  mkdirSync(join(folder, 'api'));
  expect((await readConfig(path)).options.programs).toEqual({ a: { cwd: 'api' } });
});
