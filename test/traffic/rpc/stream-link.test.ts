import { describe, expect, it } from 'vitest';
import { messagePackCodec } from 'quorate/codec';
import { VirtualClock } from 'quorate/testing';
import type { Channel } from '../../../src/core/transport.ts';
import { StreamLink, WINDOW } from '../../../src/traffic/rpc/streams/link.ts';
import { Streams } from '../../../src/traffic/rpc/streams/streams.ts';
import { Scene } from './scene.ts';

function setUp() {
  const clock = new VirtualClock();
  const sent: unknown[] = [];
  const drops: string[] = [];
  const trySend = (_: string, message: unknown): string | null => {
    if (drops.length === 0) sent.push(message);
    return drops.shift() ?? null;
  };
  const link = new StreamLink(
    7,
    'peer',
    { channel: { trySend } as Channel, clock, codec: messagePackCodec() },
    { allowed: WINDOW },
  );
  const arrive = (n: number, length = n): void => link.receive({ n, item: new Uint8Array(length), raw: true });
  const lengths = async (): Promise<number[]> => {
    const all: number[] = [];
    for await (const item of link) all.push((item as Uint8Array).length);
    return all;
  };
  return { clock, sent, drops, link, arrive, lengths };
}

describe('one side of a stream', () => {
  it('delivers a duplicated item only once', async () => {
    const { link, arrive, lengths } = setUp();
    for (const n of [0, 1, 1, 0, 2]) arrive(n);
    link.receive({ end: 3 });
    expect(await lengths()).toEqual([0, 1, 2]);
  });

  it.each([
    [0, 1],
    [0, 2, 2],
  ])('fails with `connection-lost` when only items %i and %i of three arrive', async (...numbers) => {
    const { link, arrive, lengths } = setUp();
    for (const n of numbers) arrive(n);
    link.receive({ end: 3 });
    link.fail(new Error('closed afterwards'));
    await expect(lengths()).rejects.toMatchObject({ code: 'connection-lost', outcome: 'unknown' });
  });

  it('grants credit for exactly the items that were read', async () => {
    const { link, sent, arrive, lengths } = setUp();
    for (let n = 0; n < 4; n++) arrive(n, WINDOW / 4);
    link.endAfter(4);
    await lengths();
    const grant = { id: 7, credit: WINDOW / 2 + 128 };
    expect(sent).toEqual([grant, grant]);
  });

  it('sends only as many items as its flow-control credit allows, even if the items are empty', async () => {
    const { clock, link } = setUp();
    for (let i = 0; i < 3; i++) link.receive({ credit: 64 });
    const sending = link.sendAll(Array.from({ length: 5 }, () => new Uint8Array(0)));
    await clock.run(0);
    expect(link.sent).toBe(3);
    link.fail(new Error('gone'));
    await expect(sending).rejects.toThrow('gone');
  });

  it('sends its end marker as soon as the send queue has space', () => {
    const { clock, link, sent, drops } = setUp();
    drops.push('queue-full', 'queue-full');
    link.end();
    clock.advance(20);
    expect(sent).toEqual([{ id: 7, end: 0 }]);
  });

  it('fails when a credit grant is dropped', async () => {
    const { link, drops, lengths } = setUp();
    drops.push('dropped');
    link.accept();
    link.fail(new Error('closed afterwards'));
    await expect(lengths()).rejects.toMatchObject({ code: 'connection-lost' });
  });
});

it('`send` rejects with `connection-lost` when the transport drops a stream item', async () => {
  const { link, drops } = setUp();
  link.receive({ credit: 64 });
  drops.push('dropped');
  await expect(link.send(1)).rejects.toMatchObject({ code: 'connection-lost', outcome: 'unknown' });
});

describe('the streams of a transport', () => {
  it('are rejected if `window` is missing or the id belongs to an open stream', () => {
    const scene = new Scene();
    const streams = new Streams(scene.transport('server'), scene.clock, 'rpc');
    const link = streams.accept('ann', { id: 1, window: 9 });
    for (const start of [{ id: 1, window: 9 }, { id: 2 }])
      expect(() => streams.accept('bob', start)).toThrow('invalid stream');
    streams.close(link);
    expect(streams.accept('bob', { id: 1, window: 9 }).peer).toBe('bob');
  });
});
