import { expect, it } from 'vitest';
import { Run } from '../../../examples/playground/cluster/run.ts';

const FRESH = { seed: 4, size: 5, actions: [] };

function tracesAt(run: Run, times: readonly number[]): readonly number[] {
  return times.map((ms) => {
    run.goTo(ms);
    return run.cluster.simulation.trace;
  });
}

it('a run reaches the same state after seeking back and forward again', () => {
  const run = new Run(FRESH);
  run.goTo(250);
  run.act({ type: 'stop', node: run.cluster.lastLeader!.id });
  const [later, earlier, again] = tracesAt(run, [700, 100, 700]);
  expect(again).toBe(later);
  expect(earlier).not.toBe(later);
});

it('a run discards later actions when the user acts at an earlier time', () => {
  const run = new Run(FRESH);
  run.goTo(250);
  run.act({ type: 'stop', node: 'n1' });
  run.goTo(100);
  run.act({ type: 'stop', node: 'n3' });
  run.goTo(300);
  expect(run.actions).toEqual([{ at: 100, action: { type: 'stop', node: 'n3' } }]);
  expect(run.cluster.server('n1').up).toBe(true);
  expect(run.end).toBe(300);
});

it('a run ends after one minute of simulated time', () => {
  const run = new Run({ ...FRESH, size: 1 });
  run.goTo(1e9);
  expect(run.now).toBe(60_000);
});
