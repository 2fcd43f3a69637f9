/** Draws `performance.svg` from the tables of `performance.md`. Run: npx tsx docs/pictures/draw-performance.ts */
import { readFileSync } from 'node:fs';
import { Picture } from './svg.js';

/** The first words of a row, and the number of a column. */
type Cell = readonly [row: string, column: number];

const COMPARISONS: readonly (readonly [what: string, section: string, ours: Cell, peer: string, theirs: Cell])[] = [
  ['Store puts, 256 clients', 'Coordination', ['256', 1], 'etcd', ['256', 3]],
  ['Store puts, 1 client', 'Coordination', ['1 ', 1], 'etcd', ['1 ', 3]],
  ['Store puts by an etcd client', 'gRPC', ['puts by', 1], 'etcd', ['puts by', 4]],
  ['Locks, 16 clients', 'Coordination', ['lock and unlock, 16', 1], 'etcd', ['lock and unlock, 16', 3]],
  ['Zab puts, 64 clients', 'Zab', ['64', 1], 'ZooKeeper', ['64', 2]],
  ['Typed calls, 64 at a time', 'Calls between services', ['64', 1], 'Moleculer', ['64', 3]],
  ['gRPC server', 'gRPC', ['server, called by grpc-js', 1], 'grpc-js', ['server, called by grpc-js', 4]],
  ['Jobs on PostgreSQL, add to done', 'Jobs', ['on PostgreSQL', 4], 'pg-boss', ['pg-boss', 4]],
  ['Jobs on PostgreSQL, work alone', 'Jobs', ['on PostgreSQL', 3], 'graphile-worker', ['graphile-worker', 3]],
  ['Jobs on Redis, add to done', 'Jobs', ['on Redis', 4], 'BullMQ', ['BullMQ', 4]],
  ['Reading a stream on Redis', 'Streams', ['on Redis', 2], 'ioredis alone', ['ioredis', 2]],
  ['Reverse proxy', 'HTTP', ['`reverseProxy`', 1], 'nginx', ['nginx', 1]],
];
const [WIDTH, LEFT, LONGEST, TOP, ROW, BAR] = [860, 250, 430, 52, 46, 15];
const [BLUE, GREY] = ['#2f5fd0', '#b4bac2'];

const page = readFileSync(new URL('../performance.md', import.meta.url), 'utf8');

function figure(section: string, [row, column]: Cell): number {
  const lines = page.slice(page.indexOf(`## ${section}\n`)).split('\n');
  const cell = lines.find((line) => line.startsWith(`| ${row}`))!.split('|')[column + 1]!;
  return parseFloat(cell.replaceAll(',', ''));
}

const picture = new Picture(WIDTH, TOP + COMPARISONS.length * ROW + 4, 'Operations a second, beside peers');
picture.text(20, 28, 'Operations a second on two cores. Longer is faster; each pair has its own scale.', {
  bold: true,
});
for (const [at, [what, section, ours, peer, theirs]] of COMPARISONS.entries()) {
  const bars = [
    { name: 'quorate', rate: figure(section, ours), color: BLUE },
    { name: peer, rate: figure(section, theirs), color: GREY },
  ];
  const fastest = Math.max(...bars.map(({ rate }) => rate));
  picture.text(20, TOP + at * ROW + BAR + 5, what);
  for (const [line, { name, rate, color }] of bars.entries()) {
    const [y, length] = [TOP + at * ROW + line * (BAR + 3), Math.round((LONGEST * rate) / fastest)];
    picture.box(LEFT, y, length, BAR, color, 'none');
    picture.text(LEFT + length + 8, y + 12, `${name}: ${rate.toLocaleString('en')}`, { size: 12, color: '#57606a' });
  }
}
picture.save('performance.svg');
