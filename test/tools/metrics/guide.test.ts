import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { catalog } from './catalog.ts';

/** The table rows that the guide must contain: name, type, labels and help text. */
const rows = Object.entries(catalog).flatMap(([collector, metrics]) =>
  metrics.map(({ name, type, labels, help }) => {
    const label = labels.map((each) => `\`${each}\``).join(', ');
    return [collector, `| \`${name}\` | ${type} | ${label} | ${help} |`.replace(/ +/g, ' ')] as const;
  }),
);

it("the guide has an up-to-date row for every metric under its collector's heading", () => {
  const guide = readFileSync('docs/guide/metrics.md', 'utf8').replace(/ +/g, ' ');
  const sections = new Map(guide.split(/^### /m).map((text) => [/^`?(\w+)/.exec(text)?.[1], text]));
  const missing = rows.filter(([collector, row]) => sections.get(collector)?.includes(row) !== true);
  expect(missing).toEqual([]);
  expect(guide.match(/^\| `quorate_/gm)).toHaveLength(rows.length);
});
