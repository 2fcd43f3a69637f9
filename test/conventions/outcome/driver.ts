// The outcome rule: a call that rejects with the outcome `failed` has had no effect, and will have none.
import { inspect } from 'node:util';
import { expect, it } from 'vitest';
import { meaningOf } from '../../../src/entries/core.ts';
import type { Fault } from './faults.ts';
import { Trial } from './trial.ts';

/** A public call, and a view of its effect. The default view is `trial.writes`. */
export type Scene = readonly [call: () => unknown, view?: () => unknown];

export type Row = (trial: Trial) => Scene | Promise<Scene>;

/** Rows that take the same faults. */
export interface Table {
  readonly faults: readonly Fault[];
  /** The key is the name of the call, as `readPublicCalls` lists it. A comma and a condition may follow. */
  readonly rows: Readonly<Record<string, Row>>;
}

/** Longer than the sessions and leases of the rows. */
const LATER_MS = 20_000;

const MAX_STEPS = 100;

/** Defines a test for each row. It injects each fault at step 1, 2 and so on, until the call has no more steps. */
export function testTable({ faults, rows }: Table): void {
  for (const [name, row] of Object.entries(rows)) {
    it(`${name}: has no effect if it rejects with the outcome failed`, async () => {
      const violations: string[] = [];
      for (const fault of faults) {
        for (let step = 1, hasStruck = true; hasStruck; step++) {
          if (step > MAX_STEPS) throw new Error('the call has too many steps');
          const trial = new Trial(fault, step);
          const violation = await runTrial(trial, row).finally(() => trial.close());
          if (violation !== undefined) violations.push(`${fault.name}, at step ${step}: ${violation}`);
          hasStruck = trial.hasStruck;
        }
      }
      expect(violations, violations.join('\n')).toEqual([]);
    });
  }
}

/** Returns the error that breaks the rule, if any. */
async function runTrial(trial: Trial, row: Row): Promise<string | undefined> {
  await trial.result(trial.prepare());
  const [call, view = () => trial.writes] = await trial.result(row(trial));
  const look = async (): Promise<string> => inspect(await trial.result(view()), { depth: null, maxArrayLength: null });
  const before = await look();
  const end = await trial.run(call);
  if (!trial.hasStruck) {
    if (end?.status !== 'fulfilled') throw new Error(`the call fails without a fault: ${String(end?.reason)}`);
    if (trial.steps === 0) throw new Error('the call has no steps');
    if ((await look()) === before) await trial.pass(1000);
    if ((await look()) === before) throw new Error(`the view does not show the effect of the call: ${before}`);
  }
  if (end?.status !== 'rejected' || meaningOf(end.reason).outcome !== 'failed') return undefined;
  await trial.pass(LATER_MS);
  return (await look()) === before ? undefined : String(end.reason);
}
