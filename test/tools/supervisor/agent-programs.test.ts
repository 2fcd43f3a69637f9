import fs, { existsSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../../src/entries/core.ts';
import { AgentClient, type Agent, type AgentOptions, type ProgramOptions } from '../../../src/entries/supervisor.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { Mailbox } from '../../../src/tools/supervisor/agent/state-files.ts';
import type { Exit } from '../../../src/tools/supervisor/restarts/supervision.ts';
import { Run } from '../../../src/tools/supervisor/run/run.ts';
import { Agents, statusOf } from './agents.ts';

const agents = new Agents();
const { signal } = new AbortController();

/** A program for each letter. */
function programsOf(names: string, command = 'old', more: Partial<ProgramOptions> = {}) {
  return Object.fromEntries([...names].map((name) => [name, { command: [command], ...more }]));
}

/** Runs successive agents on one state folder, in virtual time. Program runs are mocked and take 50 ms to stop. */
class Host {
  readonly clock = new VirtualClock();
  readonly directory = agents.folder();
  readonly errors: unknown[] = [];
  readonly #versions = agents.folder();
  readonly #steps: string[] = [];
  readonly #runs = new Map<string, Run>();
  readonly #exits = new Map<string, (exit: Exit) => void>();
  #agent: Agent | undefined;

  constructor() {
    for (const version of '123') mkdirSync(join(this.#versions, version));
    vi.spyOn(systemClock, 'now').mockImplementation(() => this.clock.now());
    vi.spyOn(systemClock, 'after').mockImplementation((ms, callback) => this.clock.after(ms, callback));
    vi.spyOn(Run, 'adopt').mockImplementation(async (directory) => this.#runs.get(directory)!);
    vi.spyOn(Run, 'start').mockImplementation(({ directory, command, env }) => {
      const name = env['QUORATE_PROGRAM']!;
      this.#steps.push(`+${name}:${command[0]}${env['QUORATE_VERSION']}`);
      const ended = new Promise<Exit>((resolve) => this.#exits.set(name, resolve));
      const stop = (): void => {
        this.#steps.push(`-${name}`);
        this.clock.after(50, () => this.exit(name, 0));
      };
      const run = { directory, id: { pid: 7 }, wasStopped: false, ended: () => ended, stop } as never;
      this.#runs.set(directory, run);
      return run;
    });
    agents.onEnd(async () => this.#agent?.leave());
    vi.spyOn(fs, 'fsyncSync').mockReturnValue(); // fsync would dominate the test time
    syncBuiltinESMExports();
    onTestFinished(() => {
      vi.restoreAllMocks();
      syncBuiltinESMExports();
    });
  }

  async open(options: Partial<AgentOptions> = {}): Promise<Agent> {
    await this.#agent?.leave();
    this.#agent = await agents.open({
      directory: this.directory,
      versions: this.#versions,
      version: '1',
      rollout: { canaryMs: 500, settleMs: 0, watchMs: 0, readyMs: 500 },
      onError: (error) => this.errors.push(error),
      ...options,
    });
    return this.#agent;
  }

  /** Opens the first agent and waits until programs a, b and c are ready. */
  async begin(options: Partial<AgentOptions> = {}): Promise<Agent> {
    const agent = await this.open({ programs: programsOf('abc'), ...options });
    await this.steps(300);
    return agent;
  }

  exit(name: string, code: number): void {
    this.#exits.get(name)!({ code, signal: null });
  }

  /**
   * Advances the clock and returns the starts and stops: `-a` means a was stopped, and `+a:old2` means a was started
   * with command `old` at version 2.
   */
  async steps(ms = 1500): Promise<string> {
    await this.clock.run(ms);
    return this.#steps.splice(0).join(' ');
  }
}

describe('an agent', () => {
  it('restarts a crashed program as soon as its backoff ends, and emits events for the restart', async () => {
    const host = new Host();
    const agent = await host.begin({ waits: { atOnce: 0, firstMs: 130 } });
    const messages: string[] = [];
    agent.events(() => messages.push('removed'))();
    agent.events(({ message }) => messages.push(message));
    host.exit('b', 3);
    expect([await host.steps(129), await host.steps(1), await host.steps(100)]).toEqual(['', '+b:old1', '']);
    expect(messages).toEqual(['b ended with code 3', 'b starts with version 1', 'b is ready']);
    expect(statusOf(agent, 'b')).toMatchObject({ pid: 7, ends: 1, lastEnd: { code: 3 } });
  });

  it("restarts a program on an operator's command, and keeps only `keepRuns` run folders", async () => {
    const host = new Host();
    const agent = await host.begin({ keepRuns: 2 });
    for (let round = 0; round < 2; round++) {
      agent.commands['restart']!.run({ program: 'b' }, signal);
      expect(await host.steps(50)).toBe('-b +b:old1');
    }
    expect(readdirSync(join(host.directory, 'programs/b'))).toHaveLength(2);
  });

  it.each([
    ['has exited', 'j'],
    ['was stopped with a program that crashed', 'a'],
  ])('is ready although a temporary program %s', async (_, name) => {
    const host = new Host();
    const programs = { ...programsOf('a'), ...programsOf('j', 'job', { restart: 'temporary', ready: 'message' }) };
    const agent = await host.begin({ programs, strategy: 'rest' });
    const settled = vi.fn();
    agent.ready().then(settled, settled);
    await host.steps(100);
    expect(settled).not.toHaveBeenCalled();
    host.exit(name, 1);
    await host.steps(300);
    expect(settled.mock.calls).toEqual([[undefined]]);
  });

  it('`close` waits for all programs to stop, then deletes their saved options', async () => {
    const host = new Host();
    const closed = (await host.begin({ strategy: 'rest' })).close();
    expect(await host.steps()).toBe('-c -b -a');
    await closed;
    expect(['session.json', 'changes.json'].filter((file) => existsSync(join(host.directory, file)))).toEqual([]);
  });

  it('calling `leave` resolves a pending `close` and keeps the state file for the next agent', async () => {
    const host = new Host();
    const agent = await host.begin();
    const closed = vi.fn();
    void agent.close().then(closed);
    await agent.leave();
    await host.steps();
    expect([closed.mock.calls.length, existsSync(join(host.directory, 'changes.json'))]).toEqual([1, true]);
  });

  it('starts and stops no programs after `leave`', async () => {
    const host = new Host();
    const agent = await host.begin();
    await agent.leave();
    host.exit('a', 1);
    agent.restart('b');
    agent.setPrograms(programsOf('d'), {});
    expect([await host.steps(), existsSync(join(host.directory, 'programs.json'))]).toEqual(['', false]);
    await expect(agent.ready()).rejects.toMatchObject({ code: 'closed' });
  });

  it('rejects an unknown request type', async () => {
    const host = new Host();
    await host.open();
    const answered = new Mailbox(host.directory).ask('a', { type: 'pause' });
    await host.steps(0);
    expect(answered()).toMatchObject({ ok: false, code: 'unknown-request' });
  });
});

describe('an upgrade', () => {
  it('upgrades the leader last', async () => {
    const host = new Host();
    const agent = await host.begin();
    writeFileSync(join(statusOf(agent, 'a').run!, 'notice'), 'READY=1\nLEADER=1');
    agent.commands['deploy']!.run({ version: '2' }, signal);
    expect(await host.steps()).toBe('-b +b:old2 -c +c:old2 -a +a:old2');
    expect([agent.status().rollout?.phase, statusOf(agent, 'a').version]).toEqual(['done', '2']);
  });

  it('rolls back when aborted, and cancels the pending gate check', async () => {
    const host = new Host();
    const gate = vi.fn((_version: string, _signal: AbortSignal) => new Promise<never>(() => {}));
    const agent = await host.begin({ gate });
    agent.deploy('2');
    expect(await host.steps()).toBe('-a +a:old2');
    agent.commands['abort']!.run({}, signal);
    expect(await host.steps(300)).toBe('-a +a:old1');
    expect(gate.mock.calls.map(([version, { aborted }]) => [version, aborted])).toEqual([['2', true]]);
    expect(() => agent.abort()).toThrow('no upgrade is under way');
  });

  it('rolls back when the canary crashes twice', async () => {
    const host = new Host();
    const agent = await host.begin();
    agent.deploy('2');
    for (let crash = 0; crash < 2; crash++) {
      await host.steps(200);
      host.exit('a', 1);
    }
    expect([await host.steps(0), agent.status().rollout?.reason]).toEqual(['+a:old1', 'a ended 2 times in a row']);
  });

  it.each([
    [0, 'done'],
    [1, 'reverted'],
  ])('when a one-off job exits with %i, the upgrade is %s', async (code, phase) => {
    const host = new Host();
    const agent = await host.begin({ programs: programsOf('j', 'job', { restart: 'temporary', ready: 'message' }) });
    agent.deploy('2');
    await host.steps(200);
    host.exit('j', code);
    await host.steps();
    expect(agent.status().rollout?.phase).toBe(phase);
  });
});

describe('a change of options', () => {
  it('restarts only the changed programs, and does not wait for a job that has failed', async () => {
    const host = new Host();
    const others = { ...programsOf('a'), ...programsOf('j', 'job', { restart: 'temporary' }) };
    const agent = await host.begin({ programs: { ...others, ...programsOf('bc') } });
    host.exit('j', 1);
    await host.steps(0);
    agent.setPrograms({ ...others, ...programsOf('bc', 'new') });
    expect([await host.steps(300), await host.steps()]).toEqual(['-b +b:new1', '-c +c:new1']);
    expect(agent.status().change?.phase).toBe('done');
  });

  it('is rolled back and reported when the canary does not become ready', async () => {
    const host = new Host();
    (await host.begin()).setPrograms(programsOf('abc', 'new', { ready: 'message' }));
    expect([await host.steps(), host.errors]).toMatchObject(['-a +a:new1 -a +a:old1', [{ code: 'change-undone' }]]);
  });

  it('applies immediately when set by a fleet, and is saved in owner-only files', async () => {
    const host = new Host();
    (await host.begin()).setPrograms({ ...programsOf('ab'), ...programsOf('c', 'new') }, { b: '3' });
    expect(await host.steps(50)).toBe('-b -c +b:old3 +c:new1');
    for (const file of ['programs.json', 'changes.json'])
      expect(statSync(join(host.directory, file)).mode & 0o77).toBe(0);
    await host.open();
    expect(await host.steps(300)).toBe('');
  });
});

describe('a restarted agent', () => {
  it('adopts running programs, and stops programs that are no longer configured', async () => {
    const host = new Host();
    await host.begin();
    await host.open({ programs: programsOf('ab') });
    expect(await host.steps(100)).toBe('-c');
    host.exit('b', 1);
    expect(await host.steps(0)).toBe('+b:old1');
  });

  it.each(['has', 'has lost'])(
    'rolls out new options one program at a time, whether or not the old options were saved (agent %s them)',
    async (how) => {
      const host = new Host();
      await host.begin();
      if (how === 'has lost') writeFileSync(join(host.directory, 'changes.json'), 'null');
      await host.open({ programs: programsOf('abc', 'new') });
      expect([await host.steps(300), await host.steps()]).toEqual(['-a +a:new1', '-b +b:new1 -c +c:new1']);
    },
  );

  it.each(['runs', 'has finished'])('reruns a job that %s when the stored version has changed', async (how) => {
    const host = new Host();
    const programs = programsOf('j', 'job', { restart: 'temporary' });
    await host.begin({ programs });
    if (how === 'has finished') host.exit('j', 0);
    await host.steps(0);
    writeFileSync(join(host.directory, 'versions.json'), JSON.stringify({ versions: { j: '2' }, rollout: null }));
    await host.open({ programs });
    expect(await host.steps(50)).toContain('+j:job2');
  });

  it('waits for the ready URLs to respond before applying new options', async () => {
    const host = new Host();
    vi.spyOn(globalThis, 'fetch').mockImplementation(
      () => new Promise((resolve) => host.clock.after(250, () => resolve(new Response()))),
    );
    const more = { ready: 'http://mock.invalid' };
    await host.begin({ programs: programsOf('abc', 'old', more) });
    await host.open({ programs: programsOf('abc', 'new', more) });
    expect([await host.steps(200), await host.steps(200)]).toEqual(['', '-a +a:new1']);
  });
});

it.each(['failed', 'unknown'])(
  'an unanswered `AgentClient` request times out after 10 s with the outcome %s',
  async (outcome) => {
    const host = new Host();
    await host.begin({ programs: {} });
    vi.spyOn(Mailbox.prototype, 'answer').mockReturnValue();
    vi.spyOn(Mailbox.prototype, 'withdraw').mockReturnValue(outcome === 'failed');
    const failed = vi.fn();
    new AgentClient(host.directory).abort().catch(failed);
    host.clock.advance(9980);
    await host.steps(19);
    expect(failed).not.toHaveBeenCalled();
    await host.steps(1);
    expect(failed.mock.calls).toMatchObject([[{ code: 'timeout', outcome }]]);
  },
);
