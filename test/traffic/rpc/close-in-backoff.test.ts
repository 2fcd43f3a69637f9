import { expect, it, vi } from 'vitest';
import { defineService, method, rpcClient } from 'quorate/rpc';
import { VirtualClock } from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';

it('closing a client rejects a call that is in its backoff, without waiting for the backoff', async () => {
  const clock = new VirtualClock();
  const transport = new MemoryNetwork({ clock }).transport('client');
  const client = rpcClient({ transport, servers: ['absent'], clock, random: () => 0.9 });
  const failed = vi.fn();
  client
    .service(defineService('shop', { buy: method() }))
    .buy()
    .catch(failed);
  await clock.run(2000);
  await client.close();
  await clock.run(0);
  expect(failed.mock.calls).toMatchObject([[{ code: 'closed', outcome: 'failed' }]]);
});
