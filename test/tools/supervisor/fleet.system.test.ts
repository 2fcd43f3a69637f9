import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { memoryStore, type CoordinationStore } from '../../../src/entries/coordination.ts';
import {
  Fleet,
  type Agent,
  type FleetMember,
  type FleetOptions,
  type Measure,
} from '../../../src/entries/supervisor.ts';
import { Agents, outputOf, shell, statusOf } from './agents.ts';

const agents = new Agents();
const RULES: FleetOptions = { rollout: { canaryMs: 0, settleMs: 0, watchMs: 300 }, gateMs: 50, ttlMs: 1000 };
const program = { command: ['sleep', '1000'], hosts: ['h1', 'h2', 'h3'] };

/** Opens three hosts whose agents join the same fleet. */
async function open(options: FleetOptions = {}): Promise<{
  store: CoordinationStore;
  fleet: Fleet;
  hosts: Record<string, { agent: Agent; member: FleetMember }>;
}> {
  const store = memoryStore();
  const fleet = new Fleet(store, 'shop', { ...RULES, ...options });
  const versions = agents.folder();
  for (const version of ['1', '2']) mkdirSync(join(versions, version));
  const hosts: Record<string, { agent: Agent; member: FleetMember }> = {};
  for (const host of program.hosts) {
    const agent = await agents.open({ versions, version: '1' });
    hosts[host] = { agent, member: fleet.join(agent, host) };
    agents.onEnd(() => hosts[host]!.member.close());
  }
  await fleet.set({ programs: { web: program }, version: '1' });
  await expect.poll(async () => (await fleet.status()).missing).toEqual([]);
  return { store, fleet, hosts };
}

const phaseOf = async (fleet: Fleet): Promise<string | undefined> => (await fleet.status()).rollout?.phase;

describe('a fleet', () => {
  it('runs programs on the hosts in the plan, and stops them on other hosts', async () => {
    const { fleet, hosts } = await open();
    await fleet.set({ programs: { web: { ...program, hosts: ['h1'] } }, version: '1' });
    await expect.poll(() => hosts.h2!.agent.status().programs).toEqual([]);
    expect(statusOf(hosts.h1!.agent, 'web').state).toBe('ready');
  });

  it("does not reconfigure an agent when only another host's status changes", async () => {
    const { fleet, hosts } = await open();
    const given = vi.spyOn(hosts.h1!.agent, 'setPrograms');
    const { pid } = statusOf(hosts.h2!.agent, 'web');
    process.kill(pid!, 'SIGKILL');
    const ends = async (): Promise<unknown> =>
      (await fleet.status()).hosts.find(({ host }) => host === 'h2')?.programs[0]?.ends;
    await expect.poll(ends).toBe(1);
    expect(given).not.toHaveBeenCalled();
  });

  it('lets a member close while the store is unresponsive', async () => {
    const store = memoryStore();
    const openSession = store.openSession.bind(store);
    const forEver = (): Promise<void> => new Promise(() => {});
    store.openSession = async (options) =>
      Object.assign(await openSession(options), { close: forEver, [Symbol.asyncDispose]: forEver });
    const member = new Fleet(store, 'shop', RULES).join(await agents.open({}), 'h1');
    await expect.poll(async () => (await new Fleet(store, 'shop').status()).hosts).toHaveLength(1);
    await member.close();
  });

  it('upgrades all hosts to the deployed version', async () => {
    const { fleet, hosts } = await open();
    await fleet.deploy('2');
    await expect.poll(() => phaseOf(fleet)).toBe('done');
    expect(Object.values(hosts).map(({ agent }) => statusOf(agent, 'web').version)).toEqual(['2', '2', '2']);
  });

  it('completes an upgrade that includes a one-off job', async () => {
    const { fleet } = await open();
    const job = { command: ['true'], restart: 'temporary', ready: 'message', hosts: ['h1'] } as const;
    await fleet.set({ programs: { job, web: program }, version: '1' });
    await fleet.deploy('2');
    await expect.poll(() => phaseOf(fleet)).toBe('done');
  });

  it('starts the deployed version on a host that is added to the plan later', async () => {
    const { fleet, hosts } = await open();
    await fleet.set({ programs: { web: { ...program, hosts: ['h1'] } }, version: '1' });
    await expect.poll(() => hosts.h2!.agent.status().programs).toEqual([]);
    await fleet.deploy('2');
    await expect.poll(() => phaseOf(fleet)).toBe('done');
    await fleet.set({ programs: { web: program }, version: '1' });
    await expect.poll(() => statusOf(hosts.h2!.agent, 'web')?.version).toBe('2');
  });

  it('rolls back all hosts when the gate reports a bad version', async () => {
    let measure: Measure = 'good';
    const { fleet, hosts } = await open({ gate: () => measure, rollout: { ...RULES.rollout, watchMs: 600_000 } });
    await fleet.deploy('2');
    const versions = (): unknown => Object.values(hosts).map(({ agent }) => statusOf(agent, 'web').version);
    await expect.poll(versions).toEqual(['2', '2', '2']);
    measure = 'bad';
    await expect.poll(() => phaseOf(fleet)).toBe('reverted');
    expect(versions()).toEqual(['1', '1', '1']);
  });

  it('elects a new controller that takes over the upgrade when the old controller leaves', async () => {
    const { fleet, hosts } = await open({ gate: () => 'unknown' });
    await fleet.deploy('2');
    const waitsFor = async (): Promise<unknown> => (await fleet.status()).rollout?.waitsFor;
    await expect.poll(waitsFor).toContain('the gate');
    const { controller } = await fleet.status();
    await hosts[controller!]!.member.close();
    await expect.poll(async () => (await fleet.status()).controller).not.toBe(controller);
    await expect.poll(async () => (await fleet.status()).controller).not.toBeNull();
    await fleet.abort();
    const { agent } = hosts[controller!]!;
    hosts[controller!]!.member = fleet.join(agent, controller!);
    await expect.poll(() => phaseOf(fleet)).toBe('reverted');
  });

  it('keeps programs running while the store is unavailable', async () => {
    const { store, hosts } = await open();
    await store.close();
    await expect.poll(() => hosts.h1!.member.status()?.problem).not.toBeNull();
    expect(statusOf(hosts.h1!.agent, 'web').state).toBe('ready');
  });

  it('keeps programs running when an agent restarts without the store', async () => {
    const directory = agents.folder();
    const first = await agents.open({ directory });
    const fleet = new Fleet(memoryStore(), 'shop', RULES);
    await using member = fleet.join(first, 'h1');
    await fleet.set({ programs: { web: { ...program, hosts: ['h1'] } } });
    await expect.poll(() => statusOf(first, 'web')?.state).toBe('ready');
    const { pid } = statusOf(first, 'web');
    await member.close();
    await first.leave();
    const second = await agents.open({ directory });
    await second.ready();
    expect(statusOf(second, 'web').pid).toBe(pid);
  });

  it('rejects a `deploy` on an individual agent', async () => {
    const { hosts } = await open();
    expect(() => hosts.h1!.agent.deploy('2')).toThrow('deploy through the fleet');
  });
});

