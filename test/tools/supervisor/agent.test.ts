import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { AgentClient, type AgentOptions } from '../../../src/entries/supervisor.ts';
import { AgentRequests } from '../../../src/tools/supervisor/agent/requests.ts';
import { writeJson } from '../../../src/tools/supervisor/agent/state-files.ts';
import { parseNotice } from '../../../src/tools/supervisor/notify.ts';
import { RunFolders } from '../../../src/tools/supervisor/run/run-folders.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { Agents, nextEvent } from './agents.ts';

const agents = new Agents();
const missing = { command: ['./not-there'] };

/** Options of an agent that has the versions 1, 2 and 3. */
function versioned(): Partial<AgentOptions> & { readonly directory: string } {
  const versions = agents.folder();
  for (const version of ['1', '2', '3']) mkdirSync(join(versions, version));
  return { directory: agents.folder(), versions, version: '1' };
}

describe('an agent without running processes', () => {
  it('reports `cannot-start` and then `program-failed` for a missing executable', async () => {
    const onError = vi.fn();
    const agent = await agents.open({ programs: { missing }, giveUp: { restarts: 0, withinMs: 1000 }, onError });
    await expect(agent.ready()).rejects.toMatchObject({ code: 'program-failed' });
    expect(onError.mock.calls).toMatchObject([[{ code: 'cannot-start' }], [{ code: 'program-failed' }]]);
  });

  it('reports no errors on close', async () => {
    const onError = vi.fn();
    const agent = await agents.open({ programs: { missing }, giveUp: { restarts: 0, withinMs: 1000 }, onError });
    await nextEvent(agent, 'program-failed');
    onError.mockClear();
    await agent.close();
    expect(onError).not.toHaveBeenCalled();
  });

  it('emits no warning for a failure that an event listener receives', async () => {
    const warnings = catchWarnings();
    const agent = await agents.open({ programs: { missing }, giveUp: { restarts: 0, withinMs: 1000 } });
    await nextEvent(agent, 'program-failed');
    expect(warnings).toEqual([]);
  });

  it('reports a persistent problem once, and again when it recurs', async () => {
    const [directory, onError] = [agents.folder(), vi.fn()];
    const agent = await agents.open({ directory, onError });
    for (const times of [1, 2]) {
      rmSync(join(directory, 'requests'), { recursive: true });
      agent.setPrograms({});
      agent.setPrograms({});
      expect([onError.mock.calls.length, agent.status().problem]).toEqual([times, expect.stringContaining('ENOENT')]);
      mkdirSync(join(directory, 'requests'));
      agent.setPrograms({});
      expect(agent.status().problem).toBeNull();
    }
  });

  it('rejects a corrupt state file and releases the directory lock', async () => {
    const directory = agents.folder();
    writeFileSync(join(directory, 'versions.json'), '{"versions":');
    await expect(agents.open({ directory })).rejects.toMatchObject({ code: 'state-damaged' });
    rmSync(join(directory, 'versions.json'));
    await agents.open({ directory });
    await expect(agents.open({ directory })).rejects.toMatchObject({ code: 'agent-running' });
  });

  it('rejects missing versions, path traversal and unknown programs', async () => {
    const agent = await agents.open(versioned());
    expect(() => agent.deploy('4')).toThrow('put the version there first');
    for (const version of ['..', '1/../2', '']) expect(() => agent.deploy(version)).toThrow('the name of a folder');
    expect(() => agent.restart('web')).toThrow('program is "web"');
    agent.setPrograms({}, {});
    expect(() => agent.deploy('2')).toThrow('deploy through the fleet');
  });

  it('remembers the last deployed version across agent restarts', async () => {
    const options = { ...versioned(), onError: () => {} };
    const first = await agents.open(options);
    for (const version of ['2', '3']) {
      first.deploy(version);
      first.setPrograms({});
    }
    await first.leave();
    const second = await agents.open({ ...options, programs: { missing } });
    expect(second.status()).toMatchObject({ programs: [{ version: '3' }], rollout: { to: '3', phase: 'done' } });
  });

  it('assigns a version to a program named `constructor`', async () => {
    const agent = await agents.open({ ...versioned(), programs: { constructor: missing }, onError: () => {} });
    expect(agent.status().programs).toMatchObject([{ version: '1' }]);
  });

  it.each([
    ['does not rerun a job that exited by itself', false, false, 'exited'],
    ['reruns a job that the previous agent stopped', true, false, 'waiting'],
    ['reruns a job after a reboot', false, true, 'waiting'],
  ])('%s', async (_, stopped, hasBooted, state) => {
    const directory = agents.folder();
    await (await agents.open({ directory })).leave();
    if (hasBooted) writeJson(join(directory, 'session.json'), 'another start of the machine');
    const run = new RunFolders(join(directory, 'programs/job')).add(0, 1);
    writeJson(join(run, 'ended'), { code: 0, signal: null, stopped });
    const programs = { job: { ...missing, restart: 'temporary' as const } };
    const agent = await agents.open({ directory, programs, onError: () => {} });
    expect(agent.status().programs).toMatchObject([{ state }]);
  });

  it('emits `program-failed` once per program, even when other programs change', async () => {
    const agent = await agents.open({ giveUp: { restarts: 0, withinMs: 1000 } });
    const failed: string[] = [];
    agent.events(({ name, message }) => void (name === 'program-failed' && failed.push(message[0]!)));
    agent.setPrograms({ a: missing });
    agent.setPrograms({ a: missing, b: missing });
    expect(failed).toEqual(['a', 'b']);
  });

  it('does not restart a program when `setPrograms` leaves it unchanged', async () => {
    const [directory, giveUp] = [agents.folder(), { restarts: 0, withinMs: 1000 }];
    const agent = await agents.open({ directory, giveUp, onError: () => {} });
    agent.setPrograms({ missing });
    agent.setPrograms({ missing });
    expect(readdirSync(join(directory, 'programs/missing'))).toHaveLength(1);
  });

  it.each(['close', 'leave'] as const)(
    'is reported as stopped by `AgentClient` after `%s`, even while the process is alive',
    async (end) => {
      const options = versioned();
      const agent = await agents.open(options);
      agent.setPrograms({});
      const client = new AgentClient(options.directory);
      await agent[end]();
      expect(client.status().running).toBe(false);
      await expect(client.deploy('2')).rejects.toMatchObject({ code: 'no-agent' });
      (await agents.open(options)).setPrograms({});
      expect(client.status().running).toBe(true);
    },
  );

  it('handles `AgentClient` requests, except those that the client has aborted', async () => {
    const options = versioned();
    const agent = await agents.open(options);
    agent.setPrograms({});
    const client = new AgentClient(options.directory);
    const controller = new AbortController();
    const givenUp = client.deploy('2', { signal: controller.signal });
    controller.abort(new Error('enough'));
    await expect(givenUp).rejects.toThrow('enough');
    expect(readdirSync(join(options.directory, 'requests'))).toEqual([]);
    await expect(client.abort()).rejects.toMatchObject({ code: 'no-rollout' });
    await client.deploy('3');
    expect(client.status().rollout?.to).toBe('3');
  });

  it.each([
    ['succeeds', undefined, '2'],
    ['fails', 'the disk is full', undefined],
  ])('makes a client wait until a slow download %s', async (_, failure, deployed) => {
    const options = versioned();
    const agent = await agents.open(options);
    agent.setPrograms({});
    const download = Promise.withResolvers<void>();
    const fetch = vi.spyOn(agent, 'fetch').mockReturnValue(download.promise);
    const answer = vi.spyOn(AgentRequests.prototype, 'answer');
    onTestFinished(() => answer.mockRestore());
    const source = { url: 'https://shop.test/shop.tgz', sha256: 'a'.repeat(64) };
    const ended = new AgentClient(options.directory).deploy('2', source).catch((error: Error) => error.message);
    await expect.poll(() => answer.mock.calls.length).toBeGreaterThanOrEqual(2);
    expect(agent.status().rollout?.to).toBeUndefined();
    if (failure === undefined) download.resolve();
    else download.reject(new Error(failure));
    expect([await ended, agent.status().rollout?.to]).toEqual([failure, deployed]);
    expect(fetch.mock.calls).toEqual([['2', source]]);
  });

  it.each<[string, object]>([
    ['strategy', { strategy: 'some' }],
    ['version', { versions: '.' }],
    ['programs is', { programs: { '../a': missing } }],
    ['a.command', { programs: { a: { command: [] } } }],
    ['a.command', { programs: { a: { command: [''] } } }],
    ['a.command', { programs: { a: { command: ['./not-there', 'a\0'] } } }],
    ['a.cwd', { programs: { a: { ...missing, cwd: '' } } }],
    ['a.env', { programs: { a: { ...missing, env: { 'A\0': '' } } } }],
    ['gate', { gate: 'good' }],
    ['version', { version: 1 }],
    ['a.restart', { programs: { a: { ...missing, restart: 'always' } } }],
    ['a.ready', { programs: { a: { ...missing, ready: 'soon' } } }],
    ['a.env.PORT', { programs: { a: { ...missing, env: { PORT: 80 } } } }],
  ])('refuses an invalid option: %s', async (name, options) => {
    await expect(agents.open(options)).rejects.toMatchObject({
      code: 'invalid-option',
      message: expect.stringContaining(name),
    });
  });

  it.each<[string, unknown]>([
    ['programs is a text', 'web --password=hunter2'],
    ['programs.a is a text', { a: 'web --password=hunter2' }],
    ['a.command is a text', { a: { command: 'web --password=hunter2' } }],
    ['a.env is a text', { a: { ...missing, env: 'PASSWORD=hunter2' } }],
    ['a.env.PIN is a number', { a: { ...missing, env: { PIN: 987_654 } } }],
    ['a.env.PASSWORD is a text', { a: { ...missing, env: { PASSWORD: 'hunter2\0' } } }],
    ['a.ready is a text', { a: { ...missing, ready: 'htp://web/?token=hunter2' } }],
  ])('leaks no secret in the validation error "%s"', async (message, programs) => {
    const error = inspect(await agents.open({ programs: programs as never }).catch((error: unknown) => error));
    expect(error).toContain(message);
    expect(error).not.toMatch(/hunter2|987654/);
  });

  it.each(['./web --password hunter2', 'PASSWORD=hunter2'])(
    'leaks no secret when the executable is given as %s',
    async (name) => {
      const agent = await agents.open({ programs: { a: { command: [name] } } });
      const { message } = await nextEvent(agent, 'program-exited');
      expect([message.includes('hunter2'), message]).toEqual([
        false,
        expect.stringContaining('its own element of command'),
      ]);
    },
  );

  it('ignores `setPrograms` after close', async () => {
    const agent = await agents.open({});
    await agent.close();
    agent.setPrograms({ missing });
    expect(agent.status().programs).toEqual([]);
  });

  it('rejects `deploy` without `versions`, and `ready` after close', async () => {
    const agent = await agents.open({});
    expect(() => agent.deploy('2')).toThrow('have no versions');
    await agent.close();
    await expect(agent.ready()).rejects.toMatchObject({ code: 'closed' });
  });

  it.each([
    [{ programs: { web: { ...missing, stopMS: 1 } } }, 'stopMs'],
    [{ waits: { frstMs: 1 } }, 'firstMs'],
    [{ rollout: { canaryMS: 1 } }, 'canaryMs'],
    [{ giveUp: { restarts: 1, withinMs: 1, within: 1 } }, 'withinMs'],
  ])('refuses the misspelled key in %j', async (nested, meant) => {
    await expect(agents.open({ programs: { web: missing }, ...(nested as object) })).rejects.toThrow(`mean ${meant}?`);
  });
});

