import { expect, it, vi } from 'vitest';
import { Bucket } from '../../../../src/services/coordination/nats/bucket.js';
import { Heads } from '../../../../src/services/coordination/nats/head.js';
import { Origin } from '../../../../src/services/coordination/nats/origin.js';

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
])('a cluster of version %s finds a lost race by a message id only if it must', async (version, sequence) => {
  const publish = async (_subject: string, _data: string, { msgID }: { msgID?: string }) => ({
    seq: 8,
    duplicate: msgID === 'after 7',
  });
  const bucket = bucketOn({ client: { publish }, connection: { info: { cluster: 'east', version } } });
  expect(await bucket.write(signal, 'k', '', { expected: 7 })).toBe(sequence);
});

it('a bucket that another client creates at the same time is checked, too', async () => {
  const answer = (code: number): Error => Object.assign(new Error('refused'), { code });
  const info = vi.fn(async () => ({ config: { subjects: [] } })).mockRejectedValueOnce(answer(10_059));
  const bucket = bucketOn({ manager: { streams: { info, add: () => Promise.reject(answer(10_058)) } } });
  await expect(bucket.open(signal)).rejects.toMatchObject({ code: 'not-supported' });
});

it('a purge spares later values of its key, and is not tried where it is denied', async () => {
  const purge = vi.fn(async () => ({ purged: 0 }));
  const bucket = bucketOn({ manager: { streams: { purge } } });
  for (const deny_purge of [false, true]) {
    const config = { max_msgs_per_subject: 1, deny_delete: true, deny_purge };
    expect(await bucket.remove(signal, { key: 'k', sequence: 7 }, config as never)).toBe(false);
  }
  expect(purge.mock.calls).toEqual([['KV_b', { filter: '$KV.b.k', seq: 8 }]]);
});

it('the known first keys take in no key from beyond their end', async () => {
  const news = ['a', 'z', 'c'];
  const next = async (_signal: unknown, _filter: string, sequence: number) => ({ key: news[sequence - 1], sequence });
  const heads = new Heads({ next } as never, async () => ({ last: 3, keys: ['new'] }) as never);
  heads.remember('', { keys: ['b', 'd'], isAll: false, last: 0 }, new Set(['b']));
  expect(await heads.first(signal, '', false)).toEqual({ keys: ['a', 'c', 'd'], isAll: false, last: 3 });
  heads.forget();
  expect((await heads.first(signal, '', false)).keys).toEqual(['new']);
});

it('answers out of order are no loss of data, and do not hide one', async () => {
  const onLoss = vi.fn();
  const bucket = { state: () => Promise.reject(new Error('away')) };
  const origin = new Origin({ bucket, onLoss, report: () => {} } as never);
  await Promise.all([9, 8, 7].map((sequence) => origin.write(signal, async () => sequence)));
  expect(onLoss).not.toHaveBeenCalled();
  await expect(origin.write(signal, async () => 9)).rejects.toMatchObject({ outcome: 'unknown' });
  expect(onLoss).toHaveBeenCalledOnce();
});
