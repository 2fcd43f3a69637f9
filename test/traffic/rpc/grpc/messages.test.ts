import type { Http2Stream } from 'node:http2';
import { PassThrough } from 'node:stream';
import { describe, expect, it, vi } from 'vitest';
import { envelope } from '../../../../src/traffic/rpc/envelopes.ts';
import { IncomingMessages } from '../../../../src/traffic/rpc/grpc/messages.ts';
import { OutgoingItems } from '../../../../src/traffic/rpc/grpc/outgoing-items.ts';
import type { OutgoingCall } from '../../../../src/traffic/rpc/outgoing-call.ts';

describe('incoming messages', () => {
  function setUp(lengths: number[]) {
    const stream = new PassThrough();
    const limits = { maxBytes: 9, remedy: '' };
    const messages = new IncomingMessages(stream as unknown as Http2Stream, undefined, limits);
    stream.pause();
    for (const length of lengths) stream.write(envelope(0, new Uint8Array(length)));
    messages.end();
    return { messages };
  }

  it('fail with `too-large` at an oversized message, after delivering earlier messages', async () => {
    const { messages } = setUp([3, 10, 1]);
    expect(await messages.next()).toHaveLength(3);
    await expect(messages.next()).rejects.toMatchObject({ code: 'too-large' });
  });

  it('are dropped when the call fails', async () => {
    const { messages } = setUp([1, 2, 3]);
    await messages.next();
    messages.fail(new Error('cancelled'));
    await expect(messages.next()).rejects.toThrow('cancelled');
  });
});

describe('outgoing items', () => {
  function setUp(lengths: Iterable<number>) {
    const call = { isTaken: false } as OutgoingCall;
    return { call, items: new OutgoingItems(lengths, (length) => new Uint8Array(Number(length)), call) };
  }

  it('are all replayed on a retry, even if the server accepts the call during the replay', async () => {
    const { call, items } = setUp([1, 2, 3, 4]);
    for (const index of [0, 1, 2, 0]) await items.at(index);
    call.isTaken = true;
    for (const index of [1, 2, 3]) expect(await items.at(index)).toHaveLength(index + 1);
    expect(await items.at(4)).toBeUndefined();
  });

  it('are buffered for retries until their total size exceeds the limit', async () => {
    const { call, items } = setUp([100_000, 100_000, 100_000]);
    for (const index of [0, 1, 2]) {
      await items.at(index);
      expect(call.isTaken).toBe(index === 2);
    }
  });

  it('allow no further attempt after an error', async () => {
    const { call, items } = setUp([-1]);
    await expect(items.at(0)).rejects.toThrow(RangeError);
    expect(call.isTaken).toBe(true);
  });

  it('close their source, and report an error thrown while closing it', async () => {
    const error = new Error('cannot close');
    const { items } = setUp(Object.assign([1, 2].values(), { return: vi.fn().mockRejectedValue(error) }));
    await items.at(0);
    expect(await new Promise((resolve) => items.close(resolve))).toBe(error);
  });
});