it('keeps the newest run folders even when run numbers reach two digits', () => {
  const folders = new RunFolders(agents.folder());
  const added = Array.from({ length: 12 }, () => folders.add(0, 4));
  expect(folders.list()).toEqual(added.slice(-4).reverse());
});

it('`parseNotice` sets a flag only for the value 1, and allows `=` in the status', () => {
  expect(parseNotice('READY=0\nLEADER=yes\nSTATUS=a=b\nREADY')).toEqual({ ready: false, leader: false, status: 'a=b' });
});

it("`AgentClient` requires an agent's folder, and detects a killed agent", () => {
  const directory = agents.folder();
  expect(() => new AgentClient(directory)).toThrow('the folder of an agent');
  writeJson(join(directory, 'status.json'), { agent: { pid: process.pid, startTicks: '0', boot: '' }, status: {} });
  expect(new AgentClient(directory).status().running).toBe(false);
});

it('an agent emits a warning for a failure when it has no listener', async () => {
  const warnings = catchWarnings();
  (await agents.open({})).setPrograms({ a: { ...missing, cwd: join(agents.folder(), 'none'), restart: 'temporary' } });
  expect(warnings).toMatchObject([{ message: expect.stringContaining('none does not exist') }]);
});

it("an agent releases the directory lock when a run's state is corrupt", async () => {
  const directory = agents.folder();
  const run = new RunFolders(join(directory, 'programs/job')).add(0, 1);
  writeFileSync(join(run, 'ended'), '{');
  await expect(agents.open({ directory })).rejects.toMatchObject({ code: 'state-damaged' });
  rmSync(run, { recursive: true });
  expect((await agents.open({ directory })).status().programs).toEqual([]);
});
