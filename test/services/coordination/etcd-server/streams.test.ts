import { describe, expect, it } from 'vitest';
import { unlessAborted } from '../../../../src/core/waiting/index.ts';
import { QuorateError } from '../../../../src/entries/core.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import type { Fields } from '../../../../src/services/coordination/etcd-gateway/fields.ts';
import { toEtcdError, stoppedError } from '../../../../src/services/coordination/etcd-server/errors.ts';
import { ProtobufFields } from '../../../../src/services/coordination/etcd-server/protobuf.ts';
import { inBatches, MAX_BATCH, StreamTerminator } from '../../../../src/services/coordination/etcd-server/streams.ts';
import { statusOf } from '../../../../src/traffic/rpc/status.ts';

function etcdStatusOf(error: unknown): string {
  const { code, message } = statusOf(toEtcdError(error) as QuorateError, '');
  return `${code} ${message}`;
}

describe('toEtcdError', () => {
  it.each([
    ['not-leader', '14 etcdserver: no leader'],
    ['timeout', '14 etcdserver: request timed out'],
    ['overloaded', '8 etcdserver: too many requests'],
    ['closed', '14 etcdserver: server stopped'],
    ['store-full', '8 etcdserver: mvcc: database space exceeded'],
    ['unavailable', '14 ours'],
  ])('maps %s to %s', (code, text) => {
    expect(etcdStatusOf(new QuorateError(code, 'ours'))).toBe(text);
  });

  it.each(['not-leader', 'overloaded', 'closed', 'node-failed', 'session-expired', 'too-large'])(
    'maps %s with an unknown outcome to a timeout, so that clients do not retry the write',
    (code) => {
      const error = new QuorateError(code, 'there is no connection available', { outcome: 'unknown' });
      expect(etcdStatusOf(error)).toBe('14 etcdserver: request timed out');
    },
  );
});

describe('StreamTerminator', () => {
  function setUp() {
    const [clock, stopping, member] = [new VirtualClock(), new AbortController(), { hasLeader: true }];
    const ends = new StreamTerminator(clock, () => member.hasLeader, stopping.signal);
    const open = (needsLeader: boolean): { end?: string } => {
      const state: { end?: string } = {};
      const silent = (signal: AbortSignal) => ({
        [Symbol.asyncIterator]: () => ({ next: () => unlessAborted(new Promise<never>(() => {}), signal) }),
      });
      const answers = ends.run(silent, { signal: new AbortController().signal, needsLeader });
      answers.next().catch((error: unknown) => (state.end = etcdStatusOf(error)));
      return state;
    };
    return { clock, stopping, member, open };
  }

  it('ends streams that require a leader after 3 s without a leader', async () => {
    const { clock, member, open } = setUp();
    const streams = [open(true), open(false), open(true)];
    member.hasLeader = false;
    await clock.run(3000);
    expect(streams).toEqual([{ end: '14 etcdserver: no leader' }, {}, { end: '14 etcdserver: no leader' }]);
  });

  it('keeps streams open through short elections', async () => {
    const { clock, member, open } = setUp();
    const stream = open(true);
    for (const hasLeader of [false, true, false]) {
      member.hasLeader = hasLeader;
      await clock.run(2500);
    }
    expect(stream).toEqual({});
  });

  it('ends all streams when the server stops', async () => {
    const { clock, stopping, open } = setUp();
    const stream = open(false);
    stopping.abort(stoppedError());
    await clock.run(0);
    expect(stream).toEqual({ end: '14 etcdserver: server stopped' });
  });
});

describe('inBatches', () => {
  it('reads ahead at most `MAX_BATCH` requests, and loses none', async () => {
    const clock = new VirtualClock();
    let taken = 0;
    async function* requests(): AsyncGenerator<Fields> {
      while (taken < 3 * MAX_BATCH) yield new ProtobufFields({ ID: BigInt(++taken) });
    }
    const batches = inBatches(requests(), clock, new AbortController().signal);
    const found = (await batches.next()).value as Fields[];
    await new Promise(setImmediate);
    expect(taken - found.length).toBe(MAX_BATCH);
    for await (const batch of batches) found.push(...batch);
    expect(found.map((fields) => fields.number('ID'))).toEqual(Array.from({ length: taken }, (_, at) => at + 1));
  });

  it('yields the buffered requests when the stream ends', async () => {
    async function* requests(): AsyncGenerator<Fields> {
      for (let sent = 0; sent < 50; sent++) yield new ProtobufFields({});
    }
    let count = 0;
    for await (const batch of inBatches(requests(), new VirtualClock(), new AbortController().signal)) {
      count += batch.length;
      await new Promise(setImmediate);
    }
    expect(count).toBe(50);
  });

  it('throws when reading a request fails', async () => {
    async function* requests(): AsyncGenerator<Fields> {
      yield new ProtobufFields({});
      throw new Error('damaged');
    }
    const batches = inBatches(requests(), new VirtualClock(), new AbortController().signal);
    await batches.next();
    await expect(batches.next()).rejects.toThrow('damaged');
  });
});
