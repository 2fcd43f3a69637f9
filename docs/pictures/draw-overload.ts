/**
 * Draws `overload-....svg`: how many calls of users are answered in each second of an overload, with and without the parts of
 * `quorate/resilience`. Seeded runs on virtual time. Run: node docs/pictures/draw-overload.ts
 */
import {
  overload,
  SECONDS,
  INCIDENT_SECONDS,
  type Overload,
  type SecondStats,
} from '../../test/traffic/resilience/overload.ts';
import { Picture } from './svg.ts';

const TITLES: Readonly<Record<Overload, readonly [title: string, trouble: string, protection: string]>> = {
  spike: ['A load spike', 'twice what the server bears', 'RequestScheduler'],
  'slow-dependency': [
    'A slow dependency, and calls that do not need it',
    'the dependency takes 10 s',
    'CircuitBreaker, TimeLimit and Bulkhead around the dependency',
  ],
  'retry-storm': ['A retry storm', 'the server hangs', 'Retry with a budget, CircuitBreaker and TimeLimit'],
};
const [LEFT, RIGHT, WIDTH] = [60, 700, 720];
const [TOP, HEIGHT, GAP] = [56, 90, 40];
const [GREY, PALE, RED, GREEN] = ['#57606a', '#d8dee4', '#cf222e', '#1a7f37'];

const tenth = (pixels: number): number => Math.round(10 * pixels) / 10;
const xOf = (second: number): number => tenth(LEFT + (second / SECONDS) * (RIGHT - LEFT));

for (const kind of Object.keys(TITLES) as Overload[]) await draw(kind);

async function draw(kind: Overload): Promise<void> {
  const [title, trouble, protection] = TITLES[kind];
  const bottom = TOP + 2 * HEIGHT + GAP;
  const picture = new Picture(WIDTH, bottom + 52, `${title}: calls answered in each second`);
  const runs = [await overload(kind, false, 1), await overload(kind, true, 1)] as const;
  const most = Math.max(...runs.flat().map(({ sent }) => sent));
  drawPanel(picture, TOP, `without protection: ${answeredOf(runs[0])}`, runs[0], most, RED);
  drawPanel(picture, TOP + HEIGHT + GAP, `${protection}: ${answeredOf(runs[1])}`, runs[1], most, GREEN);
  for (const [second, text, anchor] of [
    [INCIDENT_SECONDS[kind][0], trouble, 'end'],
    [INCIDENT_SECONDS[kind][1], 'it is over', 'start'],
  ] as const) {
    const x = xOf(second);
    const line = [
      [x, TOP - 32],
      [x, bottom],
    ] as const;
    picture.line(line, { color: GREY, dash: '2 4' });
    picture.text(anchor === 'end' ? x - 5 : x + 5, TOP - 26, text, { size: 12, anchor, color: GREY });
  }
  for (let second = 0; second <= SECONDS; second += 5)
    picture.text(xOf(second), bottom + 18, String(second), { size: 12, anchor: 'middle', color: GREY });
  picture.text((LEFT + RIGHT) / 2, bottom + 38, 'seconds; grey: calls sent, colored: calls answered in time', {
    size: 12,
    anchor: 'middle',
    color: GREY,
  });
  picture.save(`overload-${kind}.svg`);
}

function drawPanel(
  picture: Picture,
  top: number,
  title: string,
  seconds: readonly SecondStats[],
  most: number,
  color: string,
): void {
  const base = top + HEIGHT;
  const stepsOf = (count: (second: SecondStats) => number): (readonly [number, number])[] =>
    seconds.flatMap((second, i) => {
      const y = tenth(base - (count(second) / most) * HEIGHT);
      return [[xOf(i), y] as const, [xOf(i + 1), y] as const];
    });
  const floor = [
    [LEFT, base],
    [RIGHT, base],
  ] as const;
  picture.line(floor, { color: PALE });
  picture.text(LEFT - 8, base + 4, '0', { size: 12, anchor: 'end', color: GREY });
  picture.text(LEFT - 8, top + 4, `${most}/s`, { size: 12, anchor: 'end', color: GREY });
  picture.line(
    stepsOf(({ sent }) => sent),
    { color: '#8c959f', dash: '3 2' },
  );
  picture.line(
    stepsOf(({ answered }) => answered),
    { color },
  );
  picture.text(LEFT, top - 8, title, { size: 12, bold: true });
}

function answeredOf(seconds: readonly SecondStats[]): string {
  const sum = (count: (second: SecondStats) => number): string =>
    seconds.reduce((all, second) => all + count(second), 0).toLocaleString('en');
  return `${sum(({ answered }) => answered)} of ${sum(({ sent }) => sent)} calls answered`;
}
