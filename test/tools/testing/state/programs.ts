import { RaftNode } from '../../../../src/entries/raft.ts';
import { counter, defineState, map } from '../../../../src/entries/state.ts';
import type { TestStateOptions } from '../../../../src/entries/state/testing.ts';

export const DAY_MS = 86_400_000;

/** Seats that are held for a time, and a counter. */
export const booking = defineState(
  { holds: map<string, number>(), total: counter() },
  {
    hold({ holds, context }, seat: string, forMs: number) {
      if ((holds.get(seat) ?? 0) > context.time) throw Object.assign(new Error('taken'), { code: 'taken' });
      holds.set(seat, context.time + forMs);
    },
    add({ total }) {
      total.add(1);
      return total.value;
    },
    stamp: ({ context }) => ({ time: context.time, index: context.index, random: context.random() }),
  },
  {
    isHeld: ({ holds, context }, seat: string) => (holds.get(seat) ?? 0) > context.time,
    total: ({ total }) => total.value,
  },
);

/** The next release of {@link booking}. */
export const nextBooking = defineState(
  booking.collections,
  { ...booking.commands, release: ({ holds }, seat: string) => holds.delete(seat) },
  booking.queries,
);

/** Options that make every background snapshot fail. */
export const failingSnapshots: TestStateOptions = {
  snapshotEveryEntries: 1,
  openNode(parts) {
    parts.stateMachine.snapshot = () => {
      throw new Error('no snapshot today');
    };
    return RaftNode.open(parts);
  },
};
