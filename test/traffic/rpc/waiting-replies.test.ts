import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import { Budget } from '../../../src/traffic/rpc/budget.ts';
import { WaitingReplies } from '../../../src/traffic/rpc/waiting-replies.ts';

function open() {
  const clock = new VirtualClock();
  const replies = new WaitingReplies(clock);
  const [sent, results, attempts] = [[] as unknown[], [] as unknown[], [] as number[]];
  // Filling the real budget would take most of a gigabyte.
  const [take, mayExceed] = [vi.spyOn(Budget.prototype, 'take'), vi.spyOn(Budget.prototype, 'mayExceed')];
  onTestFinished(() => void vi.restoreAllMocks());
  /** Adds a response for which the send queue has space from the time `fitsAt`. */
  function add(output: unknown, fitsAt: number, peer = 'a'): void {
    const send = (copy: unknown) => {
      attempts.push(clock.now());
      if (clock.now() < fitsAt) return 'queue-full';
      sent.push(copy);
      return null;
    };
    void replies.add(peer, output, send).then((reason) => results.push(reason));
  }
  return { clock, add, sent, results, attempts, take, mayExceed };
}

describe('a response that waits for the send queue', () => {
  it('is overtaken only by responses to other peers', async () => {
    const { clock, add, sent } = open();
    add(1, 10);
    add(2, 500);
    await clock.run(100);
    add(3, 0);
    add('other', 0, 'b');
    await clock.run(1000);
    expect(sent).toEqual([1, 'other', 2, 3]);
  });

  it('is retried with a delay that doubles up to 100 ms', async () => {
    const { clock, add, attempts } = open();
    add(1, 300);
    await clock.run(1000);
    expect(attempts).toEqual([0, 1, 3, 7, 15, 31, 63, 127, 227, 327]);
  });

  it('holds memory from the budget only until it is sent', async () => {
    const { clock, add, take } = open();
    add('x'.repeat(1000), 10);
    const held = () => (take.mock.contexts[0] as Budget).reservedBytes(take.mock.calls[0]![0]);
    expect(held()).toBeGreaterThan(1000);
    await clock.run(100);
    expect(held()).toBe(0);
  });

  it('leaves no queue behind for its peer', async () => {
    const { clock, add, sent } = open();
    add(1, 10);
    await clock.run(100);
    add(2, 0);
    expect(sent).toEqual([1, 2]);
  });

  it('is dropped if the budget evicts it', async () => {
    const { clock, add, results, take } = open();
    add(1, 50);
    add(2, 50);
    take.mock.calls[0]![0].stalled();
    await clock.run(100);
    expect(results).toEqual(['queue-full', null]);
  });

  it('is dropped if the budget is exhausted or its output cannot be copied', async () => {
    const { clock, add, results, mayExceed } = open();
    mayExceed.mockReturnValueOnce(false);
    for (const output of [1, Symbol(), undefined]) add(output, 0);
    await clock.run(0);
    expect(results).toEqual(['queue-full', 'queue-full', null]);
  });
});

it('a waiting response is still sent when sending the previous response to its peer throws', async () => {
  const replies = new WaitingReplies(new VirtualClock());
  const failed = replies.add('a', 1, () => {
    throw new Error('not encodable');
  });
  const results = await Promise.allSettled([failed, replies.add('a', 2, () => null)]);
  expect(results).toMatchObject([{ status: 'rejected' }, { status: 'fulfilled', value: null }]);
});
