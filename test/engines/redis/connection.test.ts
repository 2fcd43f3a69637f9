import { EventEmitter } from 'node:events';
import { describe, expect, it, vi } from 'vitest';
import { redirectOf } from '../../../src/engines/redis/cluster.ts';
import { withScopedSignal, Connection, Subscription } from '../../../src/engines/redis/connection.ts';
import { redisError } from '../../../src/engines/redis/errors.ts';
import { checkScriptOptions, ScriptClient } from '../../../src/engines/redis/script-client.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';

/** A script client on a mock of the driver. */
function open(url = 'redis://a:1', users: object = {}) {
  const clock = new VirtualClock();
  const clients: Client[] = [];
  const script = vi.fn(async () => 'done');
  const subscribe = vi.fn(async () => {});
  class Client extends EventEmitter {
    readonly args: unknown[];
    isEnded = false;
    stream = { unref: vi.fn() };
    quorate = script;
    subscribe = subscribe;
    connect = async () => {};
    info = async (section: string) =>
      section === 'memory' ? 'maxmemory:9\nmaxmemory_policy:allkeys-lfu' : 'aof_enabled:0';

    constructor(...args: unknown[]) {
      super();
      this.args = args;
      clients.push(this);
    }

    disconnect(): void {
      if (this.isEnded) return;
      this.isEnded = true;
      this.emit('end');
    }
  }
  const settings = checkScriptOptions({ url, clock, tls: { servername: 'cache' }, ...users });
  const client = new ScriptClient(Client as never, settings, 'lua', ['first', 'second']);
  const dial = async (signal: AbortSignal) => {
    const dialed = new Client();
    signal.addEventListener('abort', () => dialed.disconnect());
    return dialed as never;
  };
  return { clock, settings, client, clients, script, subscribe, dial };
}

describe('ScriptClient', () => {
  it.each([
    ['rediss://cache.example.com:1', false, { servername: 'cache.example.com', rejectUnauthorized: true }],
    ['redis://cache.example.com:1', true, { servername: 'cache.example.com', rejectUnauthorized: true }],
    ['rediss://a:1', { servername: 'own' }, { servername: 'own', rejectUnauthorized: true }],
    ['rediss://192.0.2.1:1', false, { rejectUnauthorized: true }],
    ['rediss://[2001:db8::1]:1', false, { rejectUnauthorized: true }],
    ['redis://a:1', false, undefined],
  ])('connects to %s, given the option tls: %j, with the TLS settings %j', async (url, tls, expected) => {
    const { client, clients } = open(url, { tls });
    await client.run([], undefined);
    expect((clients[0]!.args[1] as { tls?: object }).tls).toEqual(expected);
  });

  it('declares all keys, and distinguishes missing arguments from empty strings', async () => {
    const { client, script } = open();
    await client.run([0, '', null, undefined], undefined, ['third']);
    expect(script).toHaveBeenCalledWith([3, 'first', 'second', 'third', 0, '', '\0', '\0']);
  });

  it('doubles its timeout after a call times out, and resets it after a minute without slow calls', async () => {
    const { client, script, clock } = open();
    const callFor = async (ms: number) => {
      script.mockImplementation(() => new Promise((resolve) => void clock.after(ms, () => resolve('done'))));
      const answer = client.run([]).catch((error: Error) => /\d+/.exec(error.message)![0]);
      await clock.run(ms);
      return answer;
    };
    const answers = [];
    for (const ms of [12_000, 1, 12_000, 1, 12_000]) answers.push(await callFor(ms));
    expect(answers).toEqual(['5000', 'done', '10000', 'done', 'done']);
    await clock.run(59_999);
    expect(await callFor(30_000)).toBe('24000');
    await clock.run(54_000);
    expect(await callFor(6000)).toBe('5000');
  });

  it('connects with credentials and TLS, and unrefs the socket', async () => {
    const { client, clients } = open('redis://a:1/2', { username: 'a@b', password: 'c/%' });
    await client.run([]);
    expect(clients[0]!.args).toMatchObject(['redis://a%40b:c%2F%25@a:1/2', { tls: { servername: 'cache' } }]);
    expect(clients[0]!.stream.unref).toHaveBeenCalled();
  });

  it('disables maintenance notifications, on which the driver would replace its socket', async () => {
    const { client, clients } = open();
    await client.run([]);
    expect(clients[0]!.args[1]).toMatchObject({ maintNotifications: 'disabled' });
  });

  it('uses only `sentinelPassword` for sentinels', () => {
    const { address } = open('redis+sentinel://s/main', { password: 'a', sentinelPassword: 'b' }).settings;
    expect([address.urlOf('p'), ...address.sentinelUrlsOf('s')]).toEqual(['redis://:a@p', 'redis://:b@s']);
  });

  it('adds a hash tag to the prefix only in cluster mode', () => {
    expect([open().settings.prefix, open('redis+cluster://a').settings.prefix]).toEqual([
      'quorate:',
      'quorate:{quorate:}',
    ]);
  });

  it('sends nothing for a call that is aborted while connecting', async () => {
    const { client, script, clock } = open();
    const call = new AbortController();
    const running = client.run([], call.signal);
    call.abort();
    await expect(running).rejects.toThrow();
    await clock.run(1);
    expect(script).not.toHaveBeenCalled();
  });

  it('reports a server without an append-only file', async () => {
    expect(await open().client.findDataLossRisks('jobs')).toEqual([expect.stringContaining('appendonly no')]);
  });

  it('refuses writes until the server has no eviction policy', async () => {
    const { client, clients } = open();
    await client.findDataLossRisks('jobs');
    const write = () => client.unlessEvicting('jobs', undefined, async () => 'written');
    await expect(write()).rejects.toMatchObject({ code: 'wrong-server' });
    vi.spyOn(clients[0]!, 'info').mockResolvedValue('maxmemory:9\nmaxmemory_policy:noeviction' as never);
    expect(await write()).toBe('written');
  });

  it('notifies active listeners of messages, disconnects and reconnects', async () => {
    const { client, clients, clock, subscribe } = open();
    const gone = vi.fn();
    const heard: unknown[] = [];
    client.listen(gone)();
    await clock.run(300);
    client.listen((message) => heard.push(message));
    await clock.run(1);
    clients[0]!.emit('message', 'first', 'a');
    clients[0]!.disconnect();
    await clock.run(1500);
    clients[1]!.emit('message', 'first', 'b');
    expect(heard).toEqual([null, 'a', null, null, 'b']);
    expect(subscribe.mock.calls).toEqual([['first'], ['first']]);
    expect(gone).not.toHaveBeenCalled();
  });

  it('closes all connections on close()', async () => {
    const { client, clients } = open();
    client.listen(() => {});
    await client.run([]);
    client.close();
    await expect(client.run([])).rejects.toMatchObject({ code: 'closed' });
    expect(clients.map(({ isEnded }) => isEnded)).toEqual([true, true]);
  });
});

