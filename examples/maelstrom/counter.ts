/** The g-counter and pn-counter workloads, on a CRDT counter. Every node accepts changes during a partition. */
import { counter } from 'quorate/merge';
import { openMergeReplica } from 'quorate/merge/replica';
import { runNode } from './node.ts';
import { CODES, MaelstromError } from './protocol.ts';

runNode(async ({ transport, members }) => {
  const replica = await openMergeReplica({ transport, members, shape: { sum: counter() } });
  return {
    add({ delta }) {
      if (typeof delta !== 'number') throw new MaelstromError(CODES.malformedRequest, 'delta must be a number');
      replica.data.sum.add(delta);
      return {};
    },
    read: () => ({ value: replica.data.sum.value }),
  };
});
