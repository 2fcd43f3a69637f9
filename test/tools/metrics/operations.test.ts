import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { isInstalled } from '../../engines/installed.js';
import { catalog } from './catalog.js';
import { promtool } from './promtool.js';

interface Dashboard {
  readonly panels: readonly {
    readonly title: string;
    readonly gridPos: Readonly<Record<'x' | 'y' | 'w' | 'h', number>>;
    readonly targets?: readonly { readonly expr: string }[];
  }[];
}

const ALERTS = 'docs/operations/alerts.yml';
const alerts = parse(readFileSync(ALERTS, 'utf8')) as {
  readonly groups: readonly { readonly rules: readonly { readonly alert: string; readonly expr: string }[] }[];
};
const rules = alerts.groups.flatMap((group) => group.rules);
const dashboard = JSON.parse(readFileSync('docs/operations/dashboard.json', 'utf8')) as Dashboard;
const queries = dashboard.panels.flatMap(({ title, targets = [] }) => targets.map(({ expr }) => ({ title, expr })));

/** All series that there can be, by the names of their samples. */
const series = Object.values(catalog)
  .flat()
  .flatMap(({ type, name }) =>
    type === 'histogram' ? ['bucket', 'sum', 'count'].map((ending) => `${name}_${ending}`) : [name],
  );

const unknownIn = (expr: string): string[] =>
  (expr.match(/quorate_\w+/g) ?? []).filter((name) => !series.includes(name));

describe('alerts', () => {
  it.each(rules)('$alert asks for metrics that exist', ({ expr }) => {
    expect(unknownIn(expr)).toEqual([]);
  });

  it.runIf(isInstalled('prometheus'))('fire when they should', () => {
    expect(promtool(['check', 'rules', ALERTS])).toBe('');
    expect(promtool(['test', 'rules', 'test/tools/metrics/alerts.test.yml'])).toBe('');
  });
});

describe('the dashboard', () => {
  it.each(queries)('asks for metrics that exist: $title', ({ expr }) => {
    expect(unknownIn(expr)).toEqual([]);
    expect(expr).toContain('{job=~"$job"}');
  });

  it.runIf(isInstalled('prometheus'))('has queries that Prometheus can read', () => {
    const named = queries.map(({ expr }, i) => ({
      record: `query_${i}`,
      expr: expr.replaceAll('$__rate_interval', '1m'),
    }));
    const folder = mkdtempSync(join(tmpdir(), 'quorate-dashboard-'));
    try {
      const file = join(folder, 'queries.yml');
      writeFileSync(file, JSON.stringify({ groups: [{ name: 'dashboard', rules: named }] }));
      expect(promtool(['check', 'rules', file])).toBe('');
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  it('has no panel on top of another', () => {
    const cells = dashboard.panels.flatMap(({ gridPos: { x, y, w, h } }) =>
      Array.from({ length: w * h }, (_, i) => `${x + (i % w)},${y + Math.floor(i / w)}`),
    );
    expect(new Set(cells).size).toBe(cells.length);
  });
});
