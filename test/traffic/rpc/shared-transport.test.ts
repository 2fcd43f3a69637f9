import { describe, expect, it } from 'vitest';
import { rpcClient, rpcServer } from '../../../src/entries/rpc.js';
import { math, services } from './math-service.js';
import { Scene } from './scene.js';

describe('a transport', () => {
  it('has one server at a time, and a closed one listens nowhere', async () => {
    const time = new Scene();
    const transport = time.transport('server');
    const [first, second] = [rpcServer({ services, clock: time.clock }), rpcServer({ services, clock: time.clock })];
    first.listen(transport);
    expect(() => second.listen(transport)).toThrow('another RPC server listens');
    await first.close();
    expect(() => first.listen(transport)).toThrow('is closed');
    second.listen(transport);
    expect(await time.settled((await time.client(['server'])).service(math).echo(1))).toBe(1);
  });

  it('with only a client says that it serves nothing', async () => {
    const time = new Scene();
    await time.client([], { transport: time.transport('other') });
    const { echo } = (await time.client(['other'])).service(math);
    expect(await time.rejection(echo(1, { timeoutMs: 50 }))).toMatchObject({ code: 'not-served', outcome: 'failed' });
  });

  it('stays in use until its last client closes, and then takes a new one', async () => {
    const time = new Scene();
    await time.server('server', services);
    const transport = time.transport('client');
    for (let round = 0; round < 2; round++) {
      const [first, second] = [
        await time.client(['server'], { transport }),
        await time.client(['server'], { transport }),
      ];
      const { echo, halves } = second.service(math);
      await first.close();
      expect(await time.settled(halves([4]).next())).toMatchObject({ value: 2 });
      const open = time.rejection(echo(1));
      await second.close();
      expect(await open).toMatchObject({ code: 'closed', outcome: 'unknown' });
    }
  });

  it('stays in use by its server when a client closes', async () => {
    const time = new Scene();
    const transport = time.transport('server');
    rpcServer({ services, clock: time.clock }).listen(transport);
    await (await time.client([], { transport })).close();
    expect(await time.settled((await time.client(['server'])).service(math).echo(1))).toBe(1);
  });

  it('is left free by a client that cannot start', () => {
    const transport = new Scene().transport('client');
    expect(() => rpcClient({ transport, servers: 'a' })).toThrow('servers is "a"');
    transport.channel('rpc').listen({ message() {} });
  });
});
