import { describe, expect, it } from 'vitest';
import { FinalError, saga } from '../../../../src/entries/transaction.ts';
import { Scene } from './scene.ts';

const order = (version: number) => saga('order', (_step, _input: undefined) => `code ${version}`, { version });

describe('routing sagas to workers', () => {
  it("runs sagas up to the worker's version, and counts and reports newer versions", async () => {
    const scene = new Scene();
    const coordinator = scene.open([order(3)]);
    for (const version of [1, 2, 3, 4]) await coordinator.start(order(version), `o${version}`);
    await scene.clock.run(130_000);
    for (const id of ['o1', 'o2', 'o3']) expect(await coordinator.result(id)).toBe('code 3');
    expect(await coordinator.operator.count()).toMatchObject([{ name: 'order~v4', version: 4, open: 1 }]);
    expect(scene.problems).toEqual([expect.stringMatching(/need version 4 .* has version 3/)]);
  });

  it('deduplicates a start that is repeated under another version', async () => {
    const scene = new Scene();
    await scene.settle(scene.open([order(2)]).run(order(2), 'o'));
    for (const version of [1, 3]) expect(await scene.open([]).run(order(version), 'o')).toBe('code 2');
  });

  it('aborts a saga whose pivot is refused after it waited for a free slot', async () => {
    const scene = new Scene();
    const pay = saga('pay', (step) => step('pay', () => Promise.reject(new FinalError('no')), { pivot: true }));
    const coordinator = scene.open([pay], { maxRunning: 1 });
    const ends = await scene.settle(Promise.allSettled(['a', 'b', 'c'].map((id) => coordinator.run(pay, id))));
    expect(ends).toMatchObject(Array(3).fill({ reason: { code: 'transaction-aborted' } }));
  });
});
