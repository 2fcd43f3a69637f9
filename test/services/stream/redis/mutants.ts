import type { Mutant } from '../../../mutants.js';

const suite = 'test/services/stream/redis/production.system.test.ts';
const [layout, script] = ['services/stream/redis/layout.ts', 'services/stream/redis/script.ts'];

/** Bugs by which streams on Redis lose records in silence, or are written in part. */
export const redisStreamMutants: readonly Mutant[] = [
  {
    name: 'a reader jumps over what XTRIM took',
    suite,
    file: layout,
    find: 'if partition.head.offset > partition.first then',
    replace: 'if false then',
  },
  {
    name: 'an append stops halfway for lack of a right',
    suite,
    file: layout,
    find: 'if not redis.acl_check_cmd(unpack(command)) then',
    replace: 'if false then',
  },
  {
    name: 'a new stream takes over the records of one whose hash was lost',
    suite,
    file: script,
    find: "if call('EXISTS', KEYS[at]) == 1 then",
    replace: 'if false then',
  },
];
