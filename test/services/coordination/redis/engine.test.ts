import { EventEmitter } from 'node:events';
import { describe, expect, it, vi } from 'vitest';
import { Reporter } from '../../../../src/core/report.ts';
import { parseRedisAddress } from '../../../../src/engines/redis/address.ts';
import type { RedisClient } from '../../../../src/engines/redis/connection.ts';
import { redisError } from '../../../../src/engines/redis/errors.ts';
import { Sentinels } from '../../../../src/engines/redis/sentinels.ts';
import { RedisEngine } from '../../../../src/services/coordination/redis/engine.ts';
import { VirtualTime } from '../../../support/virtual-time.ts';

const CLUSTER = 'redis+cluster://a:1';
const SENTINELS = 'redis+sentinel://s1,s2,s3/main';

type Reply = readonly string[] | Error | 'silence';

/**
 * Creates an engine on a mock of ioredis. The Lua script returns `replies` in order, and then a successful write
 * result.
 */
function open(url = 'redis://a:1', ...replies: Reply[]) {
  const time = new VirtualTime();
  const clients: Client[] = [];
  const hosts: string[] = [];
  const sent: unknown[][] = [];
  /** The answers to other commands, by host and command. */
  const answers: Record<string, unknown> = {
    'a CLUSTER': [],
    'a HELLO': ['role', 'master'],
    'b HELLO': ['role', 'master'],
    's1 SENTINEL': ['b', '1'],
    's2 SENTINEL': ['a', '1'],
    's3 SENTINEL': ['a', '1'],
  };
  class Client extends EventEmitter {
    readonly host: string;
    readonly options: object;

    constructor(to: string, options: object) {
      super();
      this.host = new URL(to).hostname;
      this.options = options;
      clients.push(this);
    }

    connect = () => this.call('connect');
    disconnect = vi.fn(() => this.emit('end'));
    subscribe = () => this.call('SUBSCRIBE');
    get = () => this.call('GET');
    info = () => this.call('INFO');
    asking = async () => hosts.push(`ASKING ${this.host}`);

    async call(command: string): Promise<unknown> {
      const answer = answers[`${this.host} ${command}`];
      if (answer instanceof Error) throw answer;
      return answer;
    }

    async quorateBuffer(args: unknown[]): Promise<Buffer[]> {
      hosts.push(this.host);
      sent.push(args.slice(1 + Number(args[0])));
      const reply = replies.shift() ?? ['', '7'];
      if (reply instanceof Error) throw reply;
      return reply === 'silence' ? new Promise(() => {}) : [...reply, '7', '7'].map((text) => Buffer.from(text));
    }
  }
  const engine = new RedisEngine(Client as unknown as RedisClient, {
    address: parseRedisAddress(url, {}),
    clock: time.clock,
    callTimeoutMs: 1000,
    tls: null,
    report: () => {},
    reporter: new Reporter({}),
    keyPrefix: 'shop:',
    pollMs: 1000,
  });
  const put = (): Promise<bigint> => time.settled(engine.put('k', '', {}));
  return { time, engine, put, clients, hosts, sent, answers };
}

