import { expect, it } from 'vitest';
import { inspect } from '../../../src/entries/inspect.ts';
import { counter, Metrics } from '../../../src/entries/metrics.ts';
import { ask } from './ask.ts';

it.each([
  ['text/plain;version=0.0.4', 'text/plain; version=0.0.4; charset=utf-8'],
  ['application/openmetrics-text;version=1.0.0', 'application/openmetrics-text; version=1.0.0; charset=utf-8'],
])('serves metrics in the format requested by `Accept: %s`', async (accept, type) => {
  const metrics = new Metrics();
  metrics.add({ metrics: [counter('looks_total', 'Looks at the page.', () => 3)], read: () => null });
  const answer = await ask(inspect({}, { metrics }), '/metrics', { headers: { accept } });
  expect(answer).toMatchObject({ status: 200, type });
  expect(answer.text).toContain('looks_total 3');
});

it('suggests the `metrics` option when no metrics are configured', async () => {
  expect((await ask(inspect({}), '/metrics')).json.error.message).toBe('there are no metrics; set the option metrics');
});
