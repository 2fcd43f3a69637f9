import { EventEmitter } from 'node:events';
import { describe, expect, it } from 'vitest';
import { readAddress } from '../../../../src/services/coordination/redis/address.js';
import type { RedisClient } from '../../../../src/services/coordination/redis/connection.js';
import { RedisEngine } from '../../../../src/services/coordination/redis/engine.js';
import { VirtualTime } from '../../../virtual-time.js';

const CLUSTER = 'redis+cluster://a:1';
const SENTINELS = 'redis+sentinel://s1,s2,s3/main';

type Reply = readonly string[] | Error | 'silence';

/** An engine on a mock of ioredis, which opens no socket. The script gets `replies`, and then answers as to a write. */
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
    disconnect = () => this.emit('end');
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
      return reply === 'silence' ? new Promise(() => {}) : reply.map((text) => Buffer.from(text));
    }
  }
  const engine = new RedisEngine(Client as unknown as RedisClient, {
    address: readAddress(url, {}),
    clock: time.clock,
    callTimeoutMs: 1000,
    tls: null,
    report: () => {},
    keyPrefix: 'shop:',
    pollMs: 1000,
  });
  const put = (): Promise<bigint> => time.settled(engine.put('k', '', {}));
  return { engine, put, clients, hosts, sent, answers };
}

describe('the script', () => {
  it('gets session, revision and guard of each write, also the revision 0', async () => {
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

  it.each(['conflict', 'not-held', 'session-lost'])('refuses a write with %s', async (code) => {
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

  it('renews a session for its whole TTL, until it is lost', async () => {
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
  ])('is not repeated after "%s"', async (message, code, outcome) => {
    await expect(open(undefined, new Error(message)).put()).rejects.toMatchObject({ code, outcome });
  });

  it('is neither kept nor repeated by the driver', async () => {
    const { put, clients } = open();
    await put();
    expect(clients).toMatchObject([{ options: { enableOfflineQueue: false, autoResendUnfulfilledCommands: false } }]);
  });

  it('waits while the server loads its data', async () => {
    expect(await open(undefined, new Error('LOADING data'), new Error('LOADING data')).put()).toBe(7n);
  });

  it.each<Reply>(['silence', new Error('READONLY this is a replica')])(
    'takes a new connection after %s',
    async (reply) => {
      const { put, clients } = open(undefined, reply, reply);
      for (let times = 0; times < 2; times++) await expect(put()).rejects.toThrow();
      await put();
      await put();
      expect(clients).toHaveLength(3);
    },
  );

  it('is not sent when the server refuses the database of the url', async () => {
    const { put, clients, sent } = open();
    const writing = put();
    while (clients.length === 0) await Promise.resolve();
    clients[0]!.emit('error', new Error('ERR DB index is out of range'));
    await expect(writing).rejects.toMatchObject({ code: 'wrong-server', outcome: 'failed' });
    expect(sent).toEqual([]);
  });
});

describe('in a cluster', () => {
  it.each([
    ['MOVED 1 b:1', ['a', 'b', 'b']],
    ['ASK 1 b:1', ['a', 'ASKING b', 'b', 'a']],
    ['CLUSTERDOWN wait', ['a', 'a', 'a']],
  ])('two writes go after %s to %j', async (message, expected) => {
    const { put, hosts } = open(CLUSTER, new Error(message));
    await put();
    await put();
    expect(hosts).toEqual(expected);
  });

  it('other nodes name the primary when the node of the url is gone', async () => {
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

describe('with sentinels, writes', () => {
  it.each([
    ['main a 1 b 1', 'b'],
    ['slave b:1 b 1 @ main a 1', 'b'],
    ['other a 1 b 1', 'a'],
  ])('go where the majority says, and after the message "%s" to %s', async (message, next) => {
    const { put, hosts, clients } = open(SENTINELS);
    await put();
    clients.find(({ host }) => host === 's3')!.emit('message', '', message);
    await put();
    expect(hosts).toEqual(['a', next]);
  });

  it('do not go to a server that calls itself a replica', async () => {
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
])('with maxmemory %i and %s, the policy that evicts keys is %s', async (bytes, policy, expected) => {
  const { engine, answers } = open();
  answers['a INFO'] = `maxmemory:${bytes}\r\nmaxmemory_policy:${policy}\r\n`;
  expect(await engine.evictionPolicy()).toBe(expected);
});

it('Redis promises nothing that a failover breaks', () => {
  expect(open().engine.caps).toMatchObject({ fencing: 'none', linearizable: false, keepsTtl: false });
});
