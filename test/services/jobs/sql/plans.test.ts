import { expect, it } from 'vitest';
import { hasPrepareMark } from '../../../../src/engines/sql/prepared.ts';
import { raw, sql } from '../../../../src/engines/sql/template.ts';
import { opaqueParam, PlanCache } from '../../../../src/services/jobs/sql/plans.ts';
import type { JobSession } from '../../../../src/services/jobs/sql/session.ts';

/** Runs one query for each measurement of the tables, and returns the statements that were sent. */
async function statementsFor(...measurements: string[]): Promise<string[]> {
  const [cache, sent] = [new PlanCache(), [] as string[]];
  for (const [index, classes] of measurements.entries()) {
    const query = async (text: string) => (sent.push(text), [{ classes }]);
    const run = (...template: Parameters<typeof sql>) => sql(...template).run('postgres', query);
    const session = { table: raw, run } as unknown as JobSession;
    expect(await cache.run(session, [], opaqueParam(index))).toEqual([{ classes }]);
  }
  return sent;
}

it('a query is prepared again only after a table has grown into another size class', async () => {
  const sent = await statementsFor('000', '100', '100', '101', '101');
  expect(sent.map((text) => sent.indexOf(text))).toEqual([0, 0, 2, 2, 4]);
  expect(sent.every(hasPrepareMark)).toBe(true);
});

it.each(['011', '201', '110'])(
  "cached query plans are discarded once when the three tables' size classes change from 111 to %s",
  async (classes) => {
    const sent = await statementsFor('111', classes, classes);
    expect(sent.map((text) => text === 'DISCARD PLANS')).toEqual([false, false, true, false]);
  },
);
