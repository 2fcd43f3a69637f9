import { describe, expect, it, onTestFinished } from 'vitest';
import { counter, document, map, MergeState, register, set } from 'quorate/merge';
import { openMergeReplica } from 'quorate/merge/replica';
import { MemoryJournal, MemoryStore } from 'quorate/storage/memory';
import { VirtualClock } from 'quorate/testing';
import type { Transport } from 'quorate/core';
import { MemoryNetwork } from 'quorate/transport/memory';

const shape = {
  online: set(),
  prices: map(register<number>()),
  hits: map(map(counter())),
  text: document(Buffer.concat),
};

/** The state of a group in which this many runs have come and gone. */
function historyOf(runs: number): Uint8Array {
  const history = new MergeState(shape, { id: 'history' });
  for (let n = 0; n < runs; n++) {
    const run = new MergeState(shape, { id: `checkout-${n}` });
    run.data.online.add('ann').delete('ann');
    history.merge(run.takeDelta()!);
  }
  return history.encode();
}

const bytesOf = (value: unknown): number =>
  value instanceof Uint8Array
    ? value.length
    : Object.values(typeof value === 'object' ? (value ?? {}) : {}).reduce(
        (sum: number, part) => sum + bytesOf(part),
        8,
      );

/** A transport that passes each message through `edit` before it sends it. */
const beforeSend = (inner: Transport, edit: (message: object) => object): Transport => ({
  id: inner.id,
  channel(name) {
    const channel = inner.channel(name);
    return {
      name,
      supports: channel.supports,
      listen: (...args) => channel.listen(...args),
      send: (to, message) => channel.send(to, edit(message as object)),
    };
  },
  setAddress() {},
  status: () => inner.status(),
  close: () => inner.close(),
  [Symbol.asyncDispose]: () => inner.close(),
});

async function openPair(runs = 0, networkOptions = {}) {
  const [clock, sent, data] = [new VirtualClock(0, 1.8e12), { bytes: 0 }, historyOf(runs)];
  const network = new MemoryNetwork({ clock, latencyMs: 1, ...networkOptions });
  /** @param edit - changes each message that the replica sends */
  async function open(id: string, edit = (message: object) => message) {
    const store = new MemoryStore();
    await using earlier = new MemoryJournal({ store });
    await earlier.append([{ group: 'merge', index: 0, data }]);
    await earlier.close();
    const transport = beforeSend(network.transport(id), (message) => {
      sent.bytes += bytesOf(message);
      return edit(message);
    });
    const replica = await openMergeReplica({
      transport,
      journal: new MemoryJournal({ store }),
      members: ['a', 'b'],
      shape,
      clock,
      onError() {},
    });
    const close = () => Promise.all([replica.close().then(() => transport.close()), clock.run(4000)]);
    onTestFinished(async () => void (await close()));
    return Object.assign(replica, { stop: close });
  }
  const [a, b] = [await open('a'), await open('b')];
  await clock.run(500);
  const costOf = (ms: number) => ((sent.bytes = 0), clock.run(ms).then(() => sent.bytes));
  return { clock, network, open, a, b, costOf };
}

describe('with thousands of past runs', () => {
  it('idle replicas send no more than twice what new ones do', async () => {
    const [young, old] = [await openPair(1), await openPair(3000)];
    expect(await old.costOf(20_000)).toBeLessThan(2 * (await young.costOf(20_000)));
  });

  it('catching up costs no more than twice what it costs a new replica', async () => {
    async function catchUp(runs: number) {
      const { clock, network, a, b, costOf } = await openPair(runs);
      network.disconnect('a', 'b');
      for (let n = 0; n < 200; n++) a.data.online.add(`user-${n}`);
      await clock.run(100);
      network.connect('a', 'b');
      const bytes = await costOf(3000);
      expect(b.data.online.size).toBe(200);
      return bytes;
    }
    expect(await catchUp(3000)).toBeLessThan(2 * (await catchUp(1)));
  });

  it.each([
    ['has lost its base', (message: object) => message],
    [
      'never confirms a base, as 1.0.0 does',
      (message: object) => ({ ...message, holdsBase: undefined, offersBase: undefined }),
    ],
  ])('a restarted replica that %s gets what it has missed', async (_, edit) => {
    const { clock, open, a, b } = await openPair(300);
    await b.stop();
    a.data.online.add('ben');
    await clock.run(100);
    const restarted = await open('b', edit);
    restarted.data.online.add('cat');
    await clock.run(100);
    expect([a, restarted].map(({ data }) => [...data.online].sort().join())).toEqual(['ben,cat', 'ben,cat']);
  });
});

it("a document's update may be larger than half a megabyte, also for a replica that catches up", async () => {
  const { clock, network, a, b } = await openPair();
  a.data.text.update(new Uint8Array(3_000_000));
  await clock.run(100);
  network.disconnect('a', 'b');
  a.data.text.update(new Uint8Array(2_000_000));
  a.data.text.update(new Uint8Array(1));
  await clock.run(100);
  network.connect('a', 'b');
  await clock.run(3000);
  expect(b.data.text.get()).toHaveLength(5_000_001);
});

it("a document's update that no message can carry is refused", async () => {
  const { a } = await openPair();
  expect(() => a.data.text.update(new Uint8Array(33 * 1024 * 1024))).toThrow("the transport's maxMessageBytes");
});

it('`onRemoteChange` names each value that a peer has written or deleted', async () => {
  const { clock, a, b } = await openPair();
  a.data.prices.get('pear').set(1);
  await clock.run(100);
  const keys: string[] = [];
  b.onRemoteChange((change) => keys.push(...change.keys.map((path) => path.join('/'))));
  b.data.online.add('local');
  a.data.prices.get('apple').set(2);
  a.data.prices.get('apple').set(3);
  a.data.prices.delete('pear');
  a.data.hits.get('monday').get('home').add(1);
  a.data.online.add('ann');
  await clock.run(100);
  expect(keys.sort()).toEqual(['hits/monday/home', 'online/ann', 'prices/apple', 'prices/pear']);
});

it('a removed listener of `onRemoteChange` is not called', async () => {
  const { clock, a, b } = await openPair();
  const calls: string[] = [];
  const remove = b.onRemoteChange(() => calls.push('removed'));
  b.onRemoteChange(() => calls.push('kept'));
  remove();
  a.data.online.add('ann');
  await clock.run(100);
  expect(calls).toEqual(['kept']);
});

it('a `change` event has no argument, which a listener could take for an optional parameter', async () => {
  const { clock, a, b } = await openPair();
  const calls: unknown[][] = [];
  b.on('change', (...values) => calls.push(values));
  a.data.online.add('ann');
  await clock.run(100);
  expect(calls).toEqual([[]]);
});
