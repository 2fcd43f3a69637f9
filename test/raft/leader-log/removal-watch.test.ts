import { expect, it, vi } from 'vitest';
import type { Configuration } from '../../../src/raft/leader-log/entry.ts';
import { RemovalWatch } from '../../../src/raft/leader-log/node/removal-watch.ts';

const configurationOf = (ids: string) =>
  ({ voters: [...ids].map((id) => ({ id })), outgoing: [], learners: [] }) as unknown as Configuration;
const at = (index: number, ids: string) => ({ index, configuration: configurationOf(ids) });

/** Watches `a` in term 3. Its log holds ten entries of term 2, and only the first configuration is applied. */
function watching(members: string, acquaintances = {}) {
  const log = { snapshotIndex: 0, firstIndex: 1, lastIndex: 10, terms: [{ index: 1, term: 2 }] };
  const state = { log, currentTerm: 3, lastApplied: 1, configurations: [at(1, members), at(2, 'b')], acquaintances };
  const emit = vi.fn();
  const watch = new RemovalWatch('a', state as never, emit);
  /** Returns how often `removed` has been emitted. */
  function apply(index: number, ids: string, ...later: string[]): number {
    watch.applied(
      index,
      configurationOf(ids),
      later.map((each, i) => at(index + 1 + i, each)),
    );
    return emit.mock.calls.length;
  }
  return { watch, emit, apply };
}

it('`removed` is emitted each time that a member leaves the configuration', () => {
  const { apply } = watching('b');
  expect(['b', 'ab', 'abc', 'b', 'bc', 'ab', 'b'].map((ids, i) => apply(i + 2, ids))).toEqual([0, 0, 0, 1, 1, 1, 2]);
});

it('`removed` is emitted once if both the log and other members report the removal', () => {
  const { watch, emit, apply } = watching('ab');
  watch.emitOnce();
  apply(2, 'b');
  watch.emitOnce();
  expect(emit).toHaveBeenCalledOnce();
});

it('`removed` is not emitted if a later configuration adds the member again', () => {
  expect([watching('ab').apply(2, 'b', 'bc', 'abc'), watching('ab').apply(2, 'b', 'bc')]).toEqual([0, 1]);
});

it('`removed` is not emitted for a removal that precedes the joining of this member', () => {
  expect([4, 5, 6].map((index) => watching('ab', { a: 'joined 2 5' }).apply(index, 'b'))).toEqual([0, 0, 1]);
});