describe('the Redis Lua script', () => {
  it('receives the session, guard and `ifRevision` of each write, including `ifRevision: 0n`', async () => {
    const { engine, sent } = open();
    const guard = { key: 'lock', token: 5n };
    await engine.put('k', 'v', { session: 's', ifRevision: 0n, guard });
    await engine.delete('k', { ifRevision: 3n, guard });
    await engine.enqueue('q/', 'n', 'v', 's');
    expect(sent).toEqual([
      ['put', 'k', 'v', 's', '0', 'lock', '5'],
      ['delete', 'k', '3', 'lock', '5'],
      ['enqueue', 'q/', 'q/n', 'v', 's'],
    ]);
  });

  it.each(['conflict', 'not-held', 'session-lost'])('fails a put or delete by replying with %s', async (code) => {
    const { engine } = open(undefined, [code], [code], ['missing']);
    const conditions = { ifRevision: 1n, guard: { key: 'lock', token: 5n } };
    await expect(engine.put('k', '', conditions)).rejects.toMatchObject({ code });
    await expect(engine.delete('k', conditions)).rejects.toMatchObject({ code });
    expect(await engine.delete('k', conditions)).toBe(false);
  });

  it('returns entries with and without a session, whose values may have spaces', async () => {
    const { engine } = open(undefined, ['9', 'a', '3  ', 'b', '4 s x y', 'c', '5   z'], ['', '8', 'q/a', '6 s ann']);
    const { entries, revision } = await engine.list('');
    expect(revision).toBe(9n);
    expect(entries.map((each) => `${each.key}@${each.revision}=${each.text}`)).toEqual(['a@3=', 'b@4=x y', 'c@5= z']);
    expect(await engine.enqueue('q/', 'b', '')).toMatchObject({ revision: 8n, previous: { key: 'q/a', revision: 6n } });
  });

  it('renews a session with its full TTL until the session is lost', async () => {
    const { engine, sent } = open(undefined, [], [], ['session-lost']);
    const { id, renew, end } = await engine.openSession(1500.2);
    const { signal } = new AbortController();
    expect([await renew(signal), await renew(signal)]).toEqual([true, false]);
    await end();
    const renewal = ['renew_session', id, '1501'];
    expect(sent).toEqual([['open_session', id, '1501'], renewal, renewal, ['end_session', id]]);
  });
});

describe('a write', () => {
  it.each([
    ['Connection is closed.', 'unavailable', 'unknown'],
    ['ERR bad argument script: 0f', 'unavailable', 'unknown'],
    ['OOM command not allowed', 'unavailable', 'failed'],
    ['READONLY this is a replica', 'unavailable', 'failed'],
    ['NOAUTH Authentication required', 'unauthorized', 'failed'],
    ['MOVED 1 b:1', 'wrong-server', 'failed'],
  ])('is not retried after the error "%s"', async (message, code, outcome) => {
    await expect(open(undefined, new Error(message)).put()).rejects.toMatchObject({ code, outcome });
  });

  it('is neither queued offline nor resent by the driver', async () => {
    const { put, clients } = open();
    await put();
    expect(clients).toMatchObject([{ options: { enableOfflineQueue: false, autoResendUnfulfilledCommands: false } }]);
  });

  it('waits while the server loads its data', async () => {
    expect(await open(undefined, new Error('LOADING data'), new Error('LOADING data')).put()).toBe(7n);
  });

  it.each<Reply>(['silence', new Error('READONLY this is a replica')])(
    'uses a new connection after %s',
    async (reply) => {
      const { put, clients } = open(undefined, reply, reply);
      for (let times = 0; times < 2; times++) await expect(put()).rejects.toThrow();
      await put();
      await put();
      expect(clients).toHaveLength(3);
    },
  );

  it("is not sent if the server rejects the URL's database index", async () => {
    const { put, clients, sent } = open();
    const writing = put();
    while (clients.length === 0) await Promise.resolve();
    clients[0]!.emit('error', new Error('ERR DB index is out of range'));
    await expect(writing).rejects.toMatchObject({ code: 'wrong-server', outcome: 'failed' });
    expect(sent).toEqual([]);
  });
});

describe('in a Redis Cluster', () => {
  it.each([
    ['MOVED 1 b:1', ['a', 'b', 'b']],
    ['ASK 1 b:1', ['a', 'ASKING b', 'b', 'a']],
    ['CLUSTERDOWN wait', ['a', 'a', 'a']],
  ])('after the reply %s, two writes are routed to %j', async (message, expected) => {
    const { put, hosts } = open(CLUSTER, new Error(message));
    await put();
    await put();
    expect(hosts).toEqual(expected);
  });

  it('finds the primary through other nodes when the node in the URL is down', async () => {
    const { put, hosts, answers, clients } = open(CLUSTER);
    answers['a CLUSTER'] = answers['b CLUSTER'] = [[0, 16_383, ['a', 1], ['b', 1]]];
    await put();
    answers['a connect'] = new Error('connect ECONNREFUSED');
    answers['b GET'] = new Error('MOVED 1 c:1');
    clients.at(-1)!.disconnect();
    await put();
    expect(hosts).toEqual(['a', 'c']);
  });
});

