import { expect, it, vi } from 'vitest';
import { defineService, implement, jsonCodec, method, rpcClient, rpcServer, type } from 'quorate/rpc';
import { MemoryNetwork } from 'quorate/transport/memory';
import { catchWarnings } from '../../support/warnings.ts';

const values = { input: type<unknown>(), output: type<unknown>() };
const service = defineService('s', { one: method(values), many: method({ ...values, stream: 'server' }) });
const cut = `${'a'.repeat(60)}\ude00`;

it.each([
  ['one', cut, []],
  ['many', cut, []],
  ['one', NaN, [jsonCodec()]],
  ['many', NaN, [jsonCodec()]],
])("an encoding warning goes to the sender's `log` on both client and server (%s, %#)", async (name, value, codecs) => {
  const [warnings, ofServer, ofClient, network] = [catchWarnings(), vi.fn(), vi.fn(), new MemoryNetwork()];
  const services = [
    implement(service, {
      one: () => value,
      async *many() {
        yield value;
      },
    }),
  ];
  rpcServer({ services, log: ofServer }).listen(network.transport('server'));
  await using client = rpcClient({
    transport: network.transport('client'),
    servers: ['server'],
    codecs,
    log: ofClient,
  });
  const { one, many } = client.service(service);
  await (name === 'one' ? one(value) : many(value).next());
  for (const log of [ofServer, ofClient])
    expect(log).toHaveBeenCalledWith('warn', expect.any(String), { code: 'not-encodable' });
  expect(warnings).toEqual([]);
});
