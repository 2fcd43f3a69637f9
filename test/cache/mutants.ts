import type { Mutant } from '../mutants.js';

const policies = 'test/cache/policies.test.ts';
const cache = 'test/cache/cache.test.ts';
const traps = 'test/cache/traps.test.ts';
const fleet = 'test/cache/fleet.test.ts';
const bloom = 'test/cache/bloom-filter.test.ts';

/** Bugs that caches have had, or might. Each must be found by its suite. */
export const cacheMutants: readonly Mutant[] = [
  {
    name: 'the hand of SIEVE begins at the oldest entry each time',
    suite: policies,
    file: 'cache/sieve.ts',
    find: 'let entry = this.#hand ?? this.#entries.first!;',
    replace: 'let entry = this.#entries.first!;',
  },
  {
    name: 'the hand of SIEVE stays at an entry that was deleted',
    suite: policies,
    file: 'cache/sieve.ts',
    find: 'if (entry === this.#hand)',
    replace: 'if (entry === this.#hand && entry.mark === 2)',
  },
  {
    name: 'LRU does not note hits',
    suite: policies,
    file: 'cache/lru.ts',
    find: '    this.#entries.moveToEnd(entry);\n',
    replace: '',
  },
  {
    name: 'W-TinyLFU admits a newcomer that is used as often as the victim',
    suite: policies,
    file: 'cache/w-tiny-lfu.ts',
    find: 'uses > least ||',
    replace: 'uses >= least ||',
  },
  {
    name: 'what was popular once is never forgotten',
    suite: policies,
    file: 'cache/frequency-sketch.ts',
    find: 'this.#counts[place]! >>= 1;',
    replace: 'this.#counts[place]! >>= 0;',
  },
  {
    name: 'a replaced value counts twice',
    suite: cache,
    file: 'cache/cache.ts',
    find: 'this.#bytes += size - entry.size;',
    replace: 'this.#bytes += size;',
  },
  {
    name: 'an expired value is returned at the moment when it expires',
    suite: cache,
    file: 'cache/cache.ts',
    find: 'this.#time.now() < entry.freshUntil',
    replace: 'this.#time.now() <= entry.freshUntil',
  },
  {
    name: 'the first caller that aborts ends the load of all',
    suite: traps,
    file: 'cache/loads.ts',
    find: 'if (--load.waiters === 0 && this.#end(load))',
    replace: 'if (--load.waiters >= 0 && this.#end(load))',
  },
  {
    name: 'a new caller joins a load that was cancelled',
    suite: traps,
    file: 'cache/loads.ts',
    find: '    if (this.#current.get(load.key) === load) this.#current.delete(load.key);\n',
    replace: '',
  },
  {
    name: 'what was loaded before a delete is kept after it',
    suite: traps,
    file: 'cache/loads.ts',
    find: 'if (this.#current.get(key) === load) store(',
    replace: 'if (this.#underWay.has(load)) store(',
  },
  {
    name: 'a caller after a delete gets what was being loaded before it',
    suite: traps,
    file: 'cache/cache.ts',
    find: '  delete(key: Key): boolean {\n    this.#loads?.void(key);\n',
    replace: '  delete(key: Key): boolean {\n',
  },
  {
    name: 'a loader that throws keeps its place among the loads',
    suite: traps,
    file: 'cache/loads.ts',
    find: '    if (!this.#end(load)) return;\n',
    replace: '',
  },
  {
    name: 'the background loads a key once for each call',
    suite: traps,
    file: 'cache/cache.ts',
    find: 'if (this.#loads === null || this.#loads.has(key)) return;',
    replace: 'if (this.#loads === null || this.#loads.has(key)) this.#loads?.void(key);',
  },
  {
    name: 'a deleted value returns when the source fails',
    suite: cache,
    file: 'cache/cache.ts',
    find: 'const old = this.#entries.get(key);',
    replace: 'const old = entry;',
  },
  {
    name: 'a loader that hangs holds its key for ever',
    suite: cache,
    file: 'cache/loads.ts',
    find: '    this.#deadlines.add(load, load.began + timeoutMs);\n',
    replace: '',
  },
  {
    name: 'there is no limit of loads',
    suite: cache,
    file: 'cache/loads.ts',
    find: 'this.#underWay.size >= maxLoads',
    replace: 'this.#underWay.size < 0',
  },
  {
    name: 'that a key has no value is remembered as long as a value',
    suite: cache,
    file: 'cache/cache.ts',
    find: 'if (value === undefined) return notFoundTtlMs;',
    replace: 'if (value === undefined) return typeof ttlMs === "number" ? ttlMs : notFoundTtlMs;',
  },
  {
    name: 'the two hashes of a Bloom filter are one',
    suite: bloom,
    file: 'cache/bloom-filter.ts',
    find: 'hashText(key, 2) | 1',
    replace: 'hashText(key, 1) | 1',
  },
  {
    name: 'a member that is asked for a key asks the owner that it knows',
    suite: fleet,
    file: 'cache/fleet/fleet-cache.ts',
    find: 'answer(await this.#own.fetch(request.key, { signal }))',
    replace: 'answer(await this.fetch(request.key, { signal }))',
  },
  {
    name: 'a read fails when the owner of its key is away',
    suite: fleet,
    file: 'cache/fleet/fleet-cache.ts',
    find: "if (signal.aborted || isQuorateError(error, 'load-failed')) throw error;",
    replace: 'if (isQuorateError(error)) throw error;',
  },
  {
    name: 'every member loads what the owner could not',
    suite: fleet,
    file: 'cache/fleet/fleet-cache.ts',
    find: "if (signal.aborted || isQuorateError(error, 'load-failed')) throw error;",
    replace: 'if (signal.aborted) throw error;',
  },
  {
    name: 'a delete does not end the answers that members keep',
    suite: fleet,
    file: 'cache/fleet/fleet-cache.ts',
    find: 'for (const cache of [this.#own, this.#hot])',
    replace: 'for (const cache of [this.#own])',
  },
  {
    name: 'the others hear of a delete before the owner',
    suite: fleet,
    file: 'cache/fleet/fleet-cache.ts',
    find: 'if (owner !== this.#id) await this.#deletes',
    replace: 'if (owner !== this.#id) void this.#deletes',
  },
  {
    name: 'a delete that a member missed is lost',
    suite: fleet,
    file: 'cache/fleet/deletes.ts',
    find: '      this.#miss(member, keys);\n',
    replace: '',
  },
];
