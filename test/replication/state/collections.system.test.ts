import { describe, expect, it } from 'vitest';
import { counter, defineState, map, orderedMap, queue } from '../../../src/entries/state.ts';
import { StateLog } from './state-log.ts';

describe('all kinds of collections', () => {
  const state = defineState(
    { plain: map<string | number>(), ordered: orderedMap<string | number>(), line: queue(), sum: counter() },
    {
      put({ plain, ordered, line, sum }, key: string | number, value: unknown, thenThrow = false) {
        plain.set(key, value);
        ordered.set(key, value);
        line.push(value);
        sum.add(-1);
        if (thenThrow) throw new Error('taken back');
      },
      drop({ plain, ordered, line }, key: string | number, thenThrow = false) {
        const found = [ordered.has(key), plain.delete(key), ordered.delete(key), line.shift() !== undefined];
        if (thenThrow) throw new Error('taken back');
        return found;
      },
    },
    {
      all: (all) => [
        [...all.plain.entries()],
        [...all.ordered.entries()],
        [...all.ordered.values()],
        [...all.line],
        all.sum.value,
      ],
    },
  );
  const odd = [null, false, 0, '', '\u{1f600}\0', -1.5, 2 ** 53 - 1, new Uint8Array(0), [[], {}], 'x'.repeat(70_000)];
  const keys = ['', 0, '0', -1.5, '__proto__', 'constructor', 'ü', '\u{1f600}', 2 ** 40, 'k'];

  it('are rolled back when a command throws', () => {
    const log = new StateLog(state);
    expect(log.call('drop', 'k')).toEqual([false, false, false, false]);
    for (const key of ['a', 'b', 'c']) log.call('put', key, null);
    const before = log.query('all');
    log.all(['put', 'new', 1, true], ['put', 'b', 1, true], ['drop', 'a', true], ['drop', 'b', true]);
    expect(log.query('all')).toEqual(before);
    expect(log.call('drop', 'a')).toEqual([true, true, true, true]);
  });

  it('survive two multi-block snapshot restores with unusual keys and values', async () => {
    const log = new StateLog(state);
    keys.forEach((key, i) => log.call('put', key, odd[i]));
    for (let i = 0; i < 300; i++) log.call('put', `key ${i}`, 'y'.repeat(500));
    log.call('drop', 'key 7');
    const restored = await (await log.restored()).restored();
    for (const one of [log, restored]) one.all(['put', 'last', 1], ['drop', 0]);
    expect(JSON.stringify(restored.query('all'))).toBe(JSON.stringify(log.query('all')));
  });
});
