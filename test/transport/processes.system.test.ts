import { fork } from 'node:child_process';
import { once } from 'node:events';
import { expect, it } from 'vitest';
import { bundledForTests } from '../e2e/process/bundle.ts';
import { expectExit } from './expect-exit.ts';

const program = bundledForTests(['test/transport/cluster-workers.ts']);

it('workers of node:cluster do not share a port', async () => {
  const child = fork(program('cluster-workers'));
  const ended = once(child, 'exit');
  const [told] = (await once(child, 'message')) as [string[][]];
  await ended;
  expect(new Set(told.flat()).size).toBe(4);
});

it('a UDP transport leaves nothing that keeps the process alive', async () => {
  await expectExit(`
      import { openUdpTransport } from './src/entries/transport/udp.ts';
      const a = await openUdpTransport({ id: 'a', cluster: 'test', listen: { host: '127.0.0.1', port: 0 } });
      a.setAddress('b', a.address);
      for (let i = 0; i < 10; i++) a.channel('c').send('b', i);
      a.channel('c').listen({ message() {} });
      await a.close();
    `);
});

it('a gossip transport leaves nothing that keeps the process alive', async () => {
  await expectExit(`
      import { openGossipTransport } from './src/entries/transport/gossip.ts';
      const a = await openGossipTransport({ id: 'a', cluster: 'test', listen: { host: '127.0.0.1', port: 0 } });
      const b = await openGossipTransport({ id: 'b', cluster: 'test', listen: { host: '127.0.0.1', port: 0 } });
      a.setAddress('b', b.address);
      const got = new Promise((resolve) => b.channel('c').listen({ message: resolve }));
      a.channel('c').send('b', new Uint8Array(5000));
      await got;
      await a.close();
      await b.close();
    `);
});

it('a TCP client keeps the process alive between dial attempts until the client is closed', async () => {
  await expectExit(`
    import { once } from 'node:events';
    import { createServer } from 'node:net';
    import { openTcpTransport } from './src/entries/transport/tcp.ts';
    const rude = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
    await once(rude, 'listening');
    rude.unref();
    const addresses = { b: '127.0.0.1:' + rude.address().port };
    const a = await openTcpTransport({ id: 'a', cluster: 'test', listen: null, addresses });
    for (let attempts = 0; attempts < 3; attempts++) await once(rude, 'connection');
    await a.close();
  `);
});
