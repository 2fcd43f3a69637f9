import { describe, expect, it } from 'vitest';
import { AgentWeights, followEndpoints, RoundRobin, type Balancer } from 'quorate/balancer';
import { Backups, HealthGate, PreferLocal, PriorityLevels } from 'quorate/balancer/layers';
import { HashRing } from 'quorate/hashing';
import { HealthChecks } from 'quorate/health';
import { VirtualClock } from 'quorate/testing';
import { checkClientOptions } from '../../../src/traffic/rpc/client-options.ts';
import { RpcServerList } from '../../../src/traffic/rpc/servers.ts';

const make = (): Balancer => new RoundRobin();

async function* withStandby() {
  yield [
    { node: 'primary', priority: 10 },
    { node: 'standby', priority: 20 },
  ];
}

async function follow(target: Parameters<typeof followEndpoints>[0]): Promise<[number, string]> {
  const errors: unknown[] = [];
  await followEndpoints(target, withStandby(), { onError: (error) => errors.push(error) });
  return [target.nodes.length, errors.join()];
}

describe('`followEndpoints` with a list of several priorities', () => {
  it.each([
    ['a strategy', make],
    ['zones', () => new PreferLocal({ make, zone: 'z', zoneOf: () => 'z' })],
    ['a strategy behind AgentWeights', () => new AgentWeights(make())],
    ['a hash', () => new HashRing([])],
  ])('rejects it for %s, and names the priorities', async (_, target) => {
    expect(await follow(target())).toEqual([0, expect.stringContaining('priorities 10, 20')]);
  });

  it.each([
    ['PriorityLevels in a layer', () => new HealthGate(new PriorityLevels({ make, priorityOf: () => 0 }))],
    ['Backups behind AgentWeights', () => new AgentWeights(new Backups({ make, isBackup: () => false }))],
    ['health checks', () => new HealthChecks({ isHealthy: () => true, clock: new VirtualClock() })],
  ])('accepts it for %s', async (_, target) => {
    expect(await follow(target())).toEqual([2, '']);
  });
});

describe("an RPC client's server list", () => {
  async function setUp(options: { balancer?: Balancer } = {}) {
    const clock = new VirtualClock();
    const errors: unknown[] = [];
    const { balancer } = checkClientOptions(options);
    const addresses = { check: (_: string, name: unknown) => name as string, replace() {} };
    const onError = (error: unknown): void => void errors.push(error);
    const list = new RpcServerList({ ...options, servers: withStandby(), onError }, addresses, balancer, clock);
    await clock.run(1);
    return { balancer, list, errors };
  }

  it('uses the standby only while the primary is avoided', async () => {
    const { balancer, list } = await setUp();
    expect(new Set(Array.from({ length: 10 }, () => balancer.pick(undefined).node))).toEqual(new Set(['primary']));
    list.avoid('primary');
    expect(balancer.pick(undefined).node).toBe('standby');
  });

  it('is rejected if the balancer cannot follow its priorities', async () => {
    expect((await setUp({ balancer: make() })).errors).toMatchObject([{ code: 'endpoints-refused' }]);
  });

  it('does not restore an avoided server that the user has drained', async () => {
    const { balancer, list } = await setUp({ balancer: new Backups({ make, isBackup: (node) => node === 'standby' }) });
    list.avoid('primary');
    balancer.setAvailable('primary', false);
    list.restoreAll();
    expect(balancer.pick(undefined).node).toBe('standby');
  });
});
