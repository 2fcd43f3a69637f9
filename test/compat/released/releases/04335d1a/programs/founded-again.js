// A client stays connected while all members start again on empty directories, as they do in development.
import assert from 'node:assert/strict';
import { defineState, map } from 'quorate/state';
import { connect, openMember } from 'quorate/state/node';
import { freeAddresses } from '../../../program-support/ports.js';
import { done, folder } from '../../../program-support/tools.js';

const state = defineState(
  { users: map() },
  { add: ({ users }, name) => void users.set(name, true) },
  { all: ({ users }) => [...users.keys()] },
);

async function foundTwice(...ids) {
  const members = await freeAddresses(...ids);
  const client = await connect({ members, state, onError() {} });
  for (const name of ['ann', 'bob']) {
    const running = await Promise.all(ids.map((id) => openMember({ id, members, state, directory: folder() })));
    await Promise.all(running.map((member) => member.ready()));
    assert.deepEqual(await client.state.all(), []);
    await client.state.add(name);
    assert.deepEqual(await client.state.all(), [name]);
    await Promise.all(running.map((member) => member.close()));
  }
  await client.close();
}

await Promise.all([foundTwice('a'), foundTwice('a', 'b', 'c')]);
done();
