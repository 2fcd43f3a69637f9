import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import type { AddressRedirect } from '../../../src/host/driver/member-addresses.ts';
import { preferConfigured, refuseCopy, storeNewAddress } from '../../../src/replication/state/node/moved.ts';

const dialed = (redirect: AddressRedirect, stored: Record<string, string>) =>
  redirect(Object.entries(stored).map(([id, address]) => ({ id, address }))).map(({ address }) => address);

const OLD = { a: 'old:1', b: 'old:2', c: 'old:3' };
const NEW = { a: 'new:1', b: 'new:2', c: 'new:3' };

const directory = '/data/a';

it.each([
  ['all addresses are new', NEW],
  ['a member is not listed', { a: NEW.a, b: NEW.b }],
  ['the member lists only itself', { a: NEW.a }],
])('a member without the `moved` option refuses its directory when %s', (_, members) => {
  expect(() => dialed(refuseCopy({ id: 'a', members, directory }), OLD)).toThrow(
    expect.objectContaining({ code: 'journal-mismatch', message: expect.stringContaining('set moved') }),
  );
});

it.each([
  ['its own address is unchanged', { members: { ...NEW, a: OLD.a } }, OLD],
  ["a peer's address is unchanged", { members: { ...NEW, c: OLD.c } }, OLD],
  ['it is not a member yet', { id: 'd', members: { ...NEW, d: 'new:4' } }, OLD],
  ['it is the only member', { members: NEW }, { a: OLD.a }],
])('a member without the `moved` option dials the addresses in its log when %s', (_, options, stored) => {
  expect(dialed(refuseCopy({ id: 'a', directory, ...options }), stored)).toEqual(Object.values(stored));
});

it('a running member follows its log when all addresses change', () => {
  const redirect = refuseCopy({ id: 'a', members: OLD, directory });
  dialed(redirect, OLD);
  expect(dialed(redirect, NEW)).toEqual(Object.values(NEW));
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
