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

it('the last value of a crashed member is relayed after that member was removed', async () => {
  const { clock, network, join } = setUp();
  const [a, b, c] = [join('a', 'abc'), join('b', 'abc'), join('c', 'abc')];
  await clock.run(1000);
  network.disconnect('b', 'c');
  c.send('question');
  await clock.run(10);
  await c.transport.close();
  for (const node of [a, b]) node.setMembers(['a', 'b']);
  a.send('reply');
  await clock.run(2000);
  expect(b.got).toEqual(['question', 'reply']);
});

it('a new member does not wait for a crashed member that only its peer lists', async () => {
  const { clock, join } = setUp();
  const [a, c] = [join('a', 'abc'), join('c', 'ac')];
  await clock.run(1000);
  await c.transport.close();
  const b = join('b', 'ab');
  await clock.run(1000);
  a.send('hello');
  await clock.run(100);
  expect(b.got).toEqual(['hello']);
});

it('a member that sent nothing closes without an error while its peer is down', async () => {
  const { clock, join } = setUp();
  const a = join('a', 'ab');
  await Promise.all([a.close(), clock.run(4000)]);
  expect(a.got).toEqual([]);
});

it('a short-lived member with a reused id does not delay later values at a member that missed its return', async () => {
  const { clock, join } = setUp();
  const [a, b, earlier] = [join('a', 'abj'), join('b', 'abj'), join('j', 'abj')];
  b.on('resumed', (id) => void b.got.push(`${id} resumed`));
  await clock.run(1000);
  await earlier.close();
  await earlier.transport.close();
  b.setMembers(['a', 'b']);
  await clock.run(1000);
  const job = join('j', 'abj');
  await clock.run(300);
  await job.close();
  a.send('later');
  await clock.run(100);
  expect(b.got).toEqual(['j resumed', 'later']);
});

it('a member that is removed right after its last value arrived closes without an error', async () => {
  const { clock, join } = setUp();
  const [a, b] = [join('a', 'ab'), join('b', 'ab')];
  await clock.run(1000);
  b.send('bye');
  await clock.run(10);
  a.setMembers(['a']);
  await Promise.all([b.close(), clock.run(4000)]);
  expect([a.got, b.got]).toEqual([['bye'], []]);
});
