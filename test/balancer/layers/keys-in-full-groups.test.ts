import { describe, expect, it } from 'vitest';
import { ConsistentHashing, replaceNodes, RoundRobin, type Balancer } from 'quorate/balancer';
import { Backups, ConnectionLimits, PreferLocal, TwoLevels } from 'quorate/balancer/layers';
import { VirtualClock } from 'quorate/testing';

type Make = () => Balancer<string>;
type Options = { waitWhenFull?: boolean };

const rotation: Make = () => new RoundRobin();
const zones = (make: Make, options: Options) =>
  new PreferLocal({ make, zone: 'a', zoneOf: (node) => node[0]!, ...options });
const cells = (groups: Make, make: Make, options: Options) =>
  new TwoLevels({ groups: groups(), make, groupOf: String, ...options });

const STACKS: Record<string, (hashing: Make, options: Options) => Balancer<string>> = {
  PreferLocal: zones,
  'TwoLevels that hashes to a group': (hashing, options) => cells(hashing, rotation, options),
  'TwoLevels that hashes at both levels': (hashing, options) => cells(hashing, hashing, options),
  'TwoLevels in PreferLocal': (hashing, options) => zones(() => cells(hashing, rotation, options), options),
  'Backups in PreferLocal': (make, options) => zones(() => new Backups({ make, isBackup: () => false }), options),
};

describe.each(Object.entries(STACKS))("%s, when a key's group is full,", (_, stack) => {
  function setUp(hashOptions = {}, options: Options = {}, nodes = ['a1', 'b1']) {
    const hashing = () => new ConsistentHashing<string>([], { key: (key) => key, ...hashOptions });
    const balancer = new ConnectionLimits(stack(hashing, options), { maxPerNode: 1, clock: new VirtualClock() });
    replaceNodes(balancer, nodes);
    return { balancer, first: balancer.pick('k') };
  }

  it('makes the request wait for it', async () => {
    const { balancer, first } = setUp();
    const second = balancer.acquire('k');
    first.done();
    expect((await second).node).toBe(first.node);
  });

  it('does not hold up a key of another server behind that request', async () => {
    const { balancer, first } = setUp({}, {}, ['a1', 'a2', 'b1']);
    first.done();
    const homeOf = (key: string): string => {
      const { node, done } = balancer.pick(key);
      done();
      return node;
    };
    const keys = ['a1', 'a2'].map((node) => [...'abcdefghijklmnopqrstuvwxyz'].find((key) => homeOf(key) === node)!);
    const leases = keys.map((key) => balancer.pick(key));
    const waiting = keys.map((key) => balancer.acquire(key));
    leases[1]!.done();
    expect([balancer.queued, (await waiting[1]!).node]).toEqual([1, 'a2']);
  });

  it.each([
    ['`epsilon`', { epsilon: 1 }, {}],
    ['`maxInFlight`', { maxInFlight: 5 }, {}],
    ['`waitWhenFull: false`', {}, { waitWhenFull: false }],
  ])('overflows with %s', (_, hashOptions, options) => {
    const { balancer, first } = setUp(hashOptions, options);
    expect(balancer.pick('k').node).not.toBe(first.node);
  });

  it('lets a request without a key overflow', () => {
    const { balancer, first } = setUp();
    expect(balancer.pick('').node).not.toBe(first.node);
  });

  it('lets a retry leave it', () => {
    const { balancer, first } = setUp();
    expect(balancer.pick('k', { excluded: new Set([first.node]) }).node).not.toBe(first.node);
  });
});
