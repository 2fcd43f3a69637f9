import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/base/core/errors.js';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.js';
import type { Attempt } from '../../../src/traffic/rpc/attempts.js';
import type { Endpoint } from '../../../src/traffic/rpc/endpoint.js';
import { TransportSender } from '../../../src/traffic/rpc/transport-sender.js';
import { CallHead } from '../../../src/traffic/rpc/wire.js';

it('a call that is slow to encode is not encoded again at once for a full send queue', async () => {
  const clock = new VirtualClock();
  const request = vi.fn(() => {
    clock.advance(2);
    return Promise.reject(new QuorateError('overloaded', 'full'));
  });
  const sender = new TransportSender({ requests: { request } } as unknown as Endpoint, [], { clock, warnOnce() {} });
  const call = { stream: 'none', metadata: {}, head: new CallHead('s/m') };
  async function countAfter(to: string, sent: object = call): Promise<number> {
    const attempt = { to, call: sent, leftMs: 100 } as Attempt;
    await expect(sender.request(attempt)).rejects.toMatchObject({ code: 'overloaded', outcome: 'failed' });
    return request.mock.calls.length;
  }
  expect([await countAfter('a'), await countAfter('a')]).toEqual([1, 1]);
  expect([await countAfter('b'), await countAfter('a', { ...call })]).toEqual([2, 3]);
  clock.advance(100);
  expect(await countAfter('a')).toBe(4);
});
