import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { Agent, AgentOptions, ProgramOptions } from '../../../src/entries/supervisor.ts';
import { Agents, shell, statusOf } from './agents.ts';

const agents = new Agents();
const server: ProgramOptions = { command: ['sleep', '1000'] };
const QUICK = { canaryMs: 0, settleMs: 0, watchMs: 0 };

/** A server that gets ready in these versions only. */
function readyIn(versions: string): ProgramOptions {
  const script = `case $QUORATE_VERSION in ${versions}) echo READY=1 >"$QUORATE_NOTIFY";; esac; exec sleep 1000`;
  return { command: shell(script), ready: 'message' };
}

function versioned(options: Partial<AgentOptions>): Partial<AgentOptions> {
  const versions = agents.folder();
  for (const version of ['1', '2', '3']) mkdirSync(join(versions, version));
  return { directory: agents.folder(), versions, version: '1', rollout: QUICK, ...options };
}

async function deploy(agent: Agent, version: string, phase = 'done'): Promise<void> {
  agent.deploy(version);
  await expect.poll(() => agent.status().rollout?.phase).toBe(phase);
}

describe('an upgrade by an agent', () => {
  it('reruns a job in the new version, and treats exit code 0 as success', async () => {
    const log = join(agents.folder(), 'log');
    const job = { command: shell(`echo $QUORATE_VERSION >>${log}`), restart: 'temporary', ready: 'message' } as const;
    const agent = await agents.open(versioned({ programs: { job, a: server } }));
    await agent.ready();
    await deploy(agent, '2');
    expect(readFileSync(log, 'utf8')).toBe('1\n2\n');
  });

  it('rolls back when a job fails in the new version', async () => {
    const job = { command: shell('[ $QUORATE_VERSION = 1 ]'), restart: 'temporary', ready: 'message' } as const;
    const agent = await agents.open(versioned({ programs: { job, a: server }, rollout: { ...QUICK, readyMs: 300 } }));
    await agent.ready();
    await deploy(agent, '2', 'reverted');
  });

  it('completes when the agent restarts after a one-off job has finished on the new version', async () => {
    const job = { command: ['true'], restart: 'temporary', ready: 'message' } as const;
    const options = versioned({ programs: { job, a: server } });
    const first = await agents.open({ ...options, gate: () => 'unknown' });
    await first.ready();
    first.deploy('2');
    await expect.poll(() => first.status().rollout?.waitsFor).toContain('the gate');
    await first.leave();
    const second = await agents.open(options);
    await expect.poll(() => second.status().rollout?.phase).toBe('done');
  });

  it('finishes a rollback even if the old version does not become ready', async () => {
    const agent = await agents.open(versioned({ programs: { a: readyIn('3') }, rollout: { ...QUICK, readyMs: 300 } }));
    await deploy(agent, '2', 'reverted');
  });

  it('accepts the deploy of a newer version while a rollback is stuck', async () => {
    const marks = agents.folder();
    // Version 1 cannot read what version 2 has written.
    const script = `f=${marks}/$QUORATE_PROGRAM; [ $QUORATE_VERSION = 1 ] || touch $f
      [ $QUORATE_VERSION = 1 -a -e $f ] || echo READY=1 >"$QUORATE_NOTIFY"; exec sleep 1000`;
    const a = { command: shell(script), ready: 'message' };
    const options = versioned({ programs: { a, b: a, c: a } });
    const first = await agents.open({ ...options, rollout: { ...QUICK, watchMs: 600_000 } });
    await first.ready();
    first.deploy('2');
    await expect.poll(() => first.status().rollout?.waitsFor).toContain('a, b, c to run well');
    first.abort();
    await first.leave();
    const second = await agents.open({ ...options, rollout: { ...QUICK, readyMs: 300 } });
    await expect.poll(() => second.status().rollout?.stuck).toBe(true);
    second.deploy('3');
    expect(second.status().rollout).toMatchObject({ to: '3', phase: 'forward', from: { a: '1', b: '1', c: '1' } });
  });

  it('rejects another version while a rollback is in progress', async () => {
    const agent = await agents.open(versioned({ programs: { a: server } }));
    agent.deploy('2');
    agent.abort();
    expect(() => agent.deploy('3')).toThrow('the upgrade to 2 is still running');
  });

  it('applies the deployed version to programs that are added or re-added later', async () => {
    const agent = await agents.open(versioned({ programs: { a: server, b: server } }));
    await deploy(agent, '2');
    agent.setPrograms({ a: server });
    await deploy(agent, '3');
    agent.setPrograms({ a: server, b: server, c: server });
    await agent.ready();
    expect(['b', 'c'].map((name) => statusOf(agent, name).version)).toEqual(['3', '3']);
  });

  it.each(['rest', 'all'] as const)('works with the strategy %s', async (strategy) => {
    const agent = await agents.open(versioned({ strategy, programs: { a: server, b: server } }));
    await agent.ready();
    await deploy(agent, '2');
  });

  it('restarts maxUnavailable programs at a time, after the canary', async () => {
    const programs = Object.fromEntries(['a', 'b', 'c', 'd', 'e'].map((name) => [name, server]));
    const agent = await agents.open(versioned({ programs, rollout: { ...QUICK, maxUnavailable: 2 } }));
    await agent.ready();
    const away = new Set<number>();
    agent.events(() => away.add(agent.status().programs.filter(({ state }) => state !== 'ready').length));
    await deploy(agent, '2');
    expect(Math.max(...away)).toBe(2);
  });
});
