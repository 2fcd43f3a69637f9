import { expect, it } from 'vitest';
import { QuorateError } from '../../../src/core/errors.ts';
import { chunksOf } from '../../../src/host/driver/checkpoint.ts';
import { CheckpointDownload } from '../../../src/paxos/multi-paxos/checkpoint-download.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

const BYTES = [...Array(40).keys()];
type Answer = { afterMs?: number; code?: string; length?: number } | false;

/** Downloads 40 bytes, by default in chunks of 2 bytes that take 10 ms. */
async function download(answerTo: (offset: number, attempt: number) => Answer, leader: string | null = 'a') {
  const [clock, offsets, signals] = [new VirtualClock(), [] as number[], [] as AbortSignal[]];
  async function request(_: string, offset: number, { signal }: { signal: AbortSignal }) {
    const { afterMs = 10, code, length = 2 } = answerTo(offset, offsets.filter((at) => at === offset).length) || {};
    offsets.push(offset);
    signals.push(signal);
    await new Promise<void>((resolve) => clock.after(afterMs, resolve));
    if (code !== undefined) throw new QuorateError(code, 'no answer');
    return { sequence: 1, size: 40, data: Uint8Array.from(BYTES.slice(offset, offset + length)) };
  }
  const tuning = { electionTimeoutMs: 1000 };
  const parts = { clock, requests: { request } as never, leader: () => leader };
  const reader = new CheckpointDownload({ ...tuning, ...parts, from: 'a' }, 2);
  const result = { bytes: [] as number[], code: '', endedAt: Infinity, offsets, signals };
  void (async () => {
    for await (const chunk of chunksOf((offset) => reader.read(offset))) result.bytes.push(...chunk);
  })()
    .catch(({ code }: QuorateError) => (result.code = code))
    .then(() => (result.endedAt = clock.now()));
  await clock.run(60_000);
  return result;
}

it('a download requests each chunk once, and several at a time', async () => {
  const { bytes, offsets, endedAt } = await download(() => false);
  expect([bytes, offsets.length, endedAt]).toEqual([BYTES, 20, 60]);
});

it.each([
  { afterMs: Infinity },
  ...['timeout', 'unreachable', 'connection-lost', 'overloaded', 'reply-dropped'].map((code) => ({ code })),
])('a download retries only the chunk request that had the fault %o', async (fault) => {
  const { bytes, offsets } = await download((offset, attempt) => offset === 18 && attempt === 0 && fault);
  expect([bytes, offsets.length]).toEqual([BYTES, 21]);
});

it('a download retries a slow request with backoff, and still accepts the late response', async () => {
  const { bytes, offsets } = await download(
    (offset, attempt) => offset === 18 && { afterMs: attempt ? Infinity : 9000 },
  );
  expect([bytes, offsets.length < 30]).toEqual([BYTES, true]);
});

it.each([1, 3])(
  'a download continues, and leaves no request open, if the chunk size changes to %i bytes',
  async (length) => {
    const { bytes, signals } = await download((offset) => offset >= 10 && { length });
    expect([bytes, signals.every(({ aborted }) => aborted)]).toEqual([BYTES, true]);
  },
);

it('a download fails immediately on a non-retryable error', async () => {
  expect(await download(() => ({ code: 'internal' }))).toMatchObject({ code: 'internal', endedAt: 10 });
});

it.each([
  ['a', 30],
  [null, 30],
  ['b', 2],
])(
  'a download from unresponsive member `a` times out early only if another member leads (leader: %s, about %i s)',
  async (leader, seconds) => {
    const { code, endedAt } = await download(() => ({ afterMs: Infinity }), leader);
    expect([code, Math.floor(endedAt / 1000 / seconds)]).toEqual(['timeout', 1]);
  },
);

it('a download wastes few requests if long and short chunks alternate', async () => {
  const { bytes, offsets } = await download((offset) => ({ length: Math.min(4, 5 - (offset % 5)) }));
  expect(bytes).toEqual(BYTES);
  expect(offsets.length).toBeLessThan(20);
});

it('a download fails at an empty chunk before the end', async () => {
  expect(await download((offset) => offset === 4 && { length: 0 })).toMatchObject({ code: 'malformed' });
});

function readerOf(answer: unknown, clock = new VirtualClock()): CheckpointDownload {
  const tuning = { electionTimeoutMs: 1000 };
  const request = (_to: string, _offset: number, { timeoutMs }: { timeoutMs: number }) =>
    new Promise((resolve, reject) => {
      clock.after(timeoutMs, () => reject(new QuorateError('timeout', 'no answer')));
      void Promise.resolve(answer).then(resolve);
    });
  const requests = { request } as never;
  const parts = { clock, requests, leader: () => null };
  return new CheckpointDownload({ ...tuning, ...parts, from: 'a' }, 2);
}

const EMPTY = { sequence: 1, offset: 0, size: 0, data: new Uint8Array() };

it.each([null, EMPTY])('a download passes the empty response %j on to its reader', async (answer) => {
  expect(await readerOf(answer).read(0)).toEqual(answer);
});

it.each(['sequence', 'size', 'data'])('a download fails at a chunk with an invalid `%s`', async (field) => {
  await expect(readerOf({ ...EMPTY, [field]: 'x' }).read(0)).rejects.toMatchObject({ code: 'malformed' });
});

it('a cancelled download rejects its pending read', async () => {
  const reader = readerOf(EMPTY);
  const read = reader.read(0);
  reader.cancel();
  await expect(read).rejects.toMatchObject({ code: 'closed' });
});

it('a download waits 20 s for a chunk, however long the node has run', async () => {
  const clock = new VirtualClock();
  await clock.advance(60_000);
  const answer = new Promise((resolve) => clock.after(20_000, () => resolve(EMPTY)));
  const endedAt = readerOf(answer, clock)
    .read(0)
    .then(() => clock.now());
  await clock.run(60_000);
  expect(await endedAt).toBe(80_000);
});
