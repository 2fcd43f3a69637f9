import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import type { AddressRedirect } from '../../../src/io/driver/member-addresses.ts';
import { isolateFromOriginal, storeNewAddress, preferConfigured } from '../../../src/replication/state/node/moved.ts';

const dialed = (redirect: AddressRedirect, stored: Record<string, string>) =>
  redirect(Object.entries(stored).map(([id, address]) => ({ id, address }))).map(({ address }) => address);

const OLD = { a: 'old:1', b: 'old:2', c: 'old:3' };
const NEW = { a: 'new:1', b: 'new:2', c: 'new:3' };

async function resolve(host: string) {
  if (host === 'unknown') throw new Error('ENOTFOUND');
  return (host === 'alias' ? ['other', 'old'] : [host]).map((address) => ({ address }));
}

it.each([
  ['all addresses are new', { members: NEW }, NEW, 1],
  ['the member listens at its new address', { members: NEW, listen: { host: 'new', port: 1 } }, NEW, 1],
  ['a member is not listed', { members: { a: NEW.a, b: NEW.b } }, { ...NEW, c: null }, 1],
  ['the configured list may be outdated', { members: NEW, listen: { host: '0.0.0.0', port: 1 } }, OLD, 1],
  ['the member lists only itself', { members: { a: NEW.a } }, OLD, 1],
  ["the member's own address is unchanged", { members: { ...NEW, a: OLD.a } }, OLD, 0],
  ["a peer's address is unchanged", { members: { ...NEW, c: OLD.c } }, OLD, 0],
  ['the node is not a member yet', { id: 'd', members: { ...NEW, d: 'new:4' } }, OLD, 0],
])(
  'a member started without the `moved` option dials the right addresses when %s',
  (_, options, expected, warnings) => {
    const log = vi.fn();
    const redirect = isolateFromOriginal({ id: 'a', log, ...options }, { setAddress() {} }, resolve);
    expect(dialed(redirect, OLD)).toEqual(Object.values(expected));
    expect(dialed(redirect, { ...OLD, b: 'later:2' })).toEqual([expected.a, 'later:2', expected.c]);
    expect(log).toHaveBeenCalledTimes(warnings);
  },
);

it.each([
  ['alias:2', OLD.c],
  ['alias:9', null],
  ['new:2', null],
  ['unknown:2', null],
])('a member dials an unlisted peer only if the hosts in `members` match the stored hosts: %s', async (b, c) => {
  const setAddress = vi.fn();
  const redirect = isolateFromOriginal({ id: 'a', members: { a: 'alias:1', b }, log() {} }, { setAddress }, resolve);
  dialed(redirect, OLD);
  await new VirtualClock().run(1);
  expect(dialed(redirect, OLD)).toEqual(['alias:1', b, c]);
  expect(setAddress.mock.calls).toEqual(c === null ? [] : [['c', c]]);
});

it('the only member of a cluster logs no warning when its address changes', () => {
  const log = vi.fn();
  dialed(isolateFromOriginal({ id: 'a', members: NEW, log }, { setAddress() {} }, resolve), { a: OLD.a });
  expect(log).not.toHaveBeenCalled();
});

it('a moved member prefers a configured address until the cluster has stored that address', async () => {
  const clock = new VirtualClock();
  const status = { leader: null as string | null, addresses: { ...OLD, b: NEW.b } };
  const member = {
    transport: { id: 'a' },
    node: { status: () => status },
    clusterStatus: async () => ({ members: [] }),
  };
  const unstored = new Map(Object.entries(NEW));
  const moving = storeNewAddress(unstored, member as never, { clock, report() {} });
  await clock.run(251);
  expect(dialed(preferConfigured(unstored), OLD)).toEqual(Object.values(NEW));
  status.leader = 'b';
  await clock.run(250);
  await moving.close();
  expect(dialed(preferConfigured(unstored), OLD)).toEqual([NEW.a, OLD.b, NEW.c]);
});

it.each([
  ['old', true, ['voter']],
  ['old', false, ['learner']],
  ['new', true, []],
])(
  '`storeNewAddress` re-adds a member listed at its %s address (voter: %s) with the roles %j',
  async (address, voter, roles) => {
    const clock = new VirtualClock();
    const changes: object[] = [];
    const member = {
      transport: { id: 'a' },
      node: { status: () => ({}) },
      clusterStatus: async () => ({ members: [{ id: 'b' }, { id: 'a', address, voter }] }),
      changeMembers: (change: object) => changes.push(change),
    };
    const moving = storeNewAddress(new Map([['a', 'new']]), member as never, { clock, report() {} });
    await clock.run(1);
    await moving.close();
    expect(changes).toEqual(roles.map((role) => ({ type: 'add', member: { id: 'a', address: 'new' }, role })));
  },
);
