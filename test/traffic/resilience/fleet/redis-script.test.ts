import { createHash } from 'node:crypto';
import { describe, expect, it, vi } from 'vitest';
import { RedisScript } from '../../../../src/traffic/resilience/fleet/redis-script.ts';

const TEXT = 'return 1';

class EvalClient {
  async eval(...args: unknown[]): Promise<unknown> {
    return ['eval', ...args];
  }
}

class Client {
  readonly errors: string[] = [];

  async eval(...args: unknown[]): Promise<unknown> {
    return ['eval', ...args];
  }

  async evalsha(...args: unknown[]): Promise<unknown> {
    if (this.errors.length > 0) throw new Error(this.errors.shift());
    return ['evalsha', ...args];
  }
}

const IN_FULL = ['eval', TEXT, 2, 'a', 'b', '7'];
const BY_HASH = ['evalsha', createHash('sha1').update(TEXT).digest('hex'), 2, 'a', 'b', '7'];

/** Creates a script, waits until its hash is known, and returns a function that runs it. */
async function load(redis: EvalClient) {
  const digest = vi.spyOn(crypto.subtle, 'digest');
  const script = new RedisScript(redis, TEXT);
  const hashed: unknown = digest.mock.results[0]?.value;
  digest.mockRestore();
  await hashed;
  await new Promise((resolve) => setImmediate(resolve));
  return () => script.run(['a', 'b'], ['7']).catch(() => 'rejected');
}

describe('a Redis script', () => {
  it('is sent in full until its hash is known', async () => {
    expect(await new RedisScript(new Client(), TEXT).run(['a', 'b'], ['7'])).toEqual(IN_FULL);
  });

  it.each([
    ['is resent in full once', 'NOSCRIPT No matching script', [IN_FULL, BY_HASH]],
    ['is always sent in full', "NOPERM no permissions to run the 'evalsha' command", [IN_FULL, IN_FULL]],
    ['is always sent in full', 'ERR unknown command', [IN_FULL, IN_FULL]],
    ['is always sent in full', 'unsupported command', [IN_FULL, IN_FULL]],
    ['is always sent in full', 'ERR command EVALSHA is disabled', [IN_FULL, IN_FULL]],
    ['is not resent', 'Command timed out', ['rejected', BY_HASH]],
    ['is not resent', 'script failed: NOPERM ERR unknown command in evalsha', ['rejected', BY_HASH]],
  ])('%s after the error "%s"', async (_, error, results) => {
    const redis = new Client();
    const run = await load(redis);
    expect(await run()).toEqual(BY_HASH);
    redis.errors.push(error);
    expect([await run(), await run()]).toEqual(results);
  });

  it('is sent in full after its first EVALSHA fails for an unknown reason', async () => {
    const redis = new Client();
    const run = await load(redis);
    redis.errors.push('Connection is closed');
    expect([await run(), await run()]).toEqual(['rejected', IN_FULL]);
  });

  const send = async (...args: unknown[]) => ['eval', ...args];

  it('is sent in full if the client has no `evalsha`', async () => {
    expect(await (await load(new EvalClient()))()).toEqual(IN_FULL);
  });

  it('passes its keys and arguments to node-redis as options', async () => {
    const run = await load(Object.assign(new EvalClient(), { evalSha: send }));
    expect(await run()).toEqual(['eval', TEXT, { keys: ['a', 'b'], arguments: ['7'] }]);
  });
});
