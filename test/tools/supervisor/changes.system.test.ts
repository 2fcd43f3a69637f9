import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Agent, AgentOptions, ProgramOptions } from '../../../src/entries/supervisor.ts';
import { Agents, shell, statusOf } from './agents.ts';
import { FleetChangeFixture } from './changes-setup.ts';

const agents = new Agents();
const QUICK = { canaryMs: 0, settleMs: 0, watchMs: 0 };

/** Sets up three programs that log each start, and exit immediately when `X` is `bad`. */
function setUpPrograms(more: Partial<AgentOptions> = {}) {
  const log = join(agents.folder(), 'log');
  const script = `echo $QUORATE_PROGRAM $X $QUORATE_VERSION >>${log}; [ $X != bad ] || exit 1
    echo READY=1 >"$QUORATE_NOTIFY"; exec sleep 1000`;
  const programs = (X: string, own: Partial<ProgramOptions> = {}): Record<string, ProgramOptions> => {
    const program = { command: shell(script), ready: 'message', env: { X, Y: '1' }, ...own };
    return { a: program, b: program, c: program };
  };
  const directory = agents.folder();
  let fewest = 3;
  return {
    directory,
    programs,
    /** The starts after the first three. */
    starts: () => readFileSync(log, 'utf8').trimEnd().split('\n').slice(3),
    fewest: () => fewest,
    async open(options: Partial<AgentOptions>): Promise<Agent> {
      const agent = await agents.open({ directory, rollout: QUICK, ...more, ...options });
      const ready = (): number => agent.status().programs.filter(({ state }) => state === 'ready').length;
      agent.events(({ name }) => void (name === 'program-exited' && (fewest = Math.min(fewest, ready()))));
      return agent;
    },
  };
}

const phase = (agent: Agent) => expect.poll(() => agent.status().change?.phase);

describe('changing program options', () => {
  it('restarts the programs one at a time', async () => {
    const { open, programs, starts, fewest } = setUpPrograms();
    const agent = await open({ programs: programs('old') });
    await agent.ready();
    agent.setPrograms(programs('new'));
    await phase(agent).toBe('done');
    expect([starts(), fewest()]).toEqual([['a new', 'b new', 'c new'], 2]);
  });

  it('does not restart programs whose options are unchanged', async () => {
    const { open, programs, starts } = setUpPrograms({ rollout: { ...QUICK, canaryMs: 600_000 } });
    const agent = await open({ programs: programs('old') });
    await agent.ready();
    agent.setPrograms({ ...programs('old'), c: programs('new').c! });
    await phase(agent).toBe('done');
    expect(starts()).toEqual(['c new']);
  });

  it('restarts nothing when the changed options do not require a restart', async () => {
    const { open, programs } = setUpPrograms();
    const agent = await open({ programs: programs('old') });
    await agent.ready();
    const before = agent.status();
    const own = { stopMs: 5, restart: 'transient', ready: 'started', env: { Y: '1', X: 'old' } } as const;
    agent.setPrograms(programs('old', own));
    expect(agent.status()).toEqual(before);
    await agent.leave();
    const second = await open({ programs: programs('old', own) });
    await second.ready();
    expect(second.status()).toEqual(before);
  });

  it('rolls back and reports an error when the canary fails', async () => {
    const onError = vi.fn();
    const { open, programs, starts, fewest } = setUpPrograms({ onError });
    const agent = await open({ programs: programs('old') });
    await agent.ready();
    agent.setPrograms(programs('bad'));
    await phase(agent).toBe('reverted');
    expect([[...new Set(starts())], fewest()]).toEqual([['a bad', 'a old'], 2]);
    expect(onError.mock.calls).toMatchObject([[{ code: 'change-undone', message: /a ended 2 times/ }]]);
  });

  it('can roll back to the saved options after the agent restarts', async () => {
    const { open, programs, starts, directory } = setUpPrograms({ gate: () => 'unknown', onError: () => {} });
    const first = await open({ programs: programs('old') });
    await first.ready();
    first.setPrograms(programs('new'));
    await expect.poll(() => first.status().change?.waitsFor).toContain('the gate');
    await first.leave();
    const second = await open({ programs: programs('new'), gate: () => 'bad' });
    await phase(second).toBe('reverted');
    expect([starts(), statSync(join(directory, 'changes.json')).mode & 0o777]).toEqual([['a new', 'a old'], 0o600]);
    await second.close();
    expect(existsSync(join(directory, 'changes.json'))).toBe(false);
  });

  it.each(['this', 'an older'])(
    'restarts only the canary at first when the previous agent ran %s release',
    async (of) => {
      const server = createServer((_, response) => response.end()).listen(0, '127.0.0.1');
      onTestFinished(() => server.close().closeAllConnections());
      await once(server, 'listening');
      const own = { ready: `http://127.0.0.1:${(server.address() as AddressInfo).port}/` };
      const { open, programs, starts, fewest, directory } = setUpPrograms({ gate: () => 'unknown' });
      const first = await open({ programs: programs('old', own) });
      await first.ready();
      await first.leave();
      if (of !== 'this') rmSync(join(directory, 'changes.json'));
      const second = await open({ programs: programs('new', own) });
      await expect.poll(() => second.status().change?.waitsFor).toContain('the gate');
      await expect.poll(starts).toEqual(['a new']);
      expect([statusOf(second, 'b').run, fewest()]).toEqual([expect.stringContaining('/b/1-'), 2]);
    },
  );

  it('restarts the programs one at a time when a new agent has a different initial version', async () => {
    const versions = agents.folder();
    for (const version of ['1', '2']) mkdirSync(join(versions, version));
    const { open, programs, starts, fewest } = setUpPrograms({ versions });
    const first = await open({ programs: programs('old'), version: '1' });
    await first.ready();
    await first.leave();
    await phase(await open({ programs: programs('old'), version: '2' })).toBe('done');
    expect([starts(), fewest()]).toEqual([['a old 2', 'b old 2', 'c old 2'], 2]);
  });
});