describe('writes through Redis Sentinel', () => {
  it.each([
    ['main a 1 b 1', 'b'],
    ['slave b:1 b 1 @ main a 1', 'b'],
    ['other a 1 b 1', 'a'],
  ])('after the sentinel event "%s", are sent to host %s', async (message, next) => {
    const { put, hosts, clients } = open(SENTINELS);
    await put();
    clients.find(({ host }) => host === 's3')!.emit('message', '', message);
    await put();
    expect(hosts).toEqual(['a', next]);
  });

  it('are not sent to a server whose role is replica', async () => {
    const { put, hosts, answers } = open(SENTINELS);
    answers['a HELLO'] = ['role', 'replica'];
    await expect(put()).rejects.toThrow();
    expect(hosts).toEqual([]);
  });
});

it.each([
  [100, 'allkeys-lru', 'allkeys-lru'],
  [100, 'volatile-lru', null],
  [0, 'allkeys-lru', null],
])('with maxmemory %i and policy %s, `evictionPolicy` returns %s', async (bytes, policy, expected) => {
  const { engine, answers } = open();
  answers['a INFO'] = `maxmemory:${bytes}\r\nmaxmemory_policy:${policy}\r\n`;
  expect(await engine.evictionPolicy()).toBe(expected);
});

it('the Redis engine does not claim fencing, linearizability or `keepsTtl`', () => {
  expect(open().engine.caps).toMatchObject({ fencing: 'none', linearizable: false, keepsTtl: false });
});

it('`get`, `count` and `previous` call the script and parse its replies', async () => {
  const { engine, sent } = open(undefined, ['3 s v'], [], ['12'], ['q/a', '6 s ann'], []);
  expect([await engine.get('a'), await engine.get('b')]).toMatchObject([{ key: 'a', revision: 3n, text: 'v' }, null]);
  expect(await engine.count('q/')).toBe(12);
  expect([await engine.previous('q/', 8n), await engine.previous('q/', 6n)]).toMatchObject([{ key: 'q/a' }, null]);
  expect(sent.map(String)).toEqual(['get,a', 'get,b', 'count,q/', 'previous,q/,8', 'previous,q/,6']);
});

it("`put` sends a `Uint8Array` view as a `Buffer` that holds only the view's bytes", async () => {
  const { engine, sent } = open();
  await engine.put('k', Uint8Array.of(1, 255, 0, 4).subarray(1, 3), {});
  expect(sent[0]![2]).toStrictEqual(Buffer.of(255, 0));
});

it('a Redis pub/sub message wakes a watch only if the revision is newer and the prefix matches', async () => {
  const { time, engine, clients } = open();
  const woken = vi.fn();
  void engine.changed('a/', { entries: [], revision: 7n }, new AbortController().signal).then(woken);
  await time.clock.run(0);
  const counts = [];
  for (const hint of ['7 a/x', '8 b/x', '9 a/x']) {
    for (const client of clients) client.emit('message', '', hint);
    await time.clock.run(0);
    counts.push(woken.mock.calls.length);
  }
  expect(counts).toEqual([0, 0, 1]);
});

it.each(['NOPERM info', 'ERR unknown command'])(
  '`evictionPolicy` returns null when INFO fails with "%s"',
  async (message) => {
    const { engine, answers } = open();
    answers['a INFO'] = new Error(message);
    expect(await engine.evictionPolicy()).toBeNull();
  },
);

