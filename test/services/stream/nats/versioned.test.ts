import { describe, expect, it, vi } from 'vitest';
import { DEDUPE_WINDOW_MS } from '../../../../src/services/stream/engine.ts';
import { findDeleted } from '../../../../src/services/stream/nats/keys.ts';
import { idsOf, numberedIds } from '../../../../src/tools/testing/conformance/stream/fixture.ts';
import { unavailable } from '../../jobs/world.ts';
import { jetStreamError, beforeNext, openFakeEngine } from './fixtures.ts';

/** A versioned stream whose key `k` has one message for each id. */
async function withKey(ids: Iterable<string> = 'abc', replicas = 1) {
  const all = await openFakeEngine({ versioned: true }, replicas);
  const { bench, engine, stream } = all;
  for (const id of ids) await bench.append(stream, [id]);
  const read = (afterVersion = 0) => engine.readKey(stream, { partition: 0, key: 'k', afterVersion });
  return { ...all, read, erase: () => engine.erase(stream, 0, 'k') };
}

describe('a versioned append', () => {
  it.each([1, 3])('stores an id once if it is repeated within the append (%i replicas)', async (replicas) => {
    const { bench, stream } = await withKey('', replicas);
    expect(await bench.append(stream, [...'abb', { id: 'b', key: 'other' }])).toMatchObject({ added: 2 });
    await bench.assertIds(stream, [...'ab']);
  });

  it('skips ids already used by another key, and stores the other records', async () => {
    const { bench, stream } = await withKey('');
    await bench.append(
      stream,
      [...'ab'].map((id) => ({ id, key: 'other' })),
    );
    expect(await bench.append(stream, [...'abc'])).toMatchObject({ added: 1, version: 1 });
    await bench.assertIds(stream, [...'abc']);
  });

  it('stores ids already used by another key when `expected` is set', async () => {
    const { bench, stream } = await withKey('');
    await bench.append(stream, [{ id: 'a', key: 'other' }]);
    const records = [...'ab'].map((id) => ({ id, key: 'k', data: '0', headers: {} }));
    expect(await bench.engine.append(stream, [{ partition: 0, records, expected: 0 }])).toMatchObject([{ added: 2 }]);
  });

  it('returns the offset after its newest record, even if a duplicate comes last', async () => {
    const { bench, stream } = await withKey();
    expect(await bench.append(stream, [...'da'])).toMatchObject({ added: 1, next: 4000 });
  });

  it('fails if the leader reports a sequence conflict but has no newer message', async () => {
    const { bench, stream, client } = await withKey();
    vi.spyOn(client, 'publish').mockRejectedValueOnce(jetStreamError(10_071));
    await expect(bench.tryAppend(stream, ['d'])).rejects.toMatchObject({ code: 'unavailable' });
  });

  it('is rejected if its only key is erased concurrently', async () => {
    const { bench, stream, client, erase } = await withKey();
    beforeNext(client, 'publish', erase);
    await bench.assertRefused('erased', stream, ['d']);
  });

  it('has outcome `unknown` if one of its keys is erased concurrently', async () => {
    const { bench, stream, client, erase } = await withKey();
    beforeNext(client, 'publish', erase);
    await expect(bench.tryAppend(stream, ['d', { id: 'e', key: 'other' }])).rejects.toMatchObject({
      code: 'erased',
      outcome: 'unknown',
    });
  });

  it.each([
    [DEDUPE_WINDOW_MS, 0],
    [DEDUPE_WINDOW_MS + 1, 1],
  ])('repeating an id after %i ms adds %i record(s)', async (ms, added) => {
    const { bench, stream, clock } = await withKey('a', 3);
    clock.advance(ms);
    await bench.append(stream, ['b']);
    expect(await bench.append(stream, ['a'])).toMatchObject({ added });
  });

  it('does not deduplicate against a record that the server has lost', async () => {
    const { bench, stream, first } = await withKey('a');
    await bench.append(stream, [...'bc']);
    await bench.append(stream, ['d']);
    first.messages.length = 1;
    expect(await bench.append(stream, ['c'])).toMatchObject({ added: 1, version: 2 });
  });
});

describe('reading a key', () => {
  it.each([3, 4])('returns no records after version %i of a key at version 3', async (version) => {
    expect(await (await withKey()).read(version)).toEqual({ records: [], version: 3 });
  });

  it('reads a long history interleaved with other keys, even without a consumer', async () => {
    const { bench, stream, server, read } = await withKey('');
    for (const id of numberedIds(20)) await bench.append(stream, [{ id: `other-${id}`, key: 'other' }, id]);
    vi.spyOn(server, 'pull').mockResolvedValue([]);
    for (const version of [0, 1, 3])
      expect(idsOf((await read(version)).records)).toEqual(numberedIds(20).slice(version));
  });

  it('does not mistake a concurrent erasure for damage', async () => {
    const { admin, read, erase } = await withKey();
    beforeNext(admin, 'getMessage', () => beforeNext(admin, 'getMessage', erase));
    await expect(read()).rejects.toMatchObject({ code: 'erased' });
  });

  it("reports `state-damaged` if the key's last message has no version header", async () => {
    const { first, read } = await withKey();
    first.messages[2]!.header.delete('Quorate-Version');
    await expect(read()).rejects.toMatchObject({ code: 'state-damaged' });
  });
});