describe('a plan that restarts programs', () => {
  it('is rolled back when the canary never becomes ready, and retried only if set again', async () => {
    const scene = new FleetChangeFixture();
    await scene.begin();
    await scene.plan('bad');
    expect([scene.starts, scene.errors]).toMatchObject([['a bad 1', 'a old 1'], [{ code: 'change-undone' }]]);
    await scene.plan('bad');
    await scene.plan('old');
    expect([scene.starts.length, scene.fewestReady]).toEqual([4, 2]);
    expect(await scene.change()).toMatchObject({ phase: 'done' });
  });

  it('passes the running version to the gate, and rolls back on a `bad` verdict', async () => {
    const asked = new Set<string>();
    const scene = new FleetChangeFixture({ gate: (version) => (asked.add(version), 'bad') });
    await scene.begin('old');
    await scene.plan('new', 60_000, {}, '7');
    expect([scene.starts, [...asked]]).toEqual([['a new 7', 'a old 1'], ['7']]);
  });

  it('rolls back to the last fully applied plan, not to the unfinished plan that it replaced', async () => {
    const scene = new FleetChangeFixture();
    await scene.begin();
    await scene.plan('new', 3000);
    await scene.plan('bad');
    expect(scene.starts).toEqual(['a new 1', 'a bad 1', 'a old 1']);
  });

  it('waits while a restart would break the majority, and can be aborted', async () => {
    const scene = new FleetChangeFixture();
    const members = await scene.begin();
    await scene.settled(members[2]!.close());
    await scene.plan('new');
    expect([scene.starts, (await scene.change())?.waitsFor]).toEqual([[], expect.stringContaining('c/web')]);
    await scene.settled(scene.fleet.abort());
    await scene.clock.run(60_000);
    expect([scene.starts, (await scene.change())?.phase]).toEqual([[], 'reverted']);
  });
});
