import { expect, it } from 'vitest';
import { processHolds } from '../../../src/core/waiting/process-hold.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { ChannelRequests } from '../../../src/host/requests/request.ts';

it('foreground requests keep the process alive, and background requests do not', async () => {
  const network = new MemoryNetwork();
  const asking = new ChannelRequests(network.transport('a').channel('c'), {});
  await using _silent = new ChannelRequests(network.transport('b').channel('c'), {
    handler: () => new Promise(() => {}),
  });
  const before = processHolds();
  const background = asking.inBackground(() => asking.request('b', 1));
  expect(processHolds()).toBe(before);

  const end = new AbortController();
  const awaited = asking.request('b', 2, { signal: end.signal });
  expect(processHolds()).toBe(before + 1);
  end.abort();
  expect([processHolds(), asking.status().pending]).toEqual([before, 1]);

  await Promise.allSettled([background, awaited, asking.close()]);
  expect(processHolds()).toBe(before);
});
