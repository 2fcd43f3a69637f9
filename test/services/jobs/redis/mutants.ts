import type { Mutant } from '../../../mutants.js';

const suite = 'test/services/jobs/redis/production.system.test.ts';

/** Bugs by which Redis loses jobs, or workers stop. */
export const redisJobsMutants: readonly Mutant[] = [
  {
    name: 'a full Redis removes dead jobs',
    suite,
    file: 'services/jobs/redis/script.ts',
    find: "within(queue, 'done'), limit",
    replace: "within(queue, 'dead'), limit",
  },
  {
    name: 'a large request never gets through a slow link to Redis',
    suite: 'test/io/redis/connection.test.ts',
    file: 'io/redis/script-client.ts',
    find: 'this.#calls.run(signal, send, timeoutMs)',
    replace: 'this.#calls.run(signal, send)',
  },
  {
    name: 'a full Redis refuses claims',
    suite,
    file: 'services/jobs/redis/buffer.ts',
    find: 'if needs_memory then',
    replace: 'if true then',
  },
  {
    name: 'a script of jobs stops halfway for lack of a right',
    suite,
    file: 'services/jobs/redis/buffer.ts',
    find: 'if not redis.acl_check_cmd(unpack(command)) then',
    replace: 'if false then',
  },
  {
    name: 'jobs go on after Redis has evicted a key',
    suite,
    file: 'services/jobs/redis/script.ts',
    find: 'keys_there > 0 and keys_there < #KEYS',
    replace: 'false',
  },
  {
    name: 'rate buckets stay in Redis for ever',
    suite,
    file: 'services/jobs/redis/script.ts',
    find: '  forget_full_buckets(queue)\n',
    replace: '',
  },
  {
    name: 'nobody is woken for what was published while the subscription was lost',
    suite,
    file: 'io/redis/connection.ts',
    find: '        onGap();\n',
    replace: '',
  },
];
