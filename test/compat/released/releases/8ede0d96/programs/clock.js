// Logical clocks, version vectors, dotted versions, and causal broadcast.
import assert from 'node:assert/strict';
import * as clock from 'quorate/clock';
import { CausalBroadcast } from 'quorate/clock/broadcast';
import { MemoryNetwork } from 'quorate/transport/memory';
import { done, fails, until } from '../../../program-support/tools.js';

const [phone, server] = [new clock.HybridClock(), new clock.HybridClock()];
const written = phone.now();
const stored = server.receive(written);
assert.ok(clock.compareHybridTimestamps(written, stored) < 0);
assert.ok(Buffer.compare(clock.encodeHybridTimestamp(written), clock.encodeHybridTimestamp(stored)) < 0);
await fails(() => server.receive({ ms: Date.now() + 600_000, counter: 0 }), 'clock-offset');
const restarted = new clock.HybridClock({ after: { ms: Date.now() + 600_000, counter: 3 } });
assert.deepEqual([restarted.now().counter, restarted.aheadMs > 0], [4, true]);

const [one, other] = [clock.incrementVector({ a: 1 }, 'a'), clock.incrementVector({ a: 1 }, 'b')];
const both = clock.mergeVectors(one, other);
assert.deepEqual({ ...both }, { a: 2, b: 1 });
const orders = [
  [one, other],
  [one, both],
  [both, one],
  [one, one],
].map((pair) => clock.compareVectors(...pair));
assert.deepEqual(orders, ['concurrent', 'before', 'after', 'equal']);
assert.deepEqual({ ...clock.pruneVector(both, ['a']) }, { a: 2 });
await fails(() => clock.decodeVector(new Uint8Array([255])), 'malformed');
const rivals = clock.mergeDotted(clock.writeDotted({}, 'a', 'red', {}), clock.writeDotted({}, 'b', 'blue', {}));
assert.deepEqual(clock.dottedValues(clock.writeDotted(rivals, 'a', 'purple', clock.dottedVector(rivals))), ['purple']);

const network = new MemoryNetwork();
const members = ['ann', 'bob', 'eve'];
const [ann, bob, eve] = members.map((id) => new CausalBroadcast({ transport: network.transport(id), members }));
const heard = [];
bob.on('value', (value) => value === 'ping' && bob.send('pong'));
eve.on('value', (value, sender) => heard.push(`${sender} ${value}`));
ann.send('ping');
await until('eve hears both', () => heard.length === 2);
assert.deepEqual(heard, ['ann ping', 'bob pong']);
for (const member of [ann, bob, eve]) await member.close();
done();
