import { expect, it, vi } from 'vitest';
import { forwardLastError } from '../../../../src/core/waiting/index.ts';
import { WaitQueue, type Waiter } from '../../../../src/services/coordination/recipes/wait-queue.ts';

it('a call that gives up is rejected and removed before the owner of the queue is told', () => {
  const [controller, reject, sizes] = [new AbortController(), vi.fn(), [] as number[]];
  const queue: WaitQueue<Waiter> = new WaitQueue('a', () => sizes.push(queue.size));
  queue.add({ signal: controller.signal, resolve: vi.fn(), reject });
  controller.abort('stop');
  expect([reject.mock.calls, sizes]).toEqual([[['stop']], [0]]);
});

it('a call that arrives during an outage learns its error', () => {
  const [{ signal }, onError, outage] = [new AbortController(), vi.fn(), new Error('unavailable')];
  const queue = new WaitQueue('a', () => {});
  forwardLastError(signal, onError);
  queue.recordOutcome(outage);
  queue.add({ signal, resolve: vi.fn(), reject: vi.fn() });
  expect(onError).toHaveBeenCalledWith(outage);
});
