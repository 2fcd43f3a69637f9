import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { openStore } from '../../../src/entries/coordination/node.ts';
import { Histogram } from '../../../src/entries/core.ts';
import {
  counter,
  gauge,
  histogram,
  Metrics,
  raftMetrics,
  sessionMetrics,
  storeMetrics,
  transportMetrics,
} from '../../../src/entries/metrics.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { ALERTS, queries } from './operations.ts';
import { promtool } from './promtool.ts';

describe.runIf(isInstalled('prometheus'))('promtool', () => {
  it('passes the unit tests of the alert rules', () => {
    expect(promtool(['check', 'rules', ALERTS])).toBe('');
    expect(promtool(['test', 'rules', 'test/tools/metrics/alerts.test.yml'])).toBe('');
  });

  it('parses all dashboard queries', () => {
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

  it('accepts escaped strings and every metric type', () => {
    const seen = new Histogram([0.1, 1]);
    for (const value of [0.05, 0.1, 0.5, 2]) seen.add(value);
    const metrics = new Metrics();
    metrics.add({
      read: () => null,
      metrics: [
        gauge('a_bytes', 'Bytes of "a" \\ \n and more.', ['p'], () => [
          ['C:\\D "q"\nz', 1],
          ['', Infinity],
        ]),
        counter('b_total', 'B.', () => 3),
        histogram('c_seconds', 'C.', ['p'], () => [['x', seen.status()]]),
      ],
    });
    expect(promtool(['check', 'metrics'], metrics.render().body)).toBe('');
  });

  it('accepts the metrics of a member on TCP with a file journal', async () => {
    const ports = await freePorts(2);
    const members = { a: `127.0.0.1:${ports[0]}`, b: `127.0.0.1:${ports[1]}` };
    await using a = await openStore({ id: 'a', members, directory: await temporaryDirectory() });
    await using b = await openStore({ id: 'b', members, directory: await temporaryDirectory() });
    await b.put('key', 'value');
    const metrics = new Metrics();
    metrics.add(raftMetrics(a));
    metrics.add(storeMetrics(a));
    metrics.add(sessionMetrics(a));
    metrics.add(transportMetrics(a.transport));
    expect(promtool(['check', 'metrics'], metrics.render().body)).toBe('');
  });
});
