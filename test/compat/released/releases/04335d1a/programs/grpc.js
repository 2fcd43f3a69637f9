// A service from a .proto file over gRPC and Connect on one port, for our client and for clients that know only the protocols.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import protobuf from 'protobufjs';
import { answerMetadata, implement, protobufService, RequestError, rpcServer } from 'quorate/rpc';
import { grpcClient, openGrpcServer } from 'quorate/rpc/grpc';
import { httpHandler, openApiOf } from 'quorate/rpc/http';
import { LOOPBACK } from '../../../program-support/ports.js';
import { done, fails } from '../../../program-support/tools.js';

const { root } = protobuf.parse(`syntax = "proto3"; package shop;
  message Item { string name = 1; int64 in_stock = 2; }
  service Stock {
    rpc Get(Item) returns (Item) { option idempotency_level = NO_SIDE_EFFECTS; }
    rpc Watch(Item) returns (stream Item);
  }`);
const stock = protobufService(root, 'shop.Stock', { int64: 'bigint' });
const handlers = {
  get({ name, inStock }, context) {
    if (name === 'gold') throw new RequestError('sold-out', 'none is left', { details: { name } });
    answerMetadata(context).trailers['cost'] = '3';
    return { name, inStock: inStock + 5n };
  },
  async *watch({ name }) {
    for (const inStock of [2n, 1n, 0n]) yield { name, inStock };
  },
};
const server = rpcServer({ services: [implement(stock, handlers)] });
const grpc = await openGrpcServer(server, { listen: LOOPBACK, http: httpHandler(server) });
const origin = `http://${grpc.address}`;

const client = grpcClient({ servers: [grpc.address], timeoutMs: 60_000 });
const calls = client.service(stock);
assert.deepEqual(await calls.get({ name: 'tea', inStock: 2n ** 60n }), { name: 'tea', inStock: 2n ** 60n + 5n });
assert.deepEqual((await fails(() => calls.get({ name: 'gold' }), 'sold-out', 'failed')).details, { name: 'gold' });
const counts = [];
for await (const { inStock } of calls.watch({ name: 'tea' })) counts.push(inStock);
assert.deepEqual(counts, [2n, 1n, 0n]);
await client.close();

const session = connect(origin);
async function byHand(path, message) {
  const request = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    te: 'trailers',
  });
  request.end(Buffer.from([0, 0, 0, 0, message.length, ...message]));
  const [chunks, [trailers]] = await Promise.all([request.toArray(), once(request, 'trailers')]);
  return [Buffer.concat(chunks).subarray(5).toString('hex'), trailers['grpc-status'], trailers['cost']];
}
assert.deepEqual(await byHand('/shop.Stock/Get', [0x0a, 1, 0x61]), ['0a01611005', '0', '3']);
assert.deepEqual(await byHand('/grpc.health.v1.Health/Check', []), ['0801', '0', undefined]);
session.close();

const headers = { 'content-type': 'application/json', 'connect-protocol-version': '1' };
const post = (body) => fetch(`${origin}/shop.Stock/Get`, { method: 'POST', headers, body });
assert.deepEqual(await (await post('{"name":"tea","in_stock":"1"}')).json(), { name: 'tea', inStock: '6' });
const refused = await post('{"name":');
assert.deepEqual([refused.status, (await refused.json()).code], [400, 'invalid_argument']);
const query = new URLSearchParams({ connect: 'v1', encoding: 'json', message: '{"name":"tea"}' });
assert.deepEqual(await (await fetch(`${origin}/shop.Stock/Get?${query}`)).json(), { name: 'tea', inStock: '5' });
assert.ok('/shop.Stock/Get' in openApiOf([stock], { title: 'Stock', version: '1.0.0' }).paths);
await grpc.close();
await server.close();
done();