it('a read of a versioned stream fails if the last message is missing, instead of skipping it', async () => {
  const { engine, stream, first } = await withKey();
  first.messages.pop();
  await expect(engine.read(stream, 0, 2000)).rejects.toMatchObject({ code: 'unavailable' });
});

describe('erasing a key', () => {
  it('overwrites every message, including one appended concurrently', async () => {
    const { bench, stream, client, admin, first, erase } = await withKey();
    const deleteMessage = vi.spyOn(admin, 'deleteMessage');
    beforeNext(client, 'publish', () => bench.append(stream, ['d']));
    await erase();
    expect(deleteMessage.mock.calls).toEqual([1, 2, 3, 4].map((sequence) => [first.config.name, sequence, true]));
  });

  it('blocks later appends even if the key had no records', async () => {
    const { bench, stream, erase } = await withKey('');
    await erase();
    await bench.assertRefused('erased', stream, ['a']);
  });

  it('fails if the leader rejects the erasure marker but has no newer message', async () => {
    const { client, erase } = await withKey();
    vi.spyOn(client, 'publish').mockRejectedValueOnce(jetStreamError(10_071));
    await expect(erase()).rejects.toMatchObject({ code: 'unavailable' });
  });

  it('fails if a new leader returns none of the remaining messages', async () => {
    const { admin, erase } = await withKey();
    beforeNext(admin, 'deleteMessage', () => vi.spyOn(admin, 'getMessage').mockResolvedValueOnce(null));
    await expect(erase()).rejects.toMatchObject({ code: 'unavailable' });
  });

  it('ignores a failed deletion only if the message is gone', async () => {
    const { admin, first, erase } = await withKey();
    beforeNext(admin, 'deleteMessage', () => Promise.reject(unavailable()));
    await expect(erase()).rejects.toThrow('no route');
    beforeNext(admin, 'deleteMessage', () => {
      first.messages.shift();
      throw unavailable();
    });
    await erase();
    expect(first.messages).toMatchObject([{ seq: 4 }]);
  });
});

describe('opening a versioned stream', () => {
  it.each([1, 2, 3])('warns that message %i of 3 was deleted by hand', async (sequence) => {
    const { engine, stream, admin, first, warn } = await withKey();
    await admin.deleteMessage(first.config.name, sequence, true);
    await engine.open(stream);
    expect(warn.mock.calls).toEqual([['state-damaged', expect.stringContaining(`message ${sequence} of`)]]);
  });

  it('does not mistake an erased key for data loss', async () => {
    const { engine, bench, stream, erase, warn } = await withKey();
    await bench.append(stream, [{ id: 'd', key: 'other' }]);
    await erase();
    await engine.open(stream);
    expect(warn).not.toHaveBeenCalled();
  });

  it("warns if all of the stream's partitions are missing", async () => {
    const { engine, stream, fake, warn } = await withKey();
    fake.streams.clear();
    await engine.open(stream);
    expect(warn.mock.calls).toEqual([['stream-deleted', expect.any(String)]]);
  });
});

it('two keys in one batch both store a shared id when `expected` is set', async () => {
  const { engine, stream } = await withKey('');
  const appends = ['j', 'k', 'j'].map((key) => ({
    partition: 0,
    expected: 0,
    records: [{ id: 'a', key, data: '0', headers: {} }],
  }));
  expect(await engine.append(stream, appends)).toMatchObject([1, 1, 0].map((added) => ({ added, version: 1 })));
});

describe('the search for externally deleted messages, when message 2 is missing,', () => {
  const INTACT = { last: 3, messages: 3, bytes: 30 };
  const ERASED = { last: 4, messages: 3, bytes: 30 }; // message 4 is the erasure marker
  const DELETED = { last: 3, messages: 2, bytes: 20 };

  it.each([
    ['ignores an erasure before its scan', ERASED, ERASED, undefined],
    ['ignores an erasure during its scan', INTACT, ERASED, undefined],
    ['finds the message if there was no erasure', DELETED, DELETED, 2],
  ])('%s', async (_, before, after, found) => {
    const state = vi.fn(async () => after).mockResolvedValueOnce(before);
    const messages = [1, 3, 4].map((sequence) => ({ sequence, headers: { has: () => sequence === 4 } }));
    const scan = async () => messages.filter(({ sequence }) => sequence <= before.last);
    expect(await findDeleted({ state, scan } as never, undefined)).toBe(found);
  });
});
