import { expect, it } from 'vitest';
import { ChangeLog } from '../../../src/replication/state/change-log.ts';
import { Timetable } from '../../../src/replication/state/collections/timetable.ts';

it("`Timetable` counts a map's entries that expire before a given time, for times in any order", () => {
  const timetable = new Timetable(new ChangeLog());
  const counts = timetable.countsOf('a', 'map');
  expect(counts.sumBefore(20)).toBe(0);
  for (const time of [10, 20, 30]) timetable.undo([time, 1, 0], ['a', 'map', time]);
  timetable.undo([10, 2, 0], ['b', 'map', 1]);
  timetable.undo([10, 3, 0], ['a', 'orderedMap', 1]);
  expect([20, 31, 10, 21].map((time) => counts.sumBefore(time))).toEqual([1, 3, 0, 2]);
  timetable.undo([10, 1, 0], undefined);
  expect([21, 0].map((time) => counts.sumBefore(time))).toEqual([1, 0]);
});
