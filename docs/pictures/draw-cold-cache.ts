/**
 * Draws `cold-cache.svg`: the loads that a source has not answered after a cache in front of it was emptied, with and without coalescing. A
 * run on virtual time. Run: node docs/pictures/draw-cold-cache.ts
 */
import {
  coldCache,
  EMPTIED_SECOND,
  SECONDS,
  type CacheLoadMode,
  type LoadSample,
} from '../../test/traffic/cache/cold-cache.ts';
import { Picture } from './svg.ts';

/** With colors that differ in lightness, too, and the second at which the name stands. */
const LINES: readonly (readonly [CacheLoadMode, string, string, number])[] = [
  ['each', 'each caller loads', '#bf8700', 6.2],
  ['coalesced', 'one load for all callers', '#0969da', 2.6],
];
const [LEFT, RIGHT, TOP, BOTTOM] = [64, 780, 40, 280];
const MOST = 1000;
const GREY = '#57606a';

const tenth = (pixels: number): number => Math.round(10 * pixels) / 10;
const xOf = (second: number): number => tenth(LEFT + (second / SECONDS) * (RIGHT - LEFT));
const yOf = (open: number): number => tenth(BOTTOM - (open / MOST) * (BOTTOM - TOP));
const picture = new Picture(800, 336, 'Loads that wait for the source after a cache was emptied');

for (let open = 0; open <= MOST; open += 250) {
  picture.line(
    [
      [LEFT, yOf(open)],
      [RIGHT, yOf(open)],
    ],
    { color: '#d8dee4' },
  );
  picture.text(LEFT - 8, yOf(open) + 4, String(open), { size: 12, anchor: 'end', color: GREY });
}
for (let second = 0; second <= SECONDS; second += 2)
  picture.text(xOf(second), BOTTOM + 20, String(second), { size: 12, anchor: 'middle', color: GREY });
picture.text((LEFT + RIGHT) / 2, BOTTOM + 42, 'seconds', { size: 12, anchor: 'middle', color: GREY });
picture.text(LEFT, TOP - 16, 'loads that wait for the source', { size: 12, color: GREY });
picture.line(
  [
    [xOf(EMPTIED_SECOND), TOP],
    [xOf(EMPTIED_SECOND), BOTTOM],
  ],
  { color: GREY, dash: '2 4' },
);
picture.text(xOf(EMPTIED_SECOND) - 5, TOP + 14, 'emptied', { size: 12, anchor: 'end', color: GREY });

for (const [loading, name, color, second] of LINES) {
  const { moments, loads } = await coldCache(loading);
  picture.line(
    moments.map(({ at, open }) => [xOf(at), yOf(open)] as const),
    { color },
  );
  picture.text(xOf(second), yOf(openAt(moments, second)) - 14, `${name}: ${loads.toLocaleString('en')} loads`, {
    bold: true,
    color,
  });
}
picture.save('cold-cache.svg');

function openAt(moments: readonly LoadSample[], second: number): number {
  return moments.find(({ at }) => at >= second)!.open;
}
