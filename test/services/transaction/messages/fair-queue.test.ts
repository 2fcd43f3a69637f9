import { expect, it } from 'vitest';
import { FairQueue } from '../../../../src/services/transaction/messages/fair-queue.ts';

it('FairQueue does not starve an existing lane while new lanes keep arriving', () => {
  const queue = new FairQueue<{ lane: string }>();
  for (const lane of ['old', 'old', 'old', 'other']) queue.push({ lane });
  for (let index = 0; index < 20; index++) {
    queue.push({ lane: `new-${index}` });
    queue.end(queue.shift()!, 10);
  }
  expect(queue.lanes).not.toContain('old');
});
