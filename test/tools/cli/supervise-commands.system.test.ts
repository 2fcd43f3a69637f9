import { spawn, type ChildProcess } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterEach, describe, expect, it } from 'vitest';
import { openStore } from '../../../src/entries/coordination/node.ts';
import { AgentClient } from '../../../src/entries/supervisor.ts';
import { runCommand } from '../../../src/tools/cli/run.ts';
import { readProcess } from '../../../src/tools/supervisor/run/processes.ts';
import { budget, isThorough } from '../../support/budget.ts';
import { bundledForTests } from '../../e2e/process/bundle.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { Agents } from '../supervisor/agents.ts';
import { quorate } from './in-process.ts';

const agents = new Agents();
const program = bundledForTests(['src/tools/cli/main.ts']);
const running: ChildProcess[] = [];

afterEach(async () => {
  for (const child of running.splice(0)) {
    if (child.exitCode !== null || child.signalCode !== null) continue;
    child.kill('SIGTERM');
    await once(child, 'exit');
  }
});

/** A configuration with two versions of two programs. */
function configure(changes: object = {}): { folder: string; config: string } {
  const folder = agents.folder();
  for (const version of ['1', '2']) mkdirSync(join(folder, 'versions', version), { recursive: true });
  const config = join(folder, 'supervisor.json');
  const sleeps = { command: ['sleep', '1000'] };
  const options = {
    directory: 'state',
    versions: 'versions',
    version: '1',
    programs: { a: sleeps, b: sleeps },
    rollout: { canaryMs: 100, settleMs: 0, watchMs: 300 },
    gateMs: 50,
  };
  writeFileSync(config, JSON.stringify({ ...options, ...changes }));
  return { folder, config };
}