describe('primary discovery', () => {
  const denied = new Error('NOPERM no');
  const lost = new Error('Connection is closed.');

  it.each([
    ['the user may not list slots', CLUSTER, { 'a CLUSTER': denied }],
    ['the slot is still being moved', CLUSTER, { 'a GET': new Error('ASK 1 b:1') }],
    ['only one sentinel knows the primary', SENTINELS, { 's1 SENTINEL': null, 's2 SENTINEL': lost }],
    ['HELLO returns the role in a map', SENTINELS, { 'a HELLO': { id: 1, role: 'master' } }],
  ])('succeeds when %s', async (_, url, given) => {
    const { put, hosts, answers } = open(url);
    Object.assign(answers, given);
    await put();
    expect(hosts).toEqual(['a']);
  });

  it.each([
    ['unavailable', CLUSTER, { 'a CLUSTER': lost }],
    ['unauthorized', CLUSTER, { 'a GET': denied }],
    ['unavailable', SENTINELS, { 'a HELLO': lost }],
    ['wrong-server', SENTINELS, { 's1 SENTINEL': null, 's2 SENTINEL': null, 's3 SENTINEL': null }],
    ['unavailable', SENTINELS, { 's1 SENTINEL': null, 's2 SENTINEL': lost, 's3 SENTINEL': denied }],
  ])('rejects a write with %s and outcome `failed` for the URL %s and the replies %j', async (code, url, given) => {
    const { put, answers } = open(url);
    Object.assign(answers, given);
    await expect(put()).rejects.toMatchObject({ code, outcome: 'failed' });
  });

  it.each([
    ['NOAUTH log in', ['redis://s:1', 'redis://me:pw@s:1']],
    ['Connection is closed.', ['redis://s:1']],
  ])('handles the sentinel error "%s" by dialing the URLs %j', async (message, urls) => {
    const dial = vi.fn((_url: string) => Promise.reject(redisError(new Error(message), 'failed')));
    const address = parseRedisAddress('redis+sentinel://me:pw@s:1/main', {});
    const sentinels = new Sentinels({ address, dial, clock: new VirtualTime().clock, report() {}, onFailover() {} });
    await expect(sentinels.locate(new AbortController().signal)).rejects.toThrow(message);
    expect(dial.mock.calls.map(([url]) => url)).toEqual(urls);
  });
});

it.each([
  [CLUSTER, []],
  [SENTINELS, []],
  [CLUSTER, [new Error('ASK 1 b:1')]],
])('a write to %s is not retried when its response is lost (redirects: %s)', async (url, redirects) => {
  await expect(open(url, ...redirects, new Error('Connection is closed.')).put()).rejects.toMatchObject({
    outcome: 'unknown',
  });
});

it("the Redis engine reuses an ASK redirect's connection until it closes or the target changes", async () => {
  const { put, clients } = open(
    CLUSTER,
    ...['b', 'b', 'b', 'c'].flatMap((host) => [new Error(`ASK 1 ${host}:1`), ['', '7']]),
  );
  await put();
  await put();
  clients.at(-1)!.disconnect();
  await put();
  await put();
  expect(clients.map(({ host }) => host).filter((host) => host !== 'a')).toEqual(['b', 'b', 'c']);
  expect(clients.at(-2)!.disconnect).toHaveBeenCalled();
});

it.each(['main b 1 a 1', 'nonsense'])(
  'the Redis engine stays connected to the primary after the sentinel event "%s"',
  async (message) => {
    const { put, clients } = open(SENTINELS);
    await put();
    clients[0]!.emit('message', '', message);
    expect(clients.find(({ host }) => host === 'a')!.disconnect).not.toHaveBeenCalled();
  },
);

it('the Redis engine leaves no connection open after `close`, even if a failover is announced later', async () => {
  const { time, engine, put, clients } = open(SENTINELS);
  await put();
  await engine.close();
  clients[0]!.emit('message', '', 'main a 1 b 1');
  await time.clock.run(0);
  for (const { disconnect } of clients) expect(disconnect).toHaveBeenCalled();
});
