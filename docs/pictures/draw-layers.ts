/** Draws `source-layers.svg` from the order that lint holds. Run: node docs/pictures/draw-layers.ts */
import { layers } from '../../scripts/checks/layers.js';
import { Picture } from './svg.ts';

const [WIDTH, ROW, LETTER] = [1000, 78, 7.3];

const rows = layers.toReversed();
const picture = new Picture(WIDTH, rows.length * ROW + 44, 'The layers of quorate, and their folders');
rows.forEach(({ name, purpose, lists }, row) => {
  const top = 12 + row * ROW;
  picture.box(44, top, WIDTH - 56, ROW - 10);
  picture.text(56, top + 20, name, { bold: true, size: 15 });
  picture.text(160, top + 20, purpose, { color: '#57606a' });
  let left = 56;
  for (const folders of lists) {
    for (const folder of folders.map((path) => path.replace(`${name}/`, ''))) {
      const width = Math.round(folder.length * LETTER) + 14;
      picture.box(left, top + 32, width, 26, '#ddf4ff', '#0969da');
      picture.text(left + width / 2, top + 49, folder, { anchor: 'middle', mono: true, size: 12 });
      left += width + 3;
    }
    left += 20;
  }
});
picture.line(
  [
    [24, 16],
    [24, rows.length * ROW],
  ],
  { arrow: true },
);
const rule = 'A folder imports from the layers below it, and from the groups to its left in its own layer.';
picture.text(44, rows.length * ROW + 28, rule, { color: '#57606a' });
picture.save('source-layers.svg');
