import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { History } from '../../../../src/tools/testing/app/history.ts';

const open = (repeats: string[] = []) => new History(1, new VirtualClock(), { repeats } as never, undefined);
const tagsIn = (history: History) =>
  String(history.explain(new Error('failed')))
    .match(/(?<=#)\w/g)
    ?.join('');

it("a test app's error lists only the last three faults and the last five repeats", () => {
  const history = open([...'123456'].map((tag) => `#${tag}`));
  for (const tag of 'abcd') history.addFault(`#${tag}`, []);
  expect(tagsIn(history)).toBe('bcd23456');
});

it("a test app's error omits the events of its shutdown", () => {
  const history = open();
  history.add('#a');
  history.end();
  history.add('#b');
  expect(tagsIn(history)).toBe('a');
});
