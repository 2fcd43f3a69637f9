import { describe, expect, it } from 'vitest';
import { rpcClient, rpcServer } from '../../../src/entries/rpc.ts';
import { math, services } from './math-service.ts';
import { Scene } from './scene.ts';

describe('a transport', () => {
  it('accepts one RPC server at a time, and refuses a closed server', async () => {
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

  it('rejects calls with `not-served` when it has only a client', async () => {
    const time = new Scene();
    await time.client([], { transport: time.transport('other') });
    const { echo } = (await time.client(['other'])).service(math);
    expect(await time.rejection(echo(1, { timeoutMs: 50 }))).toMatchObject({ code: 'not-served', outcome: 'failed' });
  });

  it('stays usable until its last client closes, and then accepts new clients', async () => {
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

  it('is released when creating a client fails', () => {
    const transport = new Scene().transport('client');
    expect(() => rpcClient({ transport, servers: 'a' })).toThrow('servers is "a"');
    transport.channel('rpc').listen({ message() {} });
  });
});