it('`closeWhenIdle` closes a Redis connection when its last call finishes', async () => {
  const { dial, clients } = open();
  const connection = new Connection(dial);
  const replies = [Promise.withResolvers<void>(), Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const calls = replies.map(({ promise }) => connection.run(undefined, () => promise));
  connection.closeWhenIdle();
  for (const [at, { resolve }] of replies.entries()) {
    resolve();
    await calls[at];
    expect(clients[0]!.isEnded).toBe(at === 2);
  }
});

it.each([
  ['NOPERM no channels', 60_000, 1],
  ['Connection is closed.', 1000, 0],
])('a subscription that fails with "%s" is retried after %i ms', async (message, ms, reports) => {
  const { dial, clock, clients, subscribe } = open();
  const report = vi.fn();
  const subscription = new Subscription({ clock, open: dial, channels: [], onMessage: () => {}, report });
  subscribe.mockRejectedValueOnce(new Error(message));
  const counts = [];
  for (const step of [ms - 1, 1, ms, 1]) {
    subscription.ensureSubscribed();
    counts.push(clients.length);
    await clock.run(step);
  }
  expect(counts).toEqual([1, 1, 2, 2]);
  expect(report).toHaveBeenCalledTimes(reports);
});

it('withScopedSignal closes the connection once the callback resolves', async () => {
  expect(await withScopedSignal(new AbortController().signal, open().dial)).toMatchObject({ isEnded: true });
});

it('`redirectOf` parses a MOVED error that has an IPv6 address or only a port', () => {
  expect(['MOVED 1 ::1:7', 'MOVED 1 :7'].map((words) => redirectOf(new Error(words), 'a1:63')?.host)).toEqual([
    '[::1]:7',
    'a1:7',
  ]);
});

it("`redisError` removes command arguments from the error's message and cause", () => {
  const error = redisError(
    Object.assign(new Error('ERR unknown command, with args beginning with: secret'), { command: 'secret' }),
    'failed',
  );
  expect(error.message + JSON.stringify(error.cause)).not.toContain('secret');
});

it('`ScriptClient` rejects with `unauthorized` when its script lacks permission for a command', async () => {
  const { client, script } = open();
  script.mockRejectedValue(new Error('NORIGHT ZADD; script: 0f'));
  await expect(client.run([])).rejects.toMatchObject({
    code: 'unauthorized',
    message: expect.stringContaining('ZADD'),
  });
});

it('`findDataLossRisks` returns nothing for a server with AOF enabled and eviction disabled', async () => {
  const { client, clients } = open();
  await client.run([]);
  vi.spyOn(clients[0]!, 'info').mockResolvedValue('maxmemory:9\nmaxmemory_policy:noeviction\naof_enabled:1' as never);
  expect(await client.findDataLossRisks('jobs')).toEqual([]);
});

it('a Redis `Connection` rejects calls if its socket closed while connecting', async () => {
  const connection = new Connection(async () => ({ status: 'end', once() {} }) as never);
  await expect(connection.run(undefined, async () => {})).rejects.toMatchObject({ outcome: 'failed' });
  expect(connection.acceptsCalls).toBe(false);
});

it('withScopedSignal aborts the scoped signal when the caller aborts', async () => {
  const caller = new AbortController();
  expect(await withScopedSignal(caller.signal, async (signal) => (caller.abort(), signal.aborted))).toBe(true);
});
