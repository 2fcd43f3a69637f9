import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { Partition } from '../../../../src/services/stream/nats/partition.ts';
import { infoOf } from '../samples.ts';
import { jetStreamError } from './fixtures.ts';

const stateOf = (last: number, leader = 'a') => ({
  config: { num_replicas: 3 },
  cluster: { leader },
  state: { last_seq: last },
});
const DRAFT = { subject: 's', headers: [], payload: new Uint8Array(10) };

function open() {
  const streams = { info: vi.fn(), getMessage: vi.fn(), purge: vi.fn() };
  const publish = vi.fn();
  const run = vi.fn((_signal: unknown, _outcome: string, action: (jetStream: object) => unknown) =>
    action({ manager: { streams }, client: { publish } }),
  );
  const clock = new VirtualClock();
  const server = { run, clock, maxPayloadBytes: 4000, open: { headers: () => ({ append() {} }) } };
  return { clock, streams, publish, run, partition: new Partition(server as never, 'p', infoOf(), 1) };
}

it.each([stateOf(9, ''), stateOf(6)])(
  '`info` rejects with `unavailable` if the stream state is stale or has no leader: %j',
  async (state) => {
    const { streams, partition } = open();
    streams.info.mockResolvedValueOnce(stateOf(7)).mockResolvedValue(state);
    await partition.info(undefined);
    await expect(partition.info(undefined)).rejects.toMatchObject({ code: 'unavailable' });
  },
);

it('`info` rejects a stream state older than the last publish, even after a duplicate ack', async () => {
  const { streams, publish, partition } = open();
  publish.mockResolvedValueOnce({ seq: 7 }).mockResolvedValueOnce({ seq: 2, duplicate: true });
  await partition.publish(undefined, [DRAFT, DRAFT]);
  streams.info.mockResolvedValue(stateOf(6));
  await expect(partition.info(undefined)).rejects.toMatchObject({ code: 'unavailable' });
});

it('`publish` rejects with `unavailable` on a duplicate ack without a sequence number', async () => {
  const { publish, partition } = open();
  publish.mockResolvedValue({ seq: 0, duplicate: true });
  await expect(partition.publish(undefined, [DRAFT])).rejects.toMatchObject({ code: 'unavailable' });
});

it('a publish without an answer has an unknown outcome', async () => {
  const { run, partition } = open();
  const { signal } = new AbortController();
  await partition.publish(signal, []);
  expect(run).toHaveBeenCalledWith(signal, 'unknown', expect.anything());
});

it('a scan returns each message once, and stops at the first empty response', async () => {
  const { streams, partition } = open();
  for (const seq of [1, 3, 3, null, 5]) streams.getMessage.mockResolvedValueOnce(seq && { seq, time: new Date(0) });
  expect(await partition.scan(undefined, { from: 1, count: 5 })).toMatchObject([{ sequence: 1 }, { sequence: 3 }]);
});

it('`purge` never sends sequence 0 or 1, which NATS would interpret as purging everything', async () => {
  const { streams, partition } = open();
  for (const seq of [0, 1, 2]) await partition.purge(undefined, { first: 1 } as never, seq);
  expect(streams.purge.mock.calls).toEqual([[partition.name, { seq: 2 }]]);
});

it("the NATS engine counts headers and reserved bytes against the server's payload limit", () => {
  const { partition } = open();
  const draft = { ...DRAFT, headers: [['h', '€'.repeat(1300)] as const] };
  expect(partition.sizeError(draft)).toBeUndefined();
  expect(partition.sizeError(draft, 70)).toMatchObject({ code: 'too-large' });
});

it('a late response does not lower the highest known sequence number', async () => {
  const { streams, partition } = open();
  streams.info.mockResolvedValueOnce(stateOf(7)).mockResolvedValue(stateOf(6));
  await Promise.all([partition.info(undefined), partition.info(undefined)]);
  await expect(partition.info(undefined)).rejects.toMatchObject({ code: 'unavailable' });
});

it('a new partition starts at sequence 1, and has no limits if its config has no description', async () => {
  const { streams, partition } = open();
  streams.info.mockResolvedValue({ ...stateOf(0), state: { first_seq: 0, last_seq: 0, messages: 0, bytes: 0 } });
  expect(await partition.state(undefined)).toMatchObject({ first: 1, last: 0, maxBytes: null, maxAgeMs: null });
});

it.each([[[1, 2]], [[1, 2, 12]]])(
  '`search` returns the sequence after the last message if none of the messages %j matches',
  async (sequences) => {
    const { streams, partition } = open();
    const messages = sequences.map((seq) => ({ seq, time: new Date(0) }));
    streams.getMessage.mockImplementation(
      (_name, query: { seq: number }) => messages.find(({ seq }) => seq >= query.seq) ?? null,
    );
    expect(await partition.search(undefined, { first: 1, last: 9 }, () => false)).toBe(3);
  },
);

it.each([10_158, 10_163, 10_164])('`publish` repeats only the message that got error %i', async (code) => {
  const { clock, publish, partition } = open();
  publish.mockRejectedValueOnce(jetStreamError(code)).mockResolvedValueOnce({ seq: 8 });
  publish.mockResolvedValueOnce({ seq: 7, duplicate: true });
  const [acks] = await Promise.all([partition.publish(undefined, [DRAFT, DRAFT]), clock.run(10)]);
  expect(acks).toEqual([
    { sequence: 7, isNew: false },
    { sequence: 8, isNew: true },
  ]);
});

it('`publish` waits until the message that is taking the same slot has been stored', async () => {
  const { clock, publish, partition } = open();
  publish.mockResolvedValueOnce({ seq: 0, duplicate: true }).mockResolvedValueOnce({ seq: 7, duplicate: true });
  const draft = { ...DRAFT, headers: [['Quorate-Id', 'a'] as const] };
  const [acks] = await Promise.all([partition.publish(undefined, [draft]), clock.run(10)]);
  expect(acks).toEqual([{ sequence: 7, isNew: false }]);
});
