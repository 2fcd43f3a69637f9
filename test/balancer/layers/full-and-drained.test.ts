import { describe, expect, it } from 'vitest';
import {
  AgentWeights,
  ConsistentHashing,
  NginxIpHash,
  replaceNodes,
  RoundRobin,
  type Balancer,
} from 'quorate/balancer';
import {
  Backups,
  ConnectionLimits,
  HealthGate,
  Layer,
  OutlierEjection,
  pickExcept,
  PreferLocal,
  PriorityLevels,
  SessionTable,
  TwoLevels,
} from 'quorate/balancer/layers';

const make = (): Balancer => new RoundRobin();
const key = (): string => '10.0.0.1';
const hashing = (): Balancer => new ConsistentHashing<void>([], { key });
const isStandby = (node: string): boolean => node === 'b';
const overloaded = expect.objectContaining({ code: 'overloaded' }) as Error;

describe('a full server', () => {
  it.each<[string, () => Balancer]>([
    ['Backups', () => new Backups({ make, isBackup: isStandby })],
    ['PriorityLevels', () => new PriorityLevels({ make, priorityOf: (node) => Number(isStandby(node)) })],
    ['SessionTable', () => new SessionTable<void>(make(), { key })],
    ['ConsistentHashing', hashing],
    ['ConsistentHashing in zones', () => new PreferLocal({ make: hashing, zone: 'z', zoneOf: () => 'z' })],
    ['NginxIpHash', () => new NginxIpHash<void>([], { address: key })],
  ])('keeps its requests under %s, which wait for it', async (_, inner) => {
    await using limits = new ConnectionLimits(inner(), { maxPerNode: 1 });
    replaceNodes(limits, [...'ab']);
    const first = limits.pick();
    const second = limits.acquire();
    expect(() => limits.pick()).toThrow(overloaded);
    first.done();
    expect((await second).node).toBe(first.node);
  });

  it('does not hold up the keys of other servers in its group', async () => {
    const makeHashing = (): Balancer<string> => new ConsistentHashing<string>([], { key: String });
    await using limits = new ConnectionLimits(new Backups({ make: makeHashing, isBackup: () => false }), {
      maxPerNode: 1,
    });
    replaceNodes(limits, [...'abc']);
    const keyOf = (node: string): string => [...'0123456789'].find((each) => makeKeyOwner(each) === node)!;
    const makeKeyOwner = (each: string): string =>
      new ConsistentHashing<string>([...'abc'], { key: String }).pick(each).node;
    const [, onB] = [limits.pick(keyOf('a')), limits.pick(keyOf('b'))];
    limits.acquire(keyOf('a')).catch(() => {});
    const waiting = limits.acquire(keyOf('b'));
    onB.done();
    expect((await waiting).node).toBe('b');
  });

  it.each<[string, () => Balancer]>([
    ['`maxInFlight`', () => new ConsistentHashing<void>([], { key, maxInFlight: 1 })],
    [
      'a limit on its group',
      () => new TwoLevels({ make, groups: new ConnectionLimits(make(), { maxPerNode: 1 }), groupOf: String }),
    ],
  ])('keeps its sessions if it is full by %s', (_, inner) => {
    const table = new SessionTable<void>(inner(), { key });
    replaceNodes(table, [...'ab']);
    table.pick();
    expect(() => table.pick()).toThrow(overloaded);
  });
});

describe('a drained server', () => {
  const levels = (): Balancer => new PriorityLevels({ make, priorityOf: () => 0 });
  const picked = (balancer: Balancer): Set<string> => new Set(Array.from({ length: 20 }, () => balancer.pick().node));

  it('gets nothing while its level panics', () => {
    const gate = new HealthGate(levels());
    replaceNodes(gate, [...'abcd']);
    for (const node of 'abc') gate.setHealthy(node, false);
    gate.setAvailable('a', false);
    expect(picked(gate)).toEqual(new Set('bcd'));
  });

  it('gets nothing if a custom layer blocks most of its level', () => {
    class Maintenance extends Layer {
      protected override allows(node: string): boolean {
        return node === 'c';
      }
    }
    const balancer = new Maintenance(levels());
    replaceNodes(balancer, [...'abc']);
    expect(picked(balancer)).toEqual(new Set('c'));
  });

  it('gets nothing if it was drained through AgentWeights', () => {
    const balancer = levels();
    const agents = new AgentWeights(balancer);
    replaceNodes(agents, [...'abc']);
    for (const node of 'ab') agents.setAvailable(node, false);
    expect(picked(balancer)).toEqual(new Set('c'));
  });

  it('stays drained in an inner balancer while an enclosing layer changes its own view of it', () => {
    const inner = levels();
    const gate = new HealthGate(inner);
    replaceNodes(gate, [...'ab']);
    inner.setAvailable('a', false);
    for (const isHealthy of [false, true]) gate.setHealthy('a', isHealthy);
    expect(picked(gate)).toEqual(new Set('b'));
    inner.setAvailable('a', true);
    expect(picked(gate)).toEqual(new Set('ab'));
  });

  it('is no last resort, even if it is also ejected', () => {
    const balancer = new OutlierEjection(levels(), { consecutiveFailures: 1 });
    replaceNodes(balancer, [...'ab']);
    balancer.pickNode('a')!.done({ failed: true });
    balancer.setAvailable('a', false);
    expect(() => pickExcept(balancer, ['b'])).toThrow(expect.objectContaining({ code: 'no-node' }));
  });
});

it('a layer refuses to pick once a server was added to its inner balancer', () => {
  const inner = make();
  const gate = new HealthGate(inner);
  gate.add('a');
  gate.pick();
  inner.add('b');
  expect(() => gate.pick()).toThrow('added to the outermost layer');
});
