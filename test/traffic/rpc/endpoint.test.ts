import { expect, it } from 'vitest';
import { rpcClient } from '../../../src/entries/rpc.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';

it('closing a client twice leaves its transport usable for later clients', async () => {
  const options = { transport: new MemoryNetwork().transport('client'), servers: ['a'] };
  const first = rpcClient(options);
  await first.close();
  const second = rpcClient(options);
  await first.close();
  await expect(rpcClient(options).close()).resolves.toBeUndefined();
  await second.close();
  await options.transport.close();
});
