import { describe, expect, it } from 'vitest';
import { catalog } from './catalog.ts';
import { dashboard, queries, rules } from './operations.ts';

/** The names of all series that the library can export. */
const series = Object.values(catalog)
  .flat()
  .flatMap(({ type, name }) =>
    type === 'histogram' ? ['bucket', 'sum', 'count'].map((ending) => `${name}_${ending}`) : [name],
  );

const unknownIn = (expr: string): string[] =>
  (expr.match(/quorate_\w+/g) ?? []).filter((name) => !series.includes(name));

describe('alerts', () => {
  it.each(rules)('$alert queries only metrics that exist', ({ expr }) => {
    expect(unknownIn(expr)).toEqual([]);
  });
});

describe('the dashboard', () => {
  it.each(queries)('queries only metrics that exist: $title', ({ expr }) => {
    expect(unknownIn(expr)).toEqual([]);
    expect(expr).toContain('{job=~"$job"}');
  });

  it('has no overlapping panels', () => {
    const cells = dashboard.panels.flatMap(({ gridPos: { x, y, w, h } }) =>
      Array.from({ length: w * h }, (_, i) => `${x + (i % w)},${y + Math.floor(i / w)}`),
    );
    expect(new Set(cells).size).toBe(cells.length);
  });
});
