import type { Mutant } from '../../../mutants.js';

/** Bugs that implementations of anti-entropy have had. Each must be found by its suite. */
export const rangesMutants: readonly Mutant[] = [
  {
    name: 'hashes of a version leave out its key',
    suite: 'test/replication/merge/ranges/compare.system.test.ts',
    file: 'replication/merge/ranges/range-set.ts',
    find: 'high: hashKey32(version, hashKey32(key, 1)), low: hashKey32(version, hashKey32(key, 2))',
    replace: 'high: hashKey32(version, 1), low: hashKey32(version, 2)',
  },
  {
    name: 'hashes are of keys only, so that nothing is repaired',
    suite: 'test/replication/merge/ranges/compare.system.test.ts',
    file: 'replication/merge/ranges/range-set.ts',
    find: 'high: hashKey32(version, hashKey32(key, 1)), low: hashKey32(version, hashKey32(key, 2))',
    replace: 'high: hashKey32(key, 1), low: hashKey32(key, 2)',
  },
  {
    name: 'sums are not kept when an entry changes',
    suite: 'test/replication/merge/ranges/range-set.system.test.ts',
    file: 'replication/merge/ranges/page.ts',
    find: '    this.#add(high - this.#highs[at]!, low - this.#lows[at]!);\n',
    replace: '',
  },
  {
    name: 'a comparison forgets the ranges that did not fit into a message',
    suite: 'test/replication/merge/ranges/compare.system.test.ts',
    file: 'replication/merge/ranges/compare.ts',
    find: 'if (end !== null) this.#writer.close(this.#set.sum(end, null));',
    replace: '',
  },
  {
    name: 'a side does not say what it lacks of a list',
    suite: 'test/replication/merge/ranges/compare.system.test.ts',
    file: 'replication/merge/ranges/compare.ts',
    find: 'return this.#settle(to, end, Array.from(theirs.values()));',
    replace: 'return this.#settle(to, end, []);',
  },
  {
    name: 'a comparison never ends',
    suite: 'test/replication/merge/ranges/compare.system.test.ts',
    file: 'replication/merge/ranges/compare.ts',
    find: 'reader.round < MAX_ROUNDS ? reply : null',
    replace: 'reply',
  },
  {
    name: 'an emptied last page stays',
    suite: 'test/replication/merge/ranges/range-set.test.ts',
    file: 'replication/merge/ranges/range-set.ts',
    find: 'if (this.#pages[number]?.keys.length === 0) this.#pages.splice(number, 1);',
    replace: 'if (this.#pages[first]?.keys.length === 0) this.#pages.splice(first, 1);',
  },
];
