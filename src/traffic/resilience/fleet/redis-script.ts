/** Runs Lua scripts on the user's Redis client, with EVALSHA where possible. */
import { reasonOf } from '../../../core/reason.ts';
import { sha1 } from '../../../core/system.ts';
import type { NodeRedisClient, ScriptClient } from './redis-rate-limiter.ts';

type EvalShaClient = ScriptClient & { readonly evalsha: ScriptClient['eval'] };

/** The errors with which ACLs, servers and proxies reject a command without running it. */
const COMMAND_REJECTED = /^NOPERM .*evalsha|^(ERR )?(unknown|unsupported) command|^ERR .*evalsha/i;

/**
 * A Lua script on the user's client. It is sent by its hash where client and server allow that, and otherwise in full.
 */
export class RedisScript {
  readonly #redis: ScriptClient | NodeRedisClient;
  readonly #text: string;
  #hash: string | undefined;
  #hasRunByHash = false;

  constructor(redis: ScriptClient | NodeRedisClient, text: string) {
    this.#redis = redis;
    this.#text = text;
    if (typeof (redis as Partial<EvalShaClient>).evalsha === 'function')
      sha1(text).then(
        (hash) => (this.#hash = hash),
        () => {}, // without SHA-1, the full script is always sent
      );
  }

  run(keys: string[], values: string[]): Promise<unknown> {
    const redis = this.#redis;
    // Only node-redis spells the method `evalSha`. Its `eval` takes different arguments than that of ioredis.
    if ('evalSha' in redis) return redis.eval(this.#text, { keys, arguments: values });
    if (this.#hash !== undefined) return this.#runByHash(redis as EvalShaClient, this.#hash, keys, values);
    return redis.eval(this.#text, keys.length, ...keys, ...values);
  }

  async #runByHash(redis: EvalShaClient, hash: string, keys: string[], values: string[]): Promise<unknown> {
    try {
      const answer = await redis.evalsha(hash, keys.length, ...keys, ...values);
      this.#hasRunByHash = true;
      return answer;
    } catch (error) {
      const reason = reasonOf(error);
      if (!reason.includes('NOSCRIPT')) {
        const isRefused = COMMAND_REJECTED.test(reason);
        // Stop using EVALSHA if it was rejected. Also stop if it has never worked, since a proxy may be rejecting it
        // with an unrecognised message.
        if (isRefused || !this.#hasRunByHash) this.#hash = undefined;
        if (!isRefused) throw error; // do not resend: the script may already have run
      }
      return redis.eval(this.#text, keys.length, ...keys, ...values);
    }
  }
}
