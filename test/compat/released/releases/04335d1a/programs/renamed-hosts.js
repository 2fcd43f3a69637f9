// The founders restart with host names in place of IP addresses. A member that was added later is not in their list, and leads.
import assert from 'node:assert/strict';
import { defineState, map } from 'quorate/state';
import { connect, openMember } from 'quorate/state/node';
import { freeAddresses } from '../../../program-support/ports.js';
import { done, folder, until } from '../../../program-support/tools.js';

const state = defineState({ users: map() }, { add: ({ users }, name) => (users.set(name, true), users.size) }, {});
const { a, b, c } = await freeAddresses('a', 'b', 'c');
const root = folder();
const open = (id, members) =>
  openMember({ id, members, state, join: id === 'c', directory: `${root}/${id}`, log() {} });

let founders = await Promise.all(['a', 'b'].map((id) => open(id, { a, b })));
const added = await open('c', { c });
await founders[0].changeMembers({ type: 'add', member: { id: 'c', address: c } });
await Promise.all(founders.map((member) => member.close()));

const members = { a: a.replace('127.0.0.1', 'localhost'), b: b.replace('127.0.0.1', 'localhost') };
founders = await Promise.all(['a', 'b'].map((id) => open(id, members)));
await until('c leads', async () => {
  await Promise.allSettled(founders.map(({ node }) => node.transferLeadership('c')));
  return added.node.status().role === 'leader';
});
const client = await connect({ members, state });
assert.equal(await client.state.add('ann'), 1);
await Promise.all([client, added, ...founders].map((part) => part.close()));
done();
