import { expect, onTestFinished } from 'vitest';
import type { StreamRecord, Streams } from '../../../src/entries/stream.ts';
import { quorate, start } from './in-process.ts';

/** A streams instance and the CLI flags that connect to it. */
export type StreamCliFixture = readonly [streams: Streams, flags: string];

export const quiet = { onError: () => {}, log: () => {} };

/** Inspects and controls a stream and its consumer group with `quorate stream`, which must not create either. */
export async function exerciseStreamCommands([streams, flags]: StreamCliFixture): Promise<void> {
  onTestFinished(() => streams.close());
  const call = (text: string): ReturnType<typeof quorate> => quorate(...`stream ${text} ${flags}`.split(' '));
  const lines = async (text: string): Promise<unknown[]> => {
    const { code, out } = await call(`${text} --json`);
    expect(code, out).toBe(0);
    return JSON.parse(`[${out.trim().split('\n').join()}]`) as unknown[];
  };
  const orders = streams.stream('orders', { partitions: 2 });
  await orders.append([1, 2, 3].map((data) => ({ key: 'a\u001b[2J\n', data })));
  const handler = ({ data }: StreamRecord): unknown => data !== 2 || Promise.reject(new Error('no\u001b address'));
  const consumer = orders.consume('mail', handler, { maxAttempts: 1 });
  await consumer.group.untilCaughtUp();
  await consumer.close();

  expect(await lines('list')).toMatchObject([{ name: 'orders', partitions: 2, records: 3, groups: ['mail'] }]);
  expect((await call('tail orders --last 1')).out).toMatch(/^\S+Z\t\d\.\d\ta\\u001b\[2J\\n\t3\n$/);
  expect((await call('dead orders mail')).out).toMatch(/^id .* error\n.* 2 +no\\u001b address\n$/);
  const [first] = (await lines('tail orders --from 2000-01-01')) as StreamRecord[];
  expect(await lines(`seek orders mail ${first!.position}`)).toMatchObject([{ ok: true, lag: 2 }]);
  await lines('pause orders mail');
  expect((await call('groups')).out).toMatch(/\norders +mail +0 +2 +1 +paused\n$/);
  await lines('resume orders mail');
  expect(await lines('dead orders mail --drop')).toMatchObject([{ dropped: 1 }]);
  expect(await lines('groups orders mail')).toMatchObject([{ isPaused: false, dead: 0, partitions: [{}, {}] }]);

  for (const text of ['tail order', 'seek order mail end --create', 'pause orders mial'])
    expect(await call(text)).toMatchObject({ code: 1, out: '', error: expect.stringContaining('[not-found]') });
  expect((await call('seek orders new other:0.0 --create')).code).toBe(2);
  expect((await streams.streams()).map(({ name }) => name)).toEqual(['orders', 'orders.mail.dead']);
  expect(await orders.groups()).toEqual(['mail']);

  const closed = new AbortController();
  const { printed, code } = start(`stream tail orders --last 1 --follow ${flags}`.split(' '), closed.signal);
  await expect.poll(() => printed.out).toMatch(/\t3\n$/);
  await orders.append({ data: 4 });
  await expect.poll(() => printed.out).toMatch(/^.*\t3\n.*\t4\n$/);
  closed.abort();
  expect(await code).toBe(0);

  expect(await lines('trim orders 2000-01-01')).toMatchObject([{ removed: 0 }]);
  expect(await lines('trim orders end')).toEqual([{ ok: true, stream: 'orders', removed: 4 }]);
}
