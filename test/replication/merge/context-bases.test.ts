import { expect, it } from 'vitest';
import { addDots, emptyContext, encodeContext } from '../../../src/clock/context.ts';
import { ContextBases } from '../../../src/replication/merge/replica/context-bases.ts';

function comparisonOf(runs: number) {
  const context = emptyContext();
  for (let n = 0; n < runs; n++) addDots(context, `checkout-${n}`, 1);
  return {
    type: 'compare',
    context: encodeContext(context),
    ranges: new Uint8Array(),
    run: 'a 1',
    members: 'a b',
  } as const;
}

it('a delayed message is not restored from a later base, which would add events to its context', () => {
  const [sender, restarted, receiver] = [new ContextBases('a 1'), new ContextBases('a 2'), new ContextBases('b 1')];
  receiver.acceptOffer('a', sender.shorten('b', comparisonOf(300)));
  sender.noteConfirmation('b', receiver.shorten('a', comparisonOf(0)));
  const delayed = sender.shorten('b', comparisonOf(301));
  expect(delayed.relative).toBeDefined();
  expect(receiver.restore('a', delayed)).toMatchObject(comparisonOf(301));

  receiver.acceptOffer('a', restarted.shorten('b', comparisonOf(400)));
  expect(receiver.restore('a', delayed)).toBeUndefined();
});
