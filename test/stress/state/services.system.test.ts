import { openStoreClient, openStoreReplica } from 'quorate/coordination/embedded';
import { counter, defineState, openReplica } from 'quorate/state';
import { MemoryJournal } from 'quorate/storage/memory';
import { memorySegmentFiles, openStreamsClient, openStreamsReplica } from 'quorate/stream/embedded';
import { describe, expect, it, vi } from 'vitest';
import { StressNetwork } from '../network.ts';
import { Traffic } from '../traffic/harness.ts';

/** The options of members and a client on a network that starts fast. */
function setUp(names: string) {
  const { clock, random } = new Traffic();
  const network = new StressNetwork(clock, {}, 1);
  const within = async <Value>(ms: number, promise: Promise<Value>): Promise<Value> => {
    const settled = vi.fn();
    promise.then(settled, settled);
    for (let left = ms; left > 0 && settled.mock.calls.length === 0; left -= 100) await clock.run(100);
    expect(settled).toHaveBeenCalled();
    return promise;
  };
  const ids = [...names];
  const optionsOf = (id: string) => ({ clock, random, transport: network.connect(id) });
  const addresses = Object.fromEntries(ids.map((id) => [id, null]));
  const members = ids.map((id, seed) => ({ ...optionsOf(id), seed, members: addresses, journal: new MemoryJournal() }));
  return { clock, network, within, members, client: { ...optionsOf('client'), members: ids } };
}

const texts = Array.from({ length: 12 }, () => 'x'.repeat(100_000));

describe.each(['a', 'abc'])('at 1 Mbit/s, a client of a cluster with the members "%s"', (ids) => {
  it('reads a full page of a stream', async () => {
    const { network, within, members, client } = setUp(ids);
    const opening = members.map((member) => openStreamsReplica({ ...member, files: memorySegmentFiles() }));
    await within(5000, Promise.all(opening));
    const stream = openStreamsClient(client).stream('texts');
    await within(10_000, Promise.all(texts.map((data) => stream.append({ key: 'k', data }))));
    network.conditions = { mbitPerSecond: 1 };
    const records = stream.read()[Symbol.asyncIterator]();
    for (let left = texts.length; left > 0; left--) expect((await within(30_000, records.next())).done).toBe(false);
  });

  it('receives a full page of the changes of a store', async () => {
    const { network, within, members, client } = setUp(ids);
    const [writer] = await within(5000, Promise.all(members.map((member) => openStoreReplica(member))));
    const changes = openStoreClient(client).watch('')[Symbol.asyncIterator]();
    await within(10_000, changes.next());
    await within(10_000, Promise.all(texts.map((text, at) => writer!.put(`k${at}`, text))));
    network.conditions = { mbitPerSecond: 1 };
    const readAll = async (): Promise<void> => {
      for (let left = texts.length; left > 0; left--)
        expect((await changes.next()).value).toMatchObject({ type: 'put' });
    };
    await within(20_000, readAll());
  });
});

it.each(['query', 'watch'])('at 1 Mbit/s, a member gets a large result of a %s that it forwards', async (kind) => {
  const { clock, network, within, members } = setUp('abc');
  const release = (settings: { version?: number; migrate?: () => void }) =>
    defineState(
      { size: counter() },
      { grow: ({ size }) => size.add(1_000_000) },
      { text: ({ size }) => 'x'.repeat(size.value) },
      settings,
    );
  const states = [release({ version: 2, migrate() {} }), release({}), release({})];
  const opening = members.map((member, at) => openReplica({ ...member, state: states[at]! }));
  const replicas = await within(5000, Promise.all(opening));
  await clock.run(4000);
  await within(5000, replicas[0]!.state.grow());
  network.conditions = { mbitPerSecond: 1 };
  // One of the two releases differs from the version of the data.
  const reads = replicas
    .slice(0, 2)
    .map(async (replica) => (kind === 'query' ? replica.state.text() : (await replica.watch('text').next()).value));
  for (const text of await within(12_000, Promise.all(reads))) expect(text).toHaveLength(1_000_000);
});
