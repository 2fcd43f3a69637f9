/**
 * Draws `merge.svg`: the values of six replicas that are cut into two halves, which both go on writing, and that are joined
 * again. A seeded run on virtual time. Run: node docs/pictures/draw-merge.ts
 */
import { seededRandom } from 'quorate/core';
import { counter, set } from 'quorate/merge';
import { openMergeReplica } from 'quorate/merge/replica';
import { VirtualClock } from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';
import { Picture } from './svg.ts';

const HALVES = [
  ['a', 'b', 'c'],
  ['d', 'e', 'f'],
] as const;
const COLORS = ['#0969da', '#bf8700'] as const;
const GREY = '#57606a';
const [CUT_MS, JOINED_MS, END_MS, STEP_MS] = [4000, 14_000, 20_000, 20];
const VISIT_MS = 100;

const [LEFT, RIGHT, TOP, BOTTOM] = [60, 760, 60, 330];
const picture = new Picture(
  920,
  390,
  'Six replicas of merged values are cut into two halves, go on, and are equal again',
);

const clock = new VirtualClock();
const random = seededRandom(1);
const network = new MemoryNetwork({ clock, latencyMs: 10 });
const ids = HALVES.flat();
const members = Object.fromEntries(ids.map((id) => [id, null]));
const shape = { visits: counter(), tags: set() };
const replicas = await Promise.all(
  ids.map((id) => openMergeReplica({ transport: network.transport(id), members, shape, clock, random })),
);

/** What a replica shows, over time. */
const curves = replicas.map((): [number, number][] => []);
let visits = 0;
let equalAt = 0;
for (let now = 0; now <= END_MS; now += STEP_MS) {
  if (now === CUT_MS || now === JOINED_MS) {
    for (const left of HALVES[0])
      for (const right of HALVES[1]) network[now === CUT_MS ? 'disconnect' : 'connect'](left, right);
  }
  // Two of three visits come to the first half.
  if (now % VISIT_MS === 0 && now < END_MS - 1000) {
    const half = random() < 2 / 3 ? 0 : 3;
    replicas[half + Math.floor(3 * random())]!.data.visits.add(1);
    visits++;
  }
  if (now === CUT_MS + 1000) {
    replicas[0]!.data.tags.add('left');
    replicas[3]!.data.tags.add('right');
  }
  await clock.run(STEP_MS);
  for (const [i, { data }] of replicas.entries()) curves[i]!.push([now + STEP_MS, data.visits.value]);
  const isEqual = replicas.every(({ data }) => data.tags.size === 2);
  if (isEqual && equalAt === 0) equalAt = now + STEP_MS;
}

const xOf = (ms: number): number => Math.round(LEFT + (ms / END_MS) * (RIGHT - LEFT));
const yOf = (value: number): number => Math.round(BOTTOM - (value / visits) * (BOTTOM - TOP));

for (let value = 0; value <= visits; value += 50) {
  picture.line(
    [
      [LEFT, yOf(value)],
      [RIGHT, yOf(value)],
    ],
    { color: '#d8dee4' },
  );
  picture.text(LEFT - 8, yOf(value) + 4, String(value), { size: 12, anchor: 'end', color: GREY });
}
for (const [ms, text] of [
  [CUT_MS, 'the network is cut'],
  [JOINED_MS, 'it is whole again'],
] as const) {
  picture.line(
    [
      [xOf(ms), TOP - 24],
      [xOf(ms), BOTTOM],
    ],
    { color: GREY, dash: '2 4' },
  );
  picture.text(xOf(ms) + 5, TOP - 16, text, { size: 12, color: GREY });
}
for (const [half, color] of COLORS.entries()) {
  for (let i = 0; i < 3; i++) {
    const points = curves[3 * half + i]!.filter(([ms]) => ms % 100 === 0 || Math.abs(ms - equalAt) < 100);
    picture.line(
      points.map(([ms, value]) => [xOf(ms), yOf(value)] as const),
      { color },
    );
  }
}
for (let ms = 0; ms <= END_MS; ms += 2000)
  picture.text(xOf(ms), BOTTOM + 18, String(ms / 1000), { size: 12, anchor: 'middle', color: GREY });
picture.text((LEFT + RIGHT) / 2, BOTTOM + 38, 'seconds', { size: 12, anchor: 'middle', color: GREY });
picture.text(LEFT, TOP - 40, 'visits that each replica shows', { bold: true });
const during = (id: number): number => curves[id]!.find(([ms]) => ms === JOINED_MS)![1];
for (const half of [0, 1] as const) {
  const names = HALVES[half].join(', ');
  picture.text(xOf(JOINED_MS) - 8, yOf(during(3 * half)) + (half === 0 ? -12 : 22), `${names}: ${during(3 * half)}`, {
    size: 12,
    anchor: 'end',
    color: COLORS[half],
    bold: true,
  });
}
picture.text(RIGHT + 10, yOf(visits) + 4, `all: ${replicas[0]!.data.visits.value} of ${visits}`, {
  size: 12,
  bold: true,
});
picture.text(xOf(JOINED_MS) + 5, BOTTOM - 12, `equal after ${equalAt - JOINED_MS} ms`, { size: 12, color: GREY });
picture.save('merge.svg');
for (const replica of replicas) await replica.close();
