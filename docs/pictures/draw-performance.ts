/** Draws `performance.svg` from the summary table of `performance.md`. Run: node docs/pictures/draw-performance.ts */
import { readFileSync } from 'node:fs';
import { Picture } from './svg.ts';

const [WIDTH, LEFT, LONGEST, TOP, ROW, BAR] = [860, 250, 430, 52, 46, 15];
const [BLUE, GREY] = ['#2f5fd0', '#b4bac2'];

const page = readFileSync(new URL('../performance.md', import.meta.url), 'utf8');
const [table] = /(^\|.*\n)+/m.exec(page)!;
const rows = table
  .trim()
  .split('\n')
  .slice(2)
  .map((row) => row.split(/ *\| */).slice(1));
const figure = (cell = ''): number => Number(cell.replaceAll(',', ''));

const picture = new Picture(WIDTH, TOP + rows.length * ROW + 4, 'Operations a second, beside peers');
picture.text(20, 28, 'Operations a second on two cores. Longer is faster; each pair has its own scale.', {
  bold: true,
});
for (const [at, [what = '', ours, peer = '', theirs]] of rows.entries()) {
  const bars = [
    { name: 'quorate', rate: figure(ours), color: BLUE },
    { name: peer, rate: figure(theirs), color: GREY },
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
