import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { openAgent } from '../../../src/entries/supervisor.ts';
import { Agents, countProcesses, nextEvent, outputOf, shell, statusOf, WRITER_PROCESSES } from './agents.ts';

const agents = new Agents();
const SLEEP = 'exec sleep 1000';

describe('an agent with real programs', () => {
  it('writes the output of each run to a separate file', async () => {
    const agent = await agents.open({ programs: { a: { command: shell(`echo one; echo two >&2; ${SLEEP}`) } } });
    await agent.ready();
    const { run } = statusOf(agent, 'a');
    expect(run).toMatch(/\/programs\/a\/1-\d{4}-\d\d-\d\dT/);
    await expect.poll(() => outputOf(run!)).toBe('one\ntwo\n');
    agent.restart('a');
    await nextEvent(agent, 'program-ready');
    expect(statusOf(agent, 'a').run).toMatch(/\/programs\/a\/2-/);
  });

  it('with `ready: message`, waits for READY=1 before treating a program as ready', async () => {
    const folder = agents.folder();
    const script = `until [ -e ${folder}/go ]; do sleep 0.01; done; echo READY=1 >"$QUORATE_NOTIFY"; ${SLEEP}`;
    const agent = await agents.open({ programs: { a: { command: shell(script), ready: 'message' } } });
    await nextEvent(agent, 'program-started');
    await expect.poll(() => statusOf(agent, 'a').pid).toBeGreaterThan(0);
    expect(statusOf(agent, 'a').state).toBe('starting');
    writeFileSync(join(folder, 'go'), '');
    await agent.ready();
  });

  it.each([
    ['a program that does not exist', { command: ['no-such-program'] }, /no no-such-program on the PATH \(ENOENT\)/],
    ['a non-executable file', { command: ['/etc/passwd'] }, /is not executable \(EACCES\)/],
    ['a folder', { command: ['/etc'] }, /is not executable \(EACCES\)/],
    [
      'a program whose working directory does not exist',
      { command: ['sh'], cwd: '/none' },
      /its directory \/none does not exist \(ENOENT\)/,
    ],
  ])('says why it cannot start %s', async (_, program, reason) => {
    const agent = await agents.open({ programs: { a: program } });
    expect((await nextEvent(agent, 'program-exited')).message).toMatch(reason);
    expect(statusOf(agent, 'a')).toMatchObject({ state: 'waiting', lastEnd: { error: expect.stringMatching(reason) } });
  });

  it('kills processes that left the process group, using their environment marker', async () => {
    const agent = await agents.open({ programs: { a: { command: shell('setsid sleep 1000 & sleep 1000') } } });
    await agent.ready();
    const { run } = statusOf(agent, 'a');
    await expect.poll(() => countProcesses(run!)).toBe(3 + WRITER_PROCESSES);
    await agent.close();
    expect(countProcesses(run!)).toBe(0);
  });

  it('stops a program using its most recently configured `stopMs`', async () => {
    const command = shell(`trap '' TERM; echo READY=1 >"$QUORATE_NOTIFY"; ${SLEEP}`);
    const agent = await agents.open({ programs: { a: { command, ready: 'message', stopMs: 45_000 } } });
    await agent.ready();
    agent.setPrograms({ a: { command, ready: 'message', stopMs: 0 } });
    expect(statusOf(agent, 'a').state).toBe('ready');
    agent.restart('a');
    await expect.poll(() => statusOf(agent, 'a').lastEnd?.signal).toBe('SIGKILL');
  });

  it("kills a program's leftover processes before restarting it", async () => {
    const script = 'if [ -e done ]; then exec sleep 1000; fi; touch done; sleep 1000 & exit 1';
    const agent = await agents.open({ programs: { a: { command: shell(script), cwd: agents.folder() } } });
    await nextEvent(agent, 'program-exited');
    await agent.ready();
    const { run } = statusOf(agent, 'a');
    expect(
      countProcesses(
        run!.replace(/a\/2-.*/, `a/${readdirSync(join(run!, '..')).find((name) => name.startsWith('1-'))}`),
      ),
    ).toBe(0);
  });

  it('applies new options one program at a time, with the leader last', async () => {
    const script = `[ $QUORATE_PROGRAM = a ] && leads=1; printf "READY=1\\nLEADER=$leads\\n" >"$QUORATE_NOTIFY"; ${SLEEP}`;
    const programs = (X: string) => {
      const program = { command: shell(script), ready: 'message', env: { X } };
      return { a: program, b: program, c: program };
    };
    const agent = await agents.open({ programs: programs('old'), rollout: { canaryMs: 0, settleMs: 0, watchMs: 0 } });
    await agent.ready();
    const away: string[][] = [];
    const notReady = (): string[] => ['a', 'b', 'c'].filter((name) => statusOf(agent, name).state !== 'ready');
    agent.events(({ name }) => void (name === 'program-started' && away.push(notReady())));
    agent.setPrograms(programs('new'));
    await expect.poll(() => agent.status().change?.phase).toBe('done');
    expect(away).toEqual([['b'], ['c'], ['a']]);
  });

  it('refuses a folder that another agent uses', async () => {
    const directory = agents.folder();
    await agents.open({ directory, programs: {} });
    await expect(openAgent({ directory, programs: {} })).rejects.toMatchObject({ code: 'agent-running' });
  });

  it('hands its running processes over to a new agent', async () => {
    const directory = agents.folder();
    const programs = { a: { command: shell(`echo READY=1 >"$QUORATE_NOTIFY"; ${SLEEP}`), ready: 'message' } };
    const first = await agents.open({ directory, programs });
    await first.ready();
    const { pid } = statusOf(first, 'a');
    await first.leave();
    const second = await agents.open({ directory, programs });
    await second.ready();
    expect(statusOf(second, 'a').pid).toBe(pid);
  });

  it('does not rerun a finished job after a handover, but does after a full shutdown', async () => {
    const directory = agents.folder();
    const programs = { job: { command: shell('exit 0'), restart: 'transient' } } as const;
    const first = await agents.open({ directory, programs });
    await nextEvent(first, 'program-exited');
    await first.leave();
    const second = await agents.open({ directory, programs });
    expect(statusOf(second, 'job').state).toBe('exited');
    await second.close();
    const third = await agents.open({ directory, programs });
    await nextEvent(third, 'program-exited', 'code 0');
  });

  it.each([
    [{ programs: { 'a/b': { command: ['x'] } } }, 'programs is "a/b"; it must be names of letters'],
    [{ programs: { a: { command: [] } } }, 'programs.a.command'],
    [{ programs: { a: { command: 'node server.js' } } }, 'programs.a.command'],
    [{ programs: { a: { command: ['x'], ready: 'soon' } } }, 'programs.a.ready is "soon"'],
    [{ programs: { a: { command: ['x'], env: { X: 1 } } } }, 'programs.a.env.X is a number'],
    [{ programs: {}, versions: '/srv' }, 'version is undefined; it must be the name of a folder in /srv'],
    [{ programs: {}, versions: '/srv', version: '../x' }, 'version is "../x"'],
    [{ programs: {}, strategy: 'some' }, 'strategy is "some"'],
  ])('refuses the options %j', async (options, message) => {
    await expect(
      openAgent({ directory: agents.folder(), ...(options as object), programs: options.programs as never }),
    ).rejects.toThrow(message);
  });
});
