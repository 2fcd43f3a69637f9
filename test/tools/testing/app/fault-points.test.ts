import { describe, expect, it } from 'vitest';
import { FaultPoints, type FaultPhase } from '../../../../src/tools/testing/app/fault-points.ts';
import type { SimulatedProcess } from '../../../../src/tools/testing/app/process.ts';

const turn = () => new Promise((resolve) => setImmediate(resolve));
const job = { code: 'mail', item: 'job 1' };

/** The process freezes at the phase `freezesAt`, and `frozen` collects the callbacks that wait for it. */
function open(freezesAt?: FaultPhase) {
  const [points, labels, frozen] = [new FaultPoints(), [] as string[], [] as (() => void)[]];
  points.inject = ({ label, phase }) => (labels.push(label), phase === freezesAt);
  const owner = {
    id: 'a',
    isAlive: true,
    call: (next: () => void) => frozen.push(next),
  } as unknown as SimulatedProcess;
  return { points, labels, frozen, owner };
}

describe('fault points', () => {
  const phases = ['start', 'timer', 'write', 'committed', 'end'] as const;

  it.each(phases)('suspend a handler at phase %s until its process unfreezes', async (phase) => {
    const { points, frozen, owner } = open(phase);
    let passed = 0;
    const handler = async () => {
      passed++;
      await new Promise<void>((resolve) => points.timer(owner, resolve)());
      passed++;
      return points.write(owner, 'put', async () => (passed++, 'result')).finally(() => passed++);
    };
    const ended = points.run(owner, job, handler).finally(() => passed++);
    await turn();
    expect(passed).toBe(phases.indexOf(phase));
    frozen[0]!();
    expect([await ended, passed]).toEqual(['result', 5]);
  });

  it("number a handler's waits only within its own process, and only until the handler ends", async () => {
    const { points, labels, owner } = open();
    await points.run(owner, job, async () => {
      for (const simProcess of [owner, open().owner]) points.timer(simProcess, () => {})();
      await points.write(owner, 'put', async () => {});
      setImmediate(() => points.timer(owner, () => {})());
    });
    await turn();
    expect(labels).toEqual([
      'mail: start',
      'mail: wait 1, timer',
      'the program: timer',
      'mail: wait 2, put',
      'mail: wait 2, put committed',
      'mail: end',
      'the program: timer',
    ]);
  });

  it('`isBusy` is true only while a live process is running a job', async () => {
    const { points, owner } = open();
    void points.run(owner, { code: 'a lock' }, () => new Promise(() => {}));
    await points.run(owner, job, () => Promise.reject(new Error('failed'))).catch(() => {});
    expect(points.isBusy).toBe(false);
    void points.run(owner, job, () => new Promise(() => {}));
    expect(points.isBusy).toBe(true);
    Object.assign(owner, { isAlive: false });
    expect(points.isBusy).toBe(false);
  });

  it('`repeats` lists only the jobs that ran more than once during fault injection', async () => {
    const { points, owner } = open();
    const [other, lock] = [{ ...job, item: 'job 2' }, { code: 'a lock' }];
    for (const activity of [job, other, job, lock, lock]) await points.run(owner, activity, () => {});
    points.inject = undefined;
    await points.run(owner, other, () => {});
    expect(points.repeats).toEqual([expect.stringContaining('job 1')]);
  });
});
