import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { Writer } from '../../../../src/services/stream/kafka/writer.ts';
import { range } from '../../jobs/world.ts';
import { infoOf, recordOf } from '../samples.ts';

const LARGE = 'x'.repeat(300_000);
const appendOf = (partition: number, ids: string, data?: string) => ({
  partition,
  expected: null,
  records: [...ids].map((id) => recordOf(id, data)),
});

function open() {
  const requests: string[] = [];
  const send = vi.fn(async ({ messages }: { messages: { headers: Record<string, string> }[] }) => {
    requests.push(messages.map(({ headers }) => headers['quorate-id']).join(''));
    return range(3).map((partition) => ({ partition, baseOffset: `${10 * partition}` }));
  });
  const topics = {
    clock: new VirtualClock(),
    kafka: { producer: () => ({ async connect() {}, async disconnect() {}, send }) },
    withLayoutCheck: (_stream: unknown, _signal: unknown, request: () => unknown) => request(),
  };
  return { requests, send, writer: new Writer(topics as never, {}) };
}

it('a small append does not overtake a large one that waits for the next request', async () => {
  const { requests, writer } = open();
  await writer.append(infoOf(), [
    ...[...'abc'].map((id) => appendOf(0, id, LARGE)),
    appendOf(0, 'd'),
    appendOf(1, 'e'),
  ]);
  expect(requests).toEqual(['abe', 'cd']);
});

it("the Kafka writer returns each append's own next offset from a batched request", async () => {
  const answers = await open().writer.append(infoOf(), [
    appendOf(0, 'ab'),
    appendOf(2, 'c'),
    appendOf(0, 'def'),
    appendOf(0, 'g'),
  ]);
  expect(answers).toMatchObject([
    { added: 2, next: 2 },
    { added: 1, next: 21 },
    { added: 3, next: 5 },
    { added: 1, next: 6 },
  ]);
});

it('the Kafka writer does not treat a response without an offset as an acknowledgement', async () => {
  const { send, writer } = open();
  send.mockResolvedValueOnce([{ partition: 0, baseOffset: '-1' }]);
  await expect(writer.append(infoOf(), [appendOf(0, 'a')])).rejects.toMatchObject({ code: 'unavailable' });
});

it.each([
  [1, 'failed'],
  [2, 'unknown'],
])('a rejected request with %i append(s) has outcome %s', async (count, outcome) => {
  const { send, writer } = open();
  send.mockRejectedValueOnce(Object.assign(new Error('refused'), { type: 'MESSAGE_TOO_LARGE' }));
  await expect(
    writer.append(
      infoOf(),
      range(count).map((at) => appendOf(at, 'a')),
    ),
  ).rejects.toMatchObject({ code: 'too-large', outcome });
});

it('the Kafka writer sends no further request after an abort', async () => {
  const { requests, send, writer } = open();
  const caller = new AbortController();
  send.mockImplementationOnce(async () => {
    caller.abort(new Error('left'));
    return [{ partition: 0, baseOffset: '0' }];
  });
  await expect(writer.append(infoOf(), [appendOf(0, 'a'), appendOf(1, 'b')], caller.signal)).rejects.toThrow('left');
  await writer.append(infoOf(), [appendOf(1, 'c')]);
  expect(requests).toEqual(['c']);
});
