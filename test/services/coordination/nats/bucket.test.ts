import { describe, expect, it, vi } from 'vitest';
import { Bucket } from '../../../../src/services/coordination/nats/bucket.ts';
import { FirstKeysCache } from '../../../../src/services/coordination/nats/first-keys.ts';
import { BucketIdentity } from '../../../../src/services/coordination/nats/bucket-identity.ts';
import { QuorateError } from '../../../../src/entries/core.ts';

const { signal } = new AbortController();

function bucketOn(jetStream: object): Bucket {
  const run = (_signal: unknown, _outcome: unknown, action: (on: object) => unknown) => action(jetStream);
  return new Bucket({ run } as never, { name: 'b', replicas: () => 1, maxAgeMs: 0 });
}

it.each([
  ['2.9.3', null],
  ['2.9.20', null],
  ['2.9.21', 8],
  ['2.10.1', 8],
])(
  'a conditional write sets a message id only on NATS versions that need it (version %s)',
  async (version, sequence) => {
    const publish = async (_subject: string, _data: string, { msgID }: { msgID?: string }) => ({
      seq: 8,
      duplicate: msgID === 'after 7',
    });
    const bucket = bucketOn({ client: { publish }, connection: { info: { cluster: 'east', version } } });
    expect(await bucket.write(signal, 'k', '', { expected: 7 })).toBe(sequence);
  },
);

it('opening a bucket rejects unsupported settings even if another client just created the bucket', async () => {
  const answer = (code: number): Error => Object.assign(new Error('refused'), { code });
  const info = vi.fn(async () => ({ config: { subjects: [] } })).mockRejectedValueOnce(answer(10_059));
  const bucket = bucketOn({ manager: { streams: { info, add: () => Promise.reject(answer(10_058)) } } });
  await expect(bucket.open(signal)).rejects.toMatchObject({ code: 'not-supported' });
});

it('a purge keeps newer values of the key, and is skipped when `deny_purge` is set', async () => {
  const purge = vi.fn(async () => ({ purged: 0 }));
  const bucket = bucketOn({ manager: { streams: { purge } } });
  for (const deny_purge of [false, true]) {
    const config = { max_msgs_per_subject: 1, deny_delete: true, deny_purge };
    expect(await bucket.remove(signal, { key: 'k', sequence: 7 }, config as never)).toBe(false);
  }
  expect(purge.mock.calls).toEqual([['KV_b', { filter: '$KV.b.k', seq: 8 }]]);
});

it('`FirstKeysCache` ignores new keys that sort after its last cached key', async () => {
  const news = ['a', 'z', 'c'];
  const next = async (_signal: unknown, _filter: string, sequence: number) => ({ key: news[sequence - 1], sequence });
  const heads = new FirstKeysCache({ next } as never, async () => ({ last: 3, keys: ['new'] }) as never);
  heads.remember('', { keys: ['b', 'd'], isAll: false, last: 0 }, new Set(['b']));
  expect(await heads.first(signal, '', false)).toEqual({ keys: ['a', 'c', 'd'], isAll: false, last: 3 });
  heads.clear();
  expect((await heads.first(signal, '', false)).keys).toEqual(['new']);
});

it('`BucketIdentity` reports data loss for a reused sequence number, but not for reordered responses', async () => {
  const onLoss = vi.fn();
  const bucket = { state: () => Promise.reject(new Error('away')) };
  const origin = new BucketIdentity({ bucket, onLoss, report: () => {} } as never);
  await Promise.all([9, 8, 7].map((sequence) => origin.write(signal, async () => sequence)));
  expect(onLoss).not.toHaveBeenCalled();
  await expect(origin.write(signal, async () => 9)).rejects.toMatchObject({ outcome: 'unknown' });
  expect(onLoss).toHaveBeenCalledOnce();
});

it.each([
  [100, ['qb']],
  [101, ['qc']],
])('after %i writes outside the prefix, `FirstKeysCache` returns %j', async (last, keys) => {
  const next = async (_signal: unknown, _filter: string, sequence: number) => ({ key: 'a', sequence });
  const heads = new FirstKeysCache({ next } as never, async () => ({ last, keys: ['qc'] }) as never);
  heads.remember('q', { keys: ['qb'], isAll: false, last: 0 }, new Set());
  expect((await heads.first(signal, 'q', false)).keys).toEqual(keys);
});

it('`FirstKeysCache` keeps the 64 most recent prefixes', async () => {
  const heads = new FirstKeysCache({} as never, async () => ({ last: 0, keys: [] }) as never);
  for (let n = 0; n <= 64; n++) heads.remember(`${n}/`, { keys: [`${n}/a`], isAll: false, last: 0 }, new Set());
  expect((await heads.first(signal, '0/', false)).keys).toEqual([]);
  expect((await heads.first(signal, '1/', false)).keys).toEqual(['1/a']);
});

it('removing a message that no longer exists returns false instead of throwing', async () => {
  const deleteMessage = vi
    .fn()
    .mockRejectedValueOnce(new Error('no message found'))
    .mockRejectedValue(new Error('away'));
  const bucket = bucketOn({ manager: { streams: { deleteMessage } } });
  const remove = () => bucket.remove(signal, { key: 'k', sequence: 7 }, { max_msgs_per_subject: 1 } as never);
  expect(await remove()).toBe(false);
  await expect(remove()).rejects.toThrow('away');
});

describe('a bucket whose consumers cannot be read', () => {
  function open(code: string) {
    const onLoss = vi.fn();
    const link = { run: () => Promise.reject(new QuorateError(code, 'refused')) };
    const origin = new BucketIdentity({ link, bucket: {}, onLoss, report: () => {} } as never);
    const read = (created: string, last: number) =>
      origin.read(signal, async () => ({ created, last, config: { num_replicas: 3 } }) as never);
    return { origin, onLoss, read };
  }

  it.each(['unauthorized', 'not-supported'])(
    "reports data loss only if the bucket's creation time has changed (%s)",
    async (code) => {
      const { origin, onLoss, read } = open(code);
      await Promise.all([read('1', 0), origin.write(signal, async () => 5)]);
      await expect(read('1', 4)).rejects.toMatchObject({ code: 'unavailable' });
      expect(onLoss).not.toHaveBeenCalled();
      await read('2', 4);
      expect(onLoss).toHaveBeenCalledOnce();
    },
  );

  it('fails the read if the consumers are unreadable because of an outage', async () => {
    await expect(open('unavailable').read('1', 0)).rejects.toThrow('refused');
  });
});

describe('a failed removal of a message', () => {
  function removeWith(error: Error) {
    const bucket = bucketOn({ manager: { streams: { deleteMessage: () => Promise.reject(error) } } });
    return bucket.remove(signal, { key: 'k', sequence: 7 }, { max_msgs_per_subject: 1 } as never);
  }

  it.each(['message not found', 'stream store EOF'])('returns false if its cause is "%s"', async (text) => {
    expect(await removeWith(new QuorateError('unavailable', 'failed', { cause: new Error(text) }))).toBe(false);
  });

  it('rejects if the words "not found" do not come from NATS', async () => {
    const error = new QuorateError('unavailable', 'host not found');
    await expect(removeWith(error)).rejects.toBe(error);
  });
});
