import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { ChannelRequests } from '../../../src/host/requests/request.ts';

it.each([
  ['its own cluster', 5, null, 'result'],
  ['an older server without cluster ids', undefined, null, 'result'],
  ['another cluster that serves it', 6, null, 'timeout'],
  ['another cluster that refuses it', 6, 'not ours', 'not-served'],
])('a client checks the cluster id in the reply to a request sent to %s', async (_, id, refusal, expected) => {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock });
  const server = new ChannelRequests(network.transport('a').channel('calls'), { clock, handler: () => 'result' });
  const client = new ChannelRequests(network.transport('b').channel('calls'), { clock });
  server.servedCluster = { reportedId: () => id, refusalReason: () => refusal };
  client.calledCluster = { expectedId: () => 5 };
  await clock.run(10);
  const outcome = client.request('a', null, { timeoutMs: 100 }).catch((error: { code: string }) => error.code);
  await clock.run(200);
  expect(await outcome).toBe(expected);
});