/** Starts `quorate supervise` as a process. */
function supervise(config: string, env: NodeJS.ProcessEnv = {}) {
  const child = spawn(process.execPath, [program('main'), 'supervise', config, '--json'], {
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  running.push(child);
  const messages: string[] = [];
  const lines = createInterface({ input: child.stdout }).on('line', (line) => {
    messages.push((JSON.parse(line) as { message: string }).message);
  });
  const said = async (message: string): Promise<void> => {
    while (!messages.includes(message)) await once(lines, 'line');
  };
  return { child, said };
}

describe('quorate supervise', () => {
  it('runs programs until SIGTERM, and stops them', async () => {
    const { config } = configure();
    const { child, said } = supervise(config);
    await said('a is ready');
    await said('b is ready');
    const { out } = await quorate('deploy', 'status', '--config', config, '--json');
    const { programs } = JSON.parse(out) as { programs: { pid: number }[] };
    child.kill('SIGTERM');
    await said('all programs have stopped');
    for (const { pid } of programs) expect(() => process.kill(pid, 0)).toThrow('ESRCH');
  });

  it('reloads the programs from the configuration on SIGHUP', async () => {
    const { config } = configure();
    const { child, said } = supervise(config);
    await said('a is ready');
    const { programs, ...others } = JSON.parse(readFileSync(config, 'utf8')) as { programs: object };
    writeFileSync(config, JSON.stringify({ ...others, programs: { ...programs, c: { command: ['sleep', '1000'] } } }));
    child.kill('SIGHUP');
    await said('c is ready');
  });

  it('exits on SIGUSR2 and leaves the programs running for the next agent', async () => {
    const { config } = configure();
    const pids = async (): Promise<unknown> => {
      const { out } = await quorate('deploy', 'status', '--config', config, '--json');
      return (JSON.parse(out) as { programs: { pid: number }[] }).programs.map(({ pid }) => pid);
    };
    const first = supervise(config);
    await Promise.all([first.said('a is ready'), first.said('b is ready')]);
    const before = await pids();
    first.child.kill('SIGUSR2');
    await first.said('the agent has stopped, and its programs keep running');
    await once(first.child, 'exit');
    const second = supervise(config);
    await Promise.all([second.said('a is ready'), second.said('b is ready')]);
    expect(await pids()).toEqual(before);
  });

  // `systemd-notify` is replaced by a script that logs its arguments.
  it('sends READY, WATCHDOG and STOPPING notifications to systemd', async () => {
    const { folder, config } = configure();
    const fake = join(folder, 'systemd-notify');
    writeFileSync(fake, `#!/bin/sh\necho "$@" >>${folder}/told\n`);
    chmodSync(fake, 0o755);
    const path = `${folder}:${process.env.PATH}`;
    const { child, said } = supervise(config, { PATH: path, NOTIFY_SOCKET: '/none', WATCHDOG_USEC: '100000' });
    await said('a is ready');
    const told = (): string => readFileSync(join(folder, 'told'), 'utf8');
    await expect.poll(told).toContain('WATCHDOG=1');
    child.kill('SIGTERM');
    await said('all programs have stopped');
    await expect.poll(told).toContain('STOPPING=1');
    expect(told()).toContain('READY=1');
  });

  it.each([
    [['supervise', '/none/supervisor.json'], 'CONFIG is "/none/supervisor.json"; it must be a file with JSON (ENOENT'],
    [['supervise', 'a', 'b'], 'supervise takes one argument, found a b'],
    [['deploy'], 'deploy needs a VERSION'],
  ])('refuses %j with exit code 2', async (args, message) => {
    const { code, error } = await quorate(...args);
    expect({ code, error }).toEqual({ code: 2, error: expect.stringContaining(message) });
  });

  it('refuses an unknown configuration key with exit code 2', async () => {
    const { config } = configure({ programs: { a: { command: ['sleep', '1000'], restarts: 3 } } });
    const { code, error } = await quorate('supervise', config);
    expect({ code, error }).toEqual({
      code: 2,
      error: expect.stringContaining('programs.a.restarts (it belongs in giveUp)'),
    });
  });

  it('stops the programs it has started when the fleet configuration is invalid', async () => {
    const fleet = { name: 'shop', host: 'h1', members: { s: '127.0.0.1:1' }, secretFile: '/none' };
    const { folder, config } = configure({ programs: undefined, fleet });
    mkdirSync(join(folder, 'state'));
    writeFileSync(join(folder, 'state/programs.json'), JSON.stringify({ web: { command: ['sleep', '1000'] } }));
    expect(await once(supervise(config).child, 'exit')).toEqual([1, null]);
    expect(new AgentClient(join(folder, 'state')).status()).toMatchObject({ running: false, programs: [] });
  });

  it('prints help with --help', async () => {
    expect((await quorate('supervise', '--help')).out).toContain('quorate deploy VERSION');
  });
});

describe('quorate deploy', () => {
  it.runIf(isThorough)('upgrades the programs and prints the progress', async () => {
    // The command polls and can miss a short step, so the gate blocks until this step has been printed.
    const shown = join(agents.folder(), 'shown');
    const { config } = configure({ gate: ['sh', '-c', 'test -e "$0" || exit 75', shown] });
    await supervise(config).said('b is ready');
    let out = '';
    const print = (text: string): void => {
      out += text;
      if (text.includes('waits for the gate, which cannot say yet')) writeFileSync(shown, '');
    };
    expect(await runCommand(['deploy', '2', '--config', config], { out: print, error: print })).toBe(0);
    expect(out).toMatch(/all programs run 2\n$/);
    expect((await quorate('deploy', 'status', '--config', config)).out).toMatch(/^a +ready +2 /m);
  });

  it('keeps its process alive until the upgrade is over', async () => {
    const { config } = configure();
    await supervise(config).said('b is ready');
    const child = spawn(process.execPath, [program('main'), 'deploy', '2', '--config', config], { stdio: 'ignore' });
    running.push(child);
    expect(await once(child, 'exit')).toEqual([0, null]);
  });

  it('rolls back and exits with 1 when the gate reports a bad version', async () => {
    const { config } = configure({ gate: ['sh', '-c', 'exit 1'] });
    await supervise(config).said('b is ready');
    const { code, out } = await quorate('deploy', '2', '--config', config);
    expect(code).toBe(1);
    expect(out).toMatch(/the upgrade to 2 was rolled back: the gate reported that it is bad\n$/);
    expect((await quorate('deploy', 'status', '--config', config)).out).toMatch(/^a +ready +1 /m);
  });

  it.runIf(isThorough)('says why the gate cannot run', async () => {
    const { folder, config } = configure({ gate: ['./gate.sh', '--password=hunter2'] });
    writeFileSync(join(folder, 'gate.sh'), '#!/bin/sh\n', { mode: 0o644 });
    await supervise(config).said('b is ready');
    const { out } = await quorate('deploy', '2', '--config', config);
    expect(out).toMatch(/was rolled back: the gate failed 5 times in a row: .*gate.sh is not executable \(EACCES\)/);
    expect(out).not.toContain('hunter2');
  });

  const ends = ['its answer', 'SIGTERM', 'SIGKILL'] as const;
  it.each(ends.slice(0, budget(1, 3)))('leaves no gate processes running after %s', async (end) => {
    const check = `sh -c 'trap "" TERM; echo $$ >>pids; exec sleep 1000' &`;
    const wait = end === 'its answer' ? 'until [ -e go ]; do sleep 0.05; done; exit 75' : 'wait';
    const gate = ['sh', '-c', `env -i ${check} setsid ${check} ${wait}`];
    const { folder, config } = configure({ gate, gateMs: 600_000 });
    const { child, said } = supervise(config);
    await said('b is ready');
    await new AgentClient(join(folder, 'state')).deploy('2');
    const file = join(folder, 'pids');
    const pids = (): number[] => (existsSync(file) ? readFileSync(file, 'utf8').trim().split('\n').map(Number) : []);
    await expect.poll(pids).toHaveLength(2);
    if (end === 'its answer') writeFileSync(join(folder, 'go'), '');
    else child.kill(end);
    await expect.poll(() => pids().filter((pid) => (readProcess(pid)?.state ?? 'Z') !== 'Z')).toEqual([]);
    // The new agent stops the programs after the test.
    if (end === 'SIGKILL') await supervise(config).said('b is ready');
  });

  it('`status` shows a rollout of new options, and `abort` rolls it back', async () => {
    const { config } = configure({ gate: ['sh', '-c', 'exit 75'] });
    const { child, said } = supervise(config);
    await said('b is ready');
    writeFileSync(config, readFileSync(config, 'utf8').replaceAll('"1000"', '"2000"'));
    child.kill('SIGHUP');
    await said('change 1 of the options is under way');
    const status = async (): Promise<string> => (await quorate('deploy', 'status', '--config', config)).out;
    await expect.poll(status).toContain('change 1 of the options is under way; waits for the gate');
    const out = expect.stringContaining('change 1 of the options was rolled back: an operator aborted it');
    expect(await quorate('deploy', 'abort', '--config', config)).toMatchObject({ code: 0, out });
  });

  it("escapes control characters in a program's status message", async () => {
    const script = String.raw`printf 'READY=1\nSTATUS=\033[2J\r\n' >"$QUORATE_NOTIFY"; exec sleep 1000`;
    const { config } = configure({ programs: { a: { command: ['sh', '-c', script], ready: 'message' } } });
    await supervise(config).said('a is ready');
    expect((await quorate('deploy', 'status', '--config', config)).out).toContain(String.raw`\u001b[2J\r`);
  });

  it('`abort` rolls back an upgrade that is waiting for the gate', async () => {
    const { config } = configure({ gate: ['sh', '-c', 'exit 75'] });
    await supervise(config).said('b is ready');
    const deployed = quorate('deploy', '2', '--config', config);
    const status = async (): Promise<string> => (await quorate('deploy', 'status', '--config', config)).out;
    await expect.poll(status).toContain('waits for the gate, which cannot say yet');
    expect(await quorate('deploy', 'abort', '--config', config)).toMatchObject({ code: 0, error: '' });
    expect((await deployed).code).toBe(1);
  });

  it.runIf(isThorough)(
    'pauses an upgrade when the agent is killed, and resumes it when a new agent starts',
    async () => {
      const { config } = configure({ rollout: { canaryMs: 1500, settleMs: 0, watchMs: 0 } });
      const first = supervise(config);
      await first.said('b is ready');
      const lines = new EventEmitter();
      const say = (text: string): void => void lines.emit(text.includes('; paused') ? 'still' : 'other', text);
      const standsStill = once(lines, 'still');
      const deployed = runCommand(['deploy', '2', '--config', config], { out: say, error: say });
      await first.said('a starts with version 2');
      first.child.kill('SIGKILL');
      await once(first.child, 'exit');
      const { code, out } = await quorate('deploy', 'status', '--config', config);
      expect({ code, out }).toEqual({ code: 1, out: expect.stringContaining('NO AGENT RUNS') });
      expect(await standsStill).toEqual([expect.stringContaining('paused, because no agent is running')]);
      supervise(config);
      expect(await deployed).toBe(0);
    },
  );

  it.runIf(isThorough).each([
    ['3', 'no-such-version'],
    ['../2', 'invalid-option'],
  ])('refuses the version %s', async (version, reason) => {
    const { config } = configure();
    await supervise(config).said('a is ready');
    const { error } = await quorate('deploy', version, '--config', config);
    expect(error).toContain(`[${reason}]`);
  });

  it('exits with 2 when the configuration has no `directory`', async () => {
    const { config } = configure({ directory: undefined });
    expect(await quorate('deploy', 'status', '--config', config)).toMatchObject({
      code: 2,
      error: expect.stringContaining('directory is undefined; it must be the folder where the agent keeps its state'),
    });
  });

  it.runIf(isThorough)('`status` prints only `NO AGENT RUNS` after the agent has stopped', async () => {
    const { config } = configure();
    const { child, said } = supervise(config);
    await said('a is ready');
    child.kill('SIGTERM');
    await once(child, 'exit');
    const { out } = await quorate('deploy', 'status', '--config', config);
    expect(out).toBe('NO AGENT RUNS: start it with quorate supervise\n');
  });

  it('fails with an explanation when no agent is running', async () => {
    const { config } = configure();
    expect((await quorate('deploy', '2', '--config', config)).error).toContain(
      'start one with openAgent or quorate supervise',
    );
    const { child, said } = supervise(config);
    await said('a is ready');
    child.kill('SIGTERM');
    await once(child, 'exit');
    expect((await quorate('deploy', '2', '--config', config)).error).toContain('[no-agent]');
  });
});

describe('quorate deploy with a fleet', () => {
  it('applies a plan, upgrades the programs and shows their status per host', async () => {
    const [port] = await freePorts(1);
    const members = { s: `127.0.0.1:${port}` };
    const { folder, config } = configure({
      programs: undefined,
      fleet: { name: 'shop', host: 'h1', members, cluster: 'restored' },
    });
    await using store = await openStore({ id: 's', members, cluster: 'restored', directory: join(folder, 'store') });
    await store.ready();
    const plan = join(folder, 'plan.json');
    writeFileSync(
      plan,
      JSON.stringify({ version: '1', programs: { web: { command: ['sleep', '1000'], hosts: ['h1'] } } }),
    );
    const { said } = supervise(config);
    expect(await quorate('deploy', 'plan', plan, '--config', config)).toMatchObject({ code: 0, error: '' });
    await said('web is ready');
    const { code, out } = await quorate('deploy', '2', '--config', config);
    expect({ code, out }).toEqual({ code: 0, out: expect.stringMatching(/all programs run 2\n$/) });
    expect((await quorate('deploy', 'status', '--config', config)).out).toMatch(/^h1 +web +ready +2$/m);
  });
});
