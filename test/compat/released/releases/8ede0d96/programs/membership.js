// A gossip group on loopback: events, metadata, broadcasts, queries, a registry without a store, a new secret, leaving.
import assert from 'node:assert/strict';
import { MemberRegistry } from 'quorate/coordination';
import { memberEndpoints } from 'quorate/membership';
import { openMembership } from 'quorate/membership/node';
import { LOOPBACK as listen } from '../../../program-support/ports.js';
import { done, hasFields, until } from '../../../program-support/tools.js';

const secret = 'the first secret of this group';
const events = [];
const a = await openMembership({ name: 'a', listen, secret });
for (const event of ['joined', 'updated', 'left']) a.on(event, ({ name }) => events.push(`${event} ${name}`));
const b = await openMembership({
  name: 'b',
  listen,
  secret,
  seeds: [a.transport.address],
  metadata: { zone: 'north' },
});
await b.ready();
await until('a knows b', () => events.includes('joined b'));
assert.deepEqual(
  b.members().map(({ name }) => name),
  ['a', 'b'],
);
hasFields(a.member('b'), { name: 'string', state: 'string', metadata: 'object' });
assert.deepEqual({ ...a.member('b').metadata }, { zone: 'north' });
b.setMetadata({ http: '10.0.0.1:8080' });
await until('the metadata arrive', () => events.includes('updated b'));
const lists = memberEndpoints(a, { toEndpoint: ({ metadata }) => metadata.http ?? null });
assert.deepEqual(
  (await lists.next()).value.map(({ node }) => node),
  ['10.0.0.1:8080'],
);
await lists.return();

const heard = [];
b.on('broadcast', ({ name, value, from }) => heard.push([name, value, from]));
a.broadcast('deploy', { version: 3 });
assert.deepEqual(await until('b hears it', () => heard[0]), ['deploy', { version: 3 }, 'a']);
for (const [at, member] of [a, b].entries()) member.answer('add', (value) => value + at);
const { answers, missing } = await a.query('add', 10, { timeoutMs: 20_000 });
assert.deepEqual([Object.fromEntries(answers), missing], [{ a: 10, b: 11 }, []]);

await new MemberRegistry(b).register('api', { address: '10.0.0.7:80', weight: 2 });
const instance = await until('the instance is known', async () => (await new MemberRegistry(a).list('api'))[0]);
assert.deepEqual([instance.address, instance.weight, instance.isDraining], ['10.0.0.7:80', 2, false]);
assert.equal((await a.rotateKey('the second secret of this group', { timeoutMs: 20_000 })).isDone, true);
await b.stop();
await until('b has left', () => events.includes('left b'));
await a.stop();
done();
