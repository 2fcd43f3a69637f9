import { expect, it } from 'vitest';
import { decodeJoinPosition, recordJoinPosition } from '../../../src/host/consensus/joining.ts';
import { acknowledgedMarker, clusterIdMarker, commitMarker } from '../../../src/host/log/markers.ts';

it.each([
  ['$cluster-id', '-77', clusterIdMarker, { stamp: -77 }],
  ['(commit)', '9 2', commitMarker, { term: 2, index: 9 }],
  ['(acknowledged)', '2 9 3', acknowledgedMarker, { term: 2, index: 9, notedIn: 3 }],
  ['(acknowledged)', 'settled', acknowledgedMarker, null],
])('the marker %s keeps its released format "%s"', (member, identity, note, value) => {
  const state = { acquaintances: {} };
  expect([note.set(state, value as never), note.read(state)]).toEqual([{ member, identity }, value]);
});

it.each(['joined', 'joined 2', 'joined 2 -9', 'joined 2 9 1', `joined 2 ${2 ** 53}`, '2 9'])(
  '"%s" is not a valid join marker',
  (text) => {
    expect(decodeJoinPosition(text)).toBeNull();
  },
);

it.each(['2', '2 -9', '2 9 1', `2 ${2 ** 53}`, '2 1e3', '2 '])('"%s" is not a valid commit marker', (text) => {
  expect(commitMarker.decode(text)).toBeNull();
});

it('a marker decodes numbers with several digits', () => {
  expect(decodeJoinPosition('joined 10 12345')).toEqual({ term: 10, index: 12345 });
  expect(commitMarker.decode('12345 10')).toEqual({ term: 10, index: 12345 });
});

it.each(['joined 2 1e3', 'joined 2 ', 'parted 2 9'])('a join marker rejects the similar text "%s"', (text) => {
  expect(decodeJoinPosition(text)).toBeNull();
});

it('the join marker keeps its released format "joined 2 9"', () => {
  const [state, saved] = [{ acquaintances: {} }, [] as string[]];
  recordJoinPosition(state, 'a', { term: 2, index: 9 }, (encoded) => saved.push(encoded));
  expect([state.acquaintances, saved]).toEqual([{ a: 'joined 2 9' }, ['joined 2 9']]);
});
