import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { defineService, implement, jsonCodec, method, rpcServer, type } from '../../../src/entries/rpc.ts';
import { TRANSPORTS } from './promises/transports.ts';

const orders = defineService('orders', {
  bare: method({ input: type<{ at: unknown }>() }),
  upload: method({ input: type<{ at: unknown }>(), stream: 'client' }),
  checked: method({ input: z.object({ at: z.coerce.date() }) }),
});

describe.each(['TCP', 'fetch'])('JSON over %s', (protocol) => {
  async function connect() {
    const handler = vi.fn((_: { at: unknown }) => {});
    const upload = async (items: AsyncIterable<{ at: unknown }>) => {
      for await (const item of items) handler(item);
    };
    const server = rpcServer({ services: [implement(orders, { bare: handler, checked: handler, upload })] });
    const { client } = await TRANSPORTS[protocol]!.connect([server], { codecs: [jsonCodec()] });
    return { handler, client: client.service(orders) };
  }

  it.each([new Date(0), new URL('a:b'), Infinity])('refuses %o in a `type<T>()` before the call', async (at) => {
    const { client, handler } = await connect();
    await expect(client.bare({ at })).rejects.toMatchObject({ code: 'not-encodable', outcome: 'failed', path: 'at' });
    expect(handler).not.toHaveBeenCalled();
  });

  it('refuses a Date in an item of a client stream', async () => {
    const { client, handler } = await connect();
    await expect(client.upload([{ at: new Date(0) }])).rejects.toMatchObject({ code: 'not-encodable' });
    expect(handler).not.toHaveBeenCalled();
  });

  it('delivers plain data, and a Date that a schema restores', async () => {
    const { client, handler } = await connect();
    await client.bare({ at: 'noon' });
    await client.checked({ at: new Date(0) });
    expect(handler.mock.calls.map(([{ at }]) => at)).toEqual(['noon', new Date(0)]);
  });
});
