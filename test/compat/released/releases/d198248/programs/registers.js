// Registers that functions change, on three nodes: changes, rejection, repetition, deletion, restarts.
import assert from 'node:assert/strict';
import { ChangeRejectedError, RegisterNode } from 'quorate/paxos';
import { MemoryJournal, MemoryStore } from 'quorate/storage/memory';
import { MemoryNetwork } from 'quorate/transport/memory';
import { done, fails, hasFields, until } from '../../../program-support/tools.js';

const changes = {
  add: (sum, by) => (sum ?? 0) + by,
  acquire(lock, worker) {
    const { holder, token } = lock ?? { holder: null, token: 0 };
    if (holder !== null && holder !== worker) throw new Error(`${holder} has it`);
    return { holder: worker, token: token + 1 };
  },
  clear: () => null,
};
const network = new MemoryNetwork();
const members = { a: null, b: null, c: null };
const stores = { a: new MemoryStore(), b: new MemoryStore(), c: new MemoryStore() };
const transports = Object.fromEntries(Object.keys(members).map((id) => [id, network.transport(id)]));
const open = (id) =>
  RegisterNode.open({
    ...{
      transport: transports[id],
      journal: new MemoryJournal({ store: stores[id] }),
      members,
      changes,
      group: 'counts',
    },
    ...{ changeTimeoutMs: 5000, backOffMs: 5, repeatMs: 50, collectEveryMs: 100, checkpointEveryBytes: 2000 },
    ...{ maxRegisters: 1000, maxValueBytes: 1024, maxPendingChanges: 1000, maxClients: 10, maxMessageBytes: 65_536 },
    ...{ maxUnstoredBytes: 1_000_000 },
  });
const [a, b, c] = await Promise.all(Object.keys(members).map(open));
await until('all take part', () => [a, b, c].every((node) => node.status().admitted));

assert.equal(await a.change('visits', 'add', 5), 5);
assert.equal(await b.change('visits', 'add', 2), 7);
assert.equal(await c.read('visits'), 7);
assert.equal(await c.read('nothing'), null);
const sums = await Promise.all(
  [a, b, c].flatMap((node) => Array.from({ length: 20 }, () => node.change('busy', 'add', 1))),
);
assert.deepEqual(
  sums.sort((x, y) => x - y),
  Array.from({ length: 60 }, (_, i) => i + 1),
  'each change is made once',
);

assert.deepEqual(await a.change('job', 'acquire', 'ann'), { holder: 'ann', token: 1 });
const rejection = await fails(() => b.change('job', 'acquire', 'bob'), 'change-rejected', 'failed');
assert.ok(rejection instanceof ChangeRejectedError && rejection.reason.includes('ann has it'));

const once = { client: 'shop', sequence: 1 };
assert.equal(await a.change('orders', 'add', 1, { once }), 1);
assert.equal(await b.change('orders', 'add', 1, { once }), 1, 'asked again elsewhere, it is the same change');
assert.equal(await b.change('orders', 'add', 1, { once: { client: 'shop', sequence: 2 } }), 2);

await b.delete('orders');
assert.equal(await a.read('orders'), null);
assert.equal(await a.change('job', 'clear'), null);
await fails(() => a.change('', 'add', 1), 'invalid-option', 'failed');
await fails(() => a.change('visits', 'nothing'), 'invalid-option', 'failed');
await fails(() => a.change('visits', 'add', 'x'.repeat(2000)), 'too-large', 'failed');
hasFields(a.status(), {
  ...{ id: 'string', admitted: 'boolean', waitingFor: 'array', registers: 'number', pending: 'number' },
  ...{ malformed: 'number', droppedMessages: 'number' },
});
await until('deleted registers are forgotten', () => a.status().registers === 2);

// The others go on while one is away, which comes back on its journal.
await a.stop();
assert.equal(await b.change('visits', 'add', 1), 8);
const again = await open('a');
assert.equal(await again.read('visits'), 8);
await fails(() => a.read('visits'), 'closed', 'failed');
await Promise.all([again.close(), b.close(), c.close()]);
done();
