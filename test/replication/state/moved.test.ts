import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.js';
import { moveTo } from '../../../src/replication/state/node/moved.js';

it('uses the given address of each member until a log with a leader has it, or it is closed', async () => {
  const clock = new VirtualClock();
  const status = { leader: null as string | null, addresses: { a: 'old', b: 'new', c: 'old' } };
  const set: string[] = [];
  const transport = { id: 'a', setAddress: (id: string, address: string) => set.push(`${id} ${address}`) };
  const member = { transport, node: { status: () => status }, clusterStatus: async () => ({ members: [] }) };
  const moving = moveTo({ a: 'new', b: 'new', c: 'new', removed: 'new' }, member as never, { clock, report() {} });
  await clock.run(1);
  expect(set.splice(0)).toEqual(['b new', 'c new']);
  status.leader = 'b';
  await clock.run(250);
  status.addresses.b = 'newer';
  await clock.run(250);
  await moving.close();
  await clock.run(250);
  expect(set).toEqual(['c new', 'c new']);
});

it.each([
  ['old', true, ['voter']],
  ['old', false, ['learner']],
  ['new', true, []],
])('a member listed at its %s address with voter: %s is stored as %j', async (address, voter, roles) => {
  const clock = new VirtualClock();
  const changes: object[] = [];
  const member = {
    transport: { id: 'a' },
    node: { status: () => ({}) },
    clusterStatus: async () => ({ members: [{ id: 'b' }, { id: 'a', address, voter }] }),
    changeMembers: (change: object) => changes.push(change),
  };
  const moving = moveTo({ a: 'new' }, member as never, { clock, report() {} });
  await clock.run(1);
  await moving.close();
  expect(changes).toEqual(roles.map((role) => ({ type: 'add', member: { id: 'a', address: 'new' }, role })));
});
