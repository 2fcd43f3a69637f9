import { expect, it } from 'vitest';
import { CausalBroadcast } from 'quorate/clock/broadcast';
import { VirtualClock } from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';

function setUp() {
  const clock = new VirtualClock(0, 1.8e12);
  const network = new MemoryNetwork({ clock, latencyMs: 1 });
  function join(id: string, members: string) {
    const got: unknown[] = [];
    const record = (event: unknown): void => void got.push(event);
    const transport = network.transport(id);
    const node = new CausalBroadcast({ transport, clock, members: [...members], onError: record });
    return Object.assign(node.on('value', record), { got, transport });
  }
  return { clock, network, join };
}

it('a short-lived member does not delay later values at a member that never listed it', async () => {
  const { clock, join } = setUp();
  const [a, b] = [join('a', 'abj'), join('b', 'ab')];
  await clock.run(1000);
  const job = join('j', 'abj');
  await clock.run(100);
  await job.close();
  a.send('later');
  await clock.run(100);
  expect(b.got).toEqual(['later']);
});

it("a short-lived member's value reaches a member that never listed it", async () => {
  const { clock, join } = setUp();
  const [a, b] = [join('a', 'abj'), join('b', 'ab')];
  await clock.run(1000);
  const job = join('j', 'abj');
  job.send('done');
  await Promise.all([job.close(), clock.run(2000)]);
  expect([a.got, b.got, job.got]).toEqual([['done'], ['done'], []]);
});
