import { expect, it } from 'vitest';
import type { DropReason } from '../../../src/core/transport.ts';
import { AnswerChannel } from '../../../src/host/forwarding/forwarding-answers.ts';
import { PositionedBody } from '../../../src/host/forwarding/forwarding-channel.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import { CountingClock } from '../driver/counting-clock.ts';

interface Message {
  readonly type: string;
  readonly id?: number;
  readonly answers?: readonly unknown[][];
}

/** A leader's channel, whose transport drops the messages for which `link.drop` returns a reason. */
function leader() {
  const clock = new VirtualClock();
  const timers = new CountingClock(clock);
  const link = { drop: (_: Message): DropReason | null => null };
  /** The ids of the answers in each sent message. */
  const sent: unknown[][] = [];
  function trySend(_to: string, message: Message): DropReason | null {
    const reason = link.drop(message);
    if (reason === null) sent.push(message.answers?.map(([, id]) => id) ?? [message.id]);
    return reason;
  }
  const channel = new AnswerChannel({ trySend } as never, { clock: timers, timeoutMs: 1000, onReceipt() {} });
  const reply = (id: number, body: unknown = new PositionedBody(null, 1, id)) =>
    channel.trySend('b', { type: 'reply', run: 1, id, body });
  const receipt = (id: number) => channel.sendAnswer('b', [1, id, 1, id]);
  return { clock, timers, link, sent, channel, reply, receipt };
}

it('each receipt leaves at the end of its turn, with the replies that wait', async () => {
  const { sent, reply, receipt } = leader();
  for (const id of [1, 3]) {
    reply(id);
    receipt(id + 1);
    await Promise.resolve();
  }
  expect(sent).toEqual([
    [1, 2],
    [3, 4],
  ]);
});

it('an unbatched answer is sent once, and waits only while the send queue is full', async () => {
  const { clock, timers, link, sent, channel, reply } = leader();
  reply(1, 'x');
  link.drop = () => 'queue-full';
  expect([reply(2, 'y'), channel.trySend('b', { type: 'cancel', id: 3 })]).toEqual([null, 'queue-full']);
  link.drop = () => 'too-large';
  expect(reply(4, 'z')).toBe('too-large');
  link.drop = () => null;
  await clock.run(20);
  expect([sent, timers.armed]).toEqual([[[1], [2]], 0]);
});

it('answers are dropped once the send queue has been full for the timeout', async () => {
  const { clock, timers, link, sent, reply } = leader();
  link.drop = () => 'queue-full';
  reply(1);
  reply(2, 'x');
  await clock.run(990);
  expect(timers.armed).toBe(1);
  await clock.run(20);
  expect([sent, timers.armed]).toEqual([[], 0]);
});

it('answers outlast the timeout while the send queue takes some of them', async () => {
  const { clock, link, sent, reply } = leader();
  await clock.run(5000);
  link.drop = () => (clock.now() >= 5000 + 600 * (sent.length + 1) ? null : 'queue-full');
  for (const id of [1, 2, 3]) reply(id, 'x');
  await clock.run(2000);
  expect(sent).toEqual([[1], [2], [3]]);
});

it.each(['is too large', 'makes the codec throw'])('an answer that %s is dropped alone', async (fault) => {
  const { clock, link, sent, reply } = leader();
  link.drop = ({ answers }) => {
    if (!answers!.some(([, id]) => id === 2)) return null;
    if (fault === 'is too large') return 'too-large';
    throw new Error('not encodable');
  };
  for (const id of [1, 2, 3]) reply(id);
  await clock.run(20);
  expect(sent.flat()).toEqual([1, 3]);
});

it('at most 524,288 answers wait for one follower', () => {
  const { sent, channel, link, reply, receipt } = leader();
  link.drop = () => 'queue-full';
  reply(0, 'x');
  for (let id = 1; id <= 524_288; id++) receipt(id);
  reply(0);
  reply(0, 'x');
  link.drop = () => null;
  channel.close();
  expect(sent.reduce((count, ids) => count + ids.length, 0)).toBe(524_288);
});
