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
