import { describe, expect, it } from 'vitest';
import { create, LARGE, revisionsIn, scene, shown, type Heard } from './watch-stream-fixtures.js';

describe('a slow reader', () => {
  const eight = Array.from({ length: 8 }, () => LARGE);

  it('gets each event once and in order, and does not hold up another stream', async () => {
    const { put, open } = await scene();
    const [slow, fast] = [open(), open()];
    for (const client of [slow, fast]) await client.send(create('a'));
    const found: Heard[] = [];
    for (const value of eight) found.push(...(await put('a', value).then(() => fast.read())));
    expect(revisionsIn(found)).toEqual([2, 3, 4, 5, 6, 7, 8, 9]);
    const first = await slow.read(6);
    await put('a', '');
    const second = await slow.read();
    await put('a', '');
    expect(revisionsIn([...first, ...second, ...(await slow.read())])).toEqual([2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);
  });

  it('has only a page kept for it, and learns that the rest is compacted', async () => {
    const { put, open, cluster, calls } = await scene();
    const client = open();
    await client.send(create('a'));
    await put('a', ...eight);
    await cluster.settled(calls.compact(9));
    const answers = await client.read();
    expect([revisionsIn(answers), shown(answers.at(-1)!)]).toEqual([[2, 3, 4, 5], '0 canceled compacted 10 @9']);
  });

  it('has its requests left unread while the queue is full', async () => {
    const { put, open } = await scene();
    const client = open();
    await client.send(create('a'));
    await put('a', LARGE, LARGE, LARGE, LARGE);
    await client.send(create('b'), create('c'), create('d'));
    expect(client.unsent).toHaveLength(2);
    expect((await client.lines()).slice(-3)).toEqual(['1 created @5', '2 created @5', '3 created @5']);
  });
});
