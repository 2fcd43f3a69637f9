import { describe, expect, it } from 'vitest';
import { range } from '../jobs/world.ts';
import { spiedStream } from './spied-stream.ts';

describe('many readers in one process', () => {
  it('shares engine requests among 100 following readers', async () => {
    const { world, stream, read, bounds } = spiedStream(2);
    await world.end(stream.status());
    const readers = range(100).map(() => stream.read({ follow: true }));
    const firsts = Promise.all(readers.map((reader) => reader.next()));
    await world.run(100);
    await world.end(stream.append({ data: 1 }));
    expect(await world.end(firsts)).toMatchObject(range(100).map(() => ({ value: { data: 1 } })));
    expect(read.mock.calls.length + bounds.mock.calls.length).toBeLessThan(15);
  });

  it('never serves a reader from a request that started before its call', async () => {
    const { world, stream } = spiedStream(1);
    await world.end(stream.status());
    const early = stream.read().next();
    await world.run(1);
    await world.end(world.open().stream('s').append({ data: 1 }), 0.1);
    expect((await world.end(stream.read().next())).value).toMatchObject({ data: 1 });
    await world.end(early);
  });

  it('keeps a shared request running when one caller aborts', async () => {
    const { world, stream } = spiedStream(1);
    await world.end(stream.append({ data: 1 }));
    const leaving = new AbortController();
    const [left, stayed] = [stream.read({ signal: leaving.signal }).next(), stream.read().next()];
    await world.run(1);
    leaving.abort(new Error('left'));
    await expect(left).rejects.toThrow('left');
    expect((await world.end(stayed)).value).toMatchObject({ data: 1 });
  });

  it('shares status polls among concurrent `waitFor` calls', async () => {
    const { world, stream, get } = spiedStream(1);
    const { position } = await world.end(stream.append({ data: 1 }));
    const waits = [];
    while (waits.length < 30) {
      waits.push(stream.group('g').waitFor(position));
      await world.run(7);
    }
    await world.run(1000);
    get.mockClear();
    await world.run(1000);
    expect(get.mock.calls.length).toBeLessThanOrEqual(10);
    stream.consume('g', () => {});
    await world.end(Promise.all(waits));
  });

  it("shares bounds requests among a consumer's partitions", async () => {
    const { world, stream, bounds } = spiedStream(32);
    await world.end(stream.consume('g', () => {}).group.untilCaughtUp());
    expect(bounds.mock.calls.length).toBeLessThan(10);
  });
});

describe('reading a backlog', () => {
  it('prefetches the next page while the reader processes the current page', async () => {
    const { world, stream, read } = spiedStream(1);
    for (let pages = 0; pages < 3; pages++) await world.end(stream.append(range(1000).map((data) => ({ data }))));
    const batches = stream.readBatches();
    await world.end(batches.next());
    await world.run(100);
    expect(read.mock.calls.map(([, , from]) => from)).toEqual([0, 1000]);
    await batches.return!();
  });
});