it('an agent keeps its deployed version when it joins a new fleet whose plan has no version', async () => {
  const { fleet, hosts } = await open();
  await fleet.deploy('2');
  const { agent, member } = hosts.h1!;
  await expect.poll(() => member.status()?.rollout?.phase).toBe('done');
  await member.close();
  const next = new Fleet(memoryStore(), 'shop', RULES);
  await using _member = next.join(agent, 'h1');
  await next.set({ programs: { web: program, added: program } });
  await expect.poll(() => agent.status().programs.map(({ version }) => version)).toEqual(['2', '2']);
});

it('a fleet elects a controller on a store without fencing tokens', async () => {
  const store = memoryStore();
  Object.defineProperty(store, 'caps', { value: { ...store.caps, fencing: 'none' } });
  await using member = new Fleet(store, 'shop', RULES).join(await agents.open({}), 'h1');
  await expect.poll(() => member.status()?.controller).toBe('h1');
});

it('the first deploy ignores the failed starts from before its version arrived', async () => {
  const [versions, programs] = [agents.folder(), { web: { command: program.command } }];
  const agent = await agents.open({ versions, version: '1', programs, rollout: { watchMs: 100 }, onError() {} });
  await expect.poll(() => statusOf(agent, 'web').ends).toBeGreaterThan(1);
  mkdirSync(join(versions, '1'));
  agent.deploy('1');
  await expect.poll(() => agent.status().rollout?.phase).toBe('done');
});

it("a relative `cwd` is inside the version, even if the agent's folder has one of that name", async () => {
  const versions = agents.folder();
  mkdirSync(join(versions, '1/src'), { recursive: true });
  const agent = await agents.open({
    versions,
    version: '1',
    programs: { web: { command: shell('pwd; exec sleep 1000'), cwd: 'src' } },
  });
  await agent.ready();
  await expect.poll(() => outputOf(agent.status().programs[0]!.run!)).toBe(`${join(versions, '1/src')}\n`);
});

it("a temporary job that ran and failed does not run again when its version's folder arrives", async () => {
  const versions = agents.folder();
  const job = { command: ['false'], cwd: versions, restart: 'temporary' } as const;
  const agent = await agents.open({ versions, version: '1', programs: { job } });
  await agent.ready();
  mkdirSync(join(versions, '1'));
  agent.setPrograms({ job }); // checks the programs at once
  expect(statusOf(agent, 'job').state).toBe('exited');
});
