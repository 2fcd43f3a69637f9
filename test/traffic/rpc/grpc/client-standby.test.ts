import { expect, it } from 'vitest';
import { jsonCodec } from '../../../../src/entries/rpc.ts';
import { clientOf, echo, failureOf, reply, serveRawHttp2, yieldThenHang } from './client-scene.ts';

it('a gRPC client reaches its standby when all three primaries fail their calls', async () => {
  const failing = () => serveRawHttp2((stream) => reply(stream, [], { 'grpc-status': '13' }));
  const servers = await Promise.all([failing(), failing(), failing(), serveRawHttp2(echo)]);
  const list = servers.map(({ address }, i) => ({ node: address, priority: Number(i === 3) }));
  const { client, write } = clientOf(yieldThenHang(list), { codecs: [jsonCodec()] });
  await client.ready();
  for (let i = 0; i < 15; i++) await failureOf(write(1));
  expect(await write(1)).toEqual([1]);
});
