import { expect, it } from 'vitest';
import { systemClock } from '../../../../src/entries/core.ts';
import type { History } from '../../../../src/services/transaction/coordinator/history.ts';
import { Replay } from '../../../../src/services/transaction/coordinator/replay.ts';
import type { ExecutedStep } from '../../../../src/services/transaction/coordinator/step.ts';

/** The label of each stored step, and of the step that it followed. A label is a letter and a call count. */
type Stored = Record<string, string | undefined>;

/** Whether the last step of each chain of calls is refused. */
function refusals(stored: Stored, ...chains: string[]): boolean[] {
  const recordOf = (label: string) => (label in stored ? { after: stored[label] } : undefined);
  const labelOf = (name: string, count: number) => `${name}${count}`;
  const history = { beginRecordOf: recordOf, progressOf: recordOf, labelOf };
  const replay = new Replay(history as unknown as History, systemClock);
  return chains.map((chain) => {
    let cause: ExecutedStep | undefined;
    for (const label of chain.split(' ')) cause = { name: label[0], label, cause } as ExecutedStep;
    return replay.add(cause!, undefined) !== undefined;
  });
}

it.each([
  ['accepted after its stored predecessor', 'a1 x1', false],
  ['accepted after an inserted step', 'a1 n1 x1', false],
  ['accepted if it is new', 'x2 x3', false],
  ['refused after the predecessor of another call', 'b1 x1', true],
  ['refused without its predecessor', 'x1', true],
  ['refused after an inserted step of the same name', 'b1 x1 x2', true],
])('a step with a repeated name is %s', (_, chain, isRefused) => {
  expect(refusals({ x1: 'a1', x2: 'b1' }, chain)).toEqual([isRefused]);
});

it('a step that has moved in the code is accepted until the saga calls another step of the same name', () => {
  expect(refusals({ x1: 'a1' }, 'b1 x1', 'y1 y2', 'a1 x2')).toEqual([false, false, true]);
});
