import { expect, it } from 'vitest';
import { JobsLink } from '../../../src/services/jobs/link.ts';
import type { JobRun } from '../../../src/services/jobs/run.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import { ModelEngine } from './model-engine.ts';

/** A worker of the queue `q` without prefetch. It has claimed the jobs `a` and `b`, and started `a`. */
function setUp() {
  const clock = new VirtualClock();
  const link = new JobsLink('Jobs', new ModelEngine(clock), { clock });
  const runs = new Map(
    ['a', 'b'].map((id) => [{ stored: { id }, hasStarted: id === 'a' } as JobRun, Promise.resolve()]),
  );
  return { link, unregister: link.addWorker({ queue: 'q', runs, prefetched: undefined }) };
}

it('`withoutStarted` omits only the jobs that a registered worker of that queue has started', () => {
  const { link, unregister } = setUp();
  expect(link.withoutStarted('q', ['a', 'b'])).toEqual(['b']);
  expect(link.withoutStarted('other', ['a'])).toEqual(['a']);
  unregister();
  expect(link.withoutStarted('q', ['a'])).toEqual(['a']);
});

it('`returnPrefetched` resolves at once for a worker without prefetch', async () => {
  await expect(setUp().link.returnPrefetched('q')).resolves.toBeUndefined();
});
