import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../../src/core/system.ts';
import { checkPrograms, type ProgramOptions } from '../../../src/tools/supervisor/agent/options.ts';
import { SupervisedProgram } from '../../../src/tools/supervisor/agent/supervised-program.ts';
import { resolveClaim, launch, NOT_CLAIMED } from '../../../src/tools/supervisor/run/launch.ts';
import { findProcessTree } from '../../../src/tools/supervisor/run/processes.ts';
import { Agents, outputOf, shell } from './agents.ts';

const agents = new Agents();
const OUTPUT_BYTES = 1000;
const SLOW_POLL = { timeout: 60_000 };

function supervised(options: Partial<ProgramOptions>, directory = agents.folder()): SupervisedProgram {
  const [program] = checkPrograms({ a: { command: ['sleep', '1000'], ...options } });
  return new SupervisedProgram(program!, directory, systemClock);
}

/** Starts the program, waits for its process, and returns a function that stops it. */
async function start(program: SupervisedProgram): Promise<() => Promise<void>> {
  program.start(null, null, 2);
  const [run, ended] = [program.run!, program.ended()];
  const stop = async (): Promise<void> => {
    run.stop();
    await ended;
  };
  agents.onEnd(stop);
  await expect.poll(() => run.id, SLOW_POLL).not.toBeNull();
  return stop;
}

describe('a supervised program', () => {
  it("does not reuse the previous run's ready URL result", async () => {
    const server = createServer((_, response) => response.end()).listen(0, '127.0.0.1');
    onTestFinished(() => server.close().closeAllConnections());
    await once(server, 'listening');
    const program = supervised({ ready: `http://127.0.0.1:${(server.address() as AddressInfo).port}/` });
    const stop = await start(program);
    await expect.poll(() => program.poll(OUTPUT_BYTES), SLOW_POLL).toBe(true);
    await stop();
    await start(program);
    expect(program.poll(OUTPUT_BYTES)).toBe(false);
  });

  it('is no longer the leader once it has exited', async () => {
    const program = supervised({});
    const stop = await start(program);
    writeFileSync(join(program.run!.directory, 'notice'), 'LEADER=1\n');
    program.poll(OUTPUT_BYTES);
    expect(program.notice.leader).toBe(true);
    await stop();
    expect(program.notice.leader).toBe(false);
  });

  it('with `ready: started`, is ready until it reports READY=0', async () => {
    const program = supervised({ ready: 'started' });
    await start(program);
    expect(program.poll(OUTPUT_BYTES)).toBe(true);
    writeFileSync(join(program.run!.directory, 'notice'), 'READY=0\n');
    expect(program.poll(OUTPUT_BYTES)).toBe(false);
  });

  it('is adopted as `outdated` when its `cwd` has changed', async () => {
    const directory = agents.folder();
    await start(supervised({}, directory));
    expect(await supervised({}, directory).adopt(null)).toBe('running');
    expect(await supervised({ cwd: directory }, directory).adopt(null)).toBe('outdated');
  });

  it("inherits the agent's environment without the systemd variables", async () => {
    for (const name of ['NOTIFY_SOCKET', 'WATCHDOG_USEC', 'WATCHDOG_PID', 'OTHER']) vi.stubEnv(name, name);
    onTestFinished(() => void vi.unstubAllEnvs());
    const program = supervised({ command: shell('echo $NOTIFY_SOCKET $WATCHDOG_USEC $WATCHDOG_PID $OTHER') });
    program.start(null, null, 1);
    const { directory } = program.run!;
    await program.ended();
    expect(outputOf(directory)).toBe('OTHER\n');
  });

  it('`findProcessTree` finds no processes when the recorded boot id differs', async () => {
    const program = supervised({});
    await start(program);
    const id = program.run!.id!;
    expect(findProcessTree(id, 'NO=mark')).toHaveLength(1);
    expect(findProcessTree({ ...id, boot: 'another start of the machine' }, 'NO=mark')).toEqual([]);
  });
});

it('`launch` exits with NOT_CLAIMED if a new agent has already marked the run as never started', async () => {
  const directory = agents.folder();
  expect(resolveClaim(directory)).toBeNull();
  const child = launch({ directory, command: ['true'], cwd: directory, env: {} });
  expect(await once(child, 'exit')).toEqual([NOT_CLAIMED, null]);
});
