// Requests and answers with their outcomes, the codec, and ids of processes and messages.
import assert from 'node:assert/strict';
import { ByteReader, ByteWriter, messagePackCodec, NotEncodableError } from 'quorate/codec';
import { MalformedError, QuorateError, systemClock as clock } from 'quorate/core';
import { openRequests, RequestError } from 'quorate/host';
import * as ids from 'quorate/id';
import { localGpid } from 'quorate/id/node';
import { VirtualClock } from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';
import { bytes, done, fails, hasFields, until } from '../../../program-support/tools.js';

const network = new MemoryNetwork();
const [server, client] = [network.transport('server'), network.transport('client')];
const contexts = [];
const handler = (body, context) => {
  contexts.push(context);
  if (body === 'details')
    throw new RequestError('not-leader', 'ask c', { outcome: 'failed', details: { leader: 'c' } });
  if (body === 'own') throw new QuorateError('own-code', 'mine', { outcome: 'failed' });
  if (body === 'broken') throw new TypeError('secret');
  if (body === 'never') return new Promise((_, reject) => context.signal.addEventListener('abort', reject));
  return { sum: body.reduce((a, b) => a + b) };
};
const serving = openRequests(server.channel('sum'), { clock, handler, maxServing: 2, maxServingPerPeer: 1 });
const requests = openRequests(client.channel('sum'), { clock, timeoutMs: 5000, maxPending: 2, random: Math.random });
assert.deepEqual(await requests.request('server', [1, 2, 3]), { sum: 6 });
hasFields(contexts[0], { from: 'string', run: 'number', id: 'number', signal: 'object' });
const refusal = await fails(() => requests.request('server', 'details'), 'not-leader', 'failed');
assert.ok(refusal instanceof RequestError);
assert.deepEqual(refusal.details, { leader: 'c' });
await fails(() => requests.request('server', 'own'), 'own-code', 'failed');
assert.ok(!(await fails(() => requests.request('server', 'broken'), 'internal', 'unknown')).message.includes('secret'));
await fails(() => requests.request('nobody', 1), 'unreachable', 'failed');
await fails(() => serving.request('client', 1), 'not-served', 'failed');
await fails(() => requests.request('server', 'never', { timeoutMs: 20 }), 'timeout', 'unknown');
await until('the handler hears of it', () => contexts.at(-1).signal.aborted);
const aborted = AbortSignal.abort(new Error('enough'));
await assert.rejects(requests.request('server', 'never', { signal: aborted }), /enough/);
const waiting = fails(() => requests.request('server', 'never'), 'closed', 'unknown');
await until('it is served', () => serving.status().serving > 0);
await fails(() => requests.request('server', [1]), 'overloaded', 'failed');
hasFields(serving.status(), {
  ...{ pending: 'number', serving: 'number', served: 'number', overloaded: 'number' },
  ...{ malformed: 'number', duplicates: 'number', lateReplies: 'number', repliesDropped: 'number' },
});
await requests.close();
await waiting;
await fails(() => requests.request('server', 1), 'closed', 'failed');

const virtual = new VirtualClock();
const patient = openRequests(client.channel('other'), { clock: virtual });
server.channel('other').listen({ message() {} });
const late = fails(() => patient.request('server', 1, { timeoutMs: 60_000 }), 'timeout', 'unknown');
await virtual.run(60_000);
await late;

// The codec: what goes in comes out, and nothing else gets in.
const codec = messagePackCodec({ maxDepth: 8, maxValues: 100 });
const value = {
  op: 'put',
  key: 'k',
  value: Uint8Array.of(1, 2, 3),
  list: [null, true, -1, 1.5, 2 ** 40],
  left: undefined,
};
const { left, ...kept } = value;
assert.deepEqual(codec.decode(codec.encode(value)), kept);
assert.equal(Buffer.from(codec.encode({ a: 1, b: [Uint8Array.of(7)] })).toString('hex'), '82a16101a16291c40107');
for (const wrong of [new Map(), NaN, undefined, () => {}, 1n, new Date()]) {
  assert.throws(
    () => codec.encode({ wrong: [wrong] }),
    (error) => error instanceof NotEncodableError && error.code === 'not-encodable',
  );
}
for (const hex of ['dfffffffff', 'c1', '9191919191919191910', 'd40001', '82a16101']) {
  assert.throws(
    () => codec.decode(Buffer.from(hex, 'hex')),
    (error) => error instanceof MalformedError && error.code === 'malformed',
  );
}
const writer = new ByteWriter();
writer.begin();
writer.byte(1);
writer.number(2.5);
writer.ascii('abc');
writer.block(bytes('data'));
const reader = new ByteReader(writer.written());
assert.deepEqual(
  [reader.byte(), reader.number(), reader.ascii(), Buffer.from(reader.block()).toString()],
  [1, 2.5, 'abc', 'data'],
);
reader.end();

// Names of runs and of messages.
const me = localGpid({ ip: '127.0.0.1', port: 4100 });
assert.deepEqual([me.ip, me.port, me.pid], ['127.0.0.1', 4100, process.pid]);
assert.deepEqual(localGpid({ ip: '127.0.0.1', port: 4100 }), me);
const text = '10.0.0.7:4100:1700000000123456:4242';
const gpid = { ip: '10.0.0.7', port: 4100, startTimeUs: 1700000000123456, pid: 4242 };
assert.deepEqual({ ...ids.parseGpid(text) }, gpid);
assert.equal(ids.formatGpid(gpid), text);
assert.equal(ids.formatGpid({ ...gpid, ip: '2001:DB8:0::1', nonce: 7 }), '2001:db8::1:4100:1700000000123456:4242-7');
const earlier = ids.parseGpid('10.0.0.7:4100:1600000000000000:4242');
assert.ok(ids.isRestartOf(gpid, earlier) && !ids.isRestartOf(earlier, gpid) && ids.compareGpids(earlier, gpid) < 0);
const names = ids.messageIds(gpid, { first: 9 });
assert.deepEqual([names.next(), names.next()], [`${text}/9`, `${text}/10`]);
const [nine, ten] = ['9', '10'].map((counter) => ids.parseMessageId(`${text}/${counter}`));
assert.ok(ids.compareMessageIds(nine, ten) < 0 && ids.formatMessageId(ten) === `${text}/10`);
assert.equal(ids.canonicalIp('::ffff:10.0.0.7'), '10.0.0.7');
assert.throws(() => ids.parseGpid('10.0.0.7:4100'), { code: 'malformed' });
assert.throws(() => localGpid({ ip: '0.0.0.0' }), { code: 'invalid-option' });
done();
