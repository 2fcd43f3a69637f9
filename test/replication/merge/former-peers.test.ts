import { expect, it } from 'vitest';
import { emptyContext, encodeContext } from '../../../src/clock/context.ts';
import { seedRandom } from '../../../src/core/random.ts';
import { initialMergeState, MergeMachine } from '../../../src/replication/merge/replica/machine.ts';
import { MergeStore } from '../../../src/replication/merge/store.ts';

it('a replica answers only the 10,000 most recently removed peers', () => {
  const peers = Array.from({ length: 10_001 }, (_, n) => `p${n}`);
  const options = { store: new MergeStore(), compareEveryMs: 1000, maxMessageBytes: 10_000, maxIncomingBytes: 10_000 };
  const machine = new MergeMachine(options, { ...initialMergeState('a~00000001', seedRandom(1)), peers });
  machine.step({ type: 'command', command: { type: 'peers', peers: [] } }, 0);
  const message = { type: 'fetch', context: encodeContext(emptyContext()) } as const;
  for (const from of ['p0', 'p1', 'p10000']) machine.step({ type: 'message', from, message }, 0);
  expect(machine.take().messages.map(({ to }) => to)).toEqual(['p1', 'p10000']);
});
