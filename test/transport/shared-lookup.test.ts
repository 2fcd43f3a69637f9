import dns, { type LookupAddress } from 'node:dns';
import dnsPromises from 'node:dns/promises';
import { syncBuiltinESMExports } from 'node:module';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { shared } from '../../src/core/copies.ts';
import { openGossipTransport } from '../../src/entries/transport/gossip.ts';
import { openTcpTransport } from '../../src/entries/transport/tcp.ts';
import { openUdpTransport } from '../../src/entries/transport/udp.ts';
import { openWebSocketTransport } from '../../src/entries/transport/websocket/node.ts';
import { MAX_ENTRIES, sharedLookup, SharedLookups } from '../../src/transport/tcp/shared-lookup.ts';
import { nextTurn } from '../support/next-turn.ts';

type Answer = (error: null, addresses: LookupAddress[]) => void;

it.each([
  ['TCP', openTcpTransport],
  ['WebSocket', openWebSocketTransport],
] as const)(
  'repeated %s dials start one DNS lookup, and can use the lookup result of an abandoned dial',
  async (_, open) => {
    await using a = await open({ id: 'a', cluster: 'x', listen: { host: '127.0.0.1', port: 0 } });
    await using b = await open({ id: 'b', cluster: 'x', listen: null, handshakeTimeoutMs: 60_000 });
    const answers: Answer[] = [];
    const hold = (_host: string, _options: unknown, answer: Answer): void => void answers.push(answer);
    const lookup = vi.spyOn(dns, 'lookup').mockImplementation(hold as never);
    onTestFinished(() => lookup.mockRestore());
    for (let dial = 0; dial < 5; dial++) {
      b.setAddress('a', null);
      b.setAddress('a', a.address!.replace('127.0.0.1', 'localhost'));
      await new Promise(setImmediate);
    }
    expect(answers).toHaveLength(1);
    answers[0]!(null, [{ address: '127.0.0.1', family: 4 }]);
    await b.connected('a');
  },
);

/** A resolver whose lookups end when the test says so, and the clock by which they are timed. */
function standInResolver() {
  const pending: { host: string; end: (isFound: boolean) => void }[] = [];
  let now = performance.now();
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now);
  const start = (host: string): Promise<string> =>
    new Promise((resolve, reject) =>
      pending.push({ host, end: (isFound) => (isFound ? resolve(host) : reject(new Error('not found'))) }),
    );
  const end = async (host: string, isFound: boolean, afterMs = 0): Promise<void> => {
    now += afterMs;
    expect(running()).toContain(host);
    pending.splice(running().indexOf(host), 1)[0]!.end(isFound);
    await nextTurn();
  };
  const running = (): string[] => pending.map(({ host }) => host);
  const owners: SharedLookups<string>[] = [];
  const open = () => {
    const lookups = new SharedLookups<string>();
    owners.push(lookups);
    const ask = (host: string): Promise<unknown> =>
      lookups.lookUp(host, () => start(host)).catch((error: { code?: string }) => error.code);
    return { ask, askAll: (...hosts: string[]) => hosts.map(ask), close: () => lookups.close() };
  };
  /** Makes the names known as dead. */
  const kill = async (...hosts: string[]): Promise<void> => {
    for (const host of hosts) {
      void open().ask(host);
      await end(host, false, 5000);
    }
  };
  // The schedule belongs to the thread, which other tests have used and will use.
  const reset = (): void =>
    Object.values(shared<Record<string, Set<unknown>>>('lookups', {})).forEach((set) => set.clear());
  reset();
  vi.stubEnv('UV_THREADPOOL_SIZE', undefined);
  onTestFinished(() => {
    for (const owner of owners) owner.close();
    reset();
    clock.mockRestore();
    vi.unstubAllEnvs();
  });
  return { start, end, running, open, kill };
}

describe('the lookups of all transports', () => {
  it('run one at a time and in turns for dead names, and at once for a healthy name', async () => {
    const { open, kill, end, running } = standInResolver();
    await kill('x', 'y', 'z');
    const [a, b] = [open(), open()];
    for (const host of ['x', 'y', 'z']) void [a.ask(host), b.ask(host)];
    for (const host of ['x', 'y', 'z', 'x']) {
      const healthy = a.ask('healthy');
      expect(running()).toEqual([host, 'healthy']);
      await end('healthy', true);
      expect(await healthy).toBe('healthy');
      await end(host, false, 5000);
    }
  });

  it('stop treating a name as dead once it is found', async () => {
    const { open, kill, end, running } = standInResolver();
    await kill('x', 'y');
    const [first] = open().askAll('x', 'y');
    await end('x', true);
    expect(await first).toBe('x');
    void open().ask('x');
    expect(running()).toEqual(['y', 'x']);
  });

  it('leave a thread free after the first failure if many names die at once', async () => {
    const { open, end, running } = standInResolver();
    const { ask, askAll } = open();
    void askAll('v', 'w', 'x', 'y', 'z');
    expect(running()).toEqual(['v', 'w']);
    await end('v', false, 5000);
    void ask('v');
    for (const host of ['w', 'x', 'y', 'z', 'v']) {
      expect(running()).toEqual([host]);
      await end(host, false, 5000);
    }
  });

  it('do not queue a name that fails fast behind dead names', async () => {
    const { open, kill, end, running } = standInResolver();
    await kill('x', 'y');
    const { ask, askAll } = open();
    void askAll('x', 'y');
    for (let round = 0; round < 3; round++) {
      void ask('unknown');
      expect(running()).toEqual(['x', 'unknown']);
      await end('unknown', false, 249);
    }
  });

  it('give a dead name its turn while other lookups never pause', async () => {
    const { open, kill, end, running } = standInResolver();
    await kill('x');
    const { ask, askAll } = open();
    void askAll('p', 'q', 'x');
    for (let round = 0; round < 40 && !running().includes('x'); round++) {
      const host = running()[0]!;
      await end(host, true);
      void ask(host);
    }
    expect(running()).toContain('x');
  });

  it('pass a slow failure of `dns.lookup` to each caller, and then treat the name as dead', async () => {
    const { start, open, kill, end, running } = standInResolver();
    const hold = (host: string, _options: unknown, done: () => void): void => void start(host).catch(done);
    const spy = vi.spyOn(dns, 'lookup').mockImplementation(hold as never);
    onTestFinished(() => spy.mockRestore());
    await kill('y');
    const [lookup, done] = [sharedLookup(), vi.fn()];
    for (let caller = 0; caller < 2; caller++) lookup('x', {}, done);
    await end('x', false, 5000);
    expect(done.mock.calls.map(([error]) => String(error))).toEqual(['Error: not found', 'Error: not found']);
    void open().askAll('y', 'x');
    expect(running()).toEqual(['y']);
  });

  it("start another transport's queued lookup when the transport that fills the threads closes", () => {
    const { open, running } = standInResolver();
    const [a, b] = [open(), open()];
    void [a.askAll('p', 'q', 'r'), b.ask('s')];
    a.close();
    expect(running()).toEqual(['p', 'q', 's']);
  });

  it('give a name only one thread, however many transports ask for it', () => {
    const { open, running } = standInResolver();
    void [open().ask('x'), open().ask('x'), open().ask('healthy')];
    expect(running()).toEqual(['x', 'healthy']);
  });

  it('do not treat a name as dead if it is found slowly', async () => {
    const { open, kill, end, running } = standInResolver();
    await kill('x');
    const { ask, askAll } = open();
    void askAll('x', 'slow');
    await end('slow', true, 5000);
    void ask('slow');
    expect(running()).toEqual(['x', 'slow']);
  });

  it('do not hold back a healthy name because a dead name has failed again', async () => {
    const { open, kill, end, running } = standInResolver();
    await kill('x');
    void open().askAll('x', 'p', 'q');
    await end('x', false, 5000);
    expect(running()).toEqual(['p', 'q']);
  });

  it('stop holding back a name once another transport has found it', async () => {
    const { open, end, running } = standInResolver();
    void [open().askAll('x', 'healthy', 'y'), open().ask('healthy')];
    await end('x', false, 5000);
    await end('healthy', true);
    expect(running()).toContain('healthy');
  });

  it('never give dead names the last thread while other lookups never pause', async () => {
    const { open, kill, end, running } = standInResolver();
    await kill('x', 'y');
    const { ask, askAll } = open();
    void askAll('x', 'y', 'p', 'q');
    for (let round = 0; round < 40; round++) {
      const host = round % 2 === 0 ? 'p' : 'q';
      expect(running()).toEqual(['x', host]);
      await end(host, true);
      void ask(host);
    }
  });

  it('look up a dead name if the pool has only one thread', async () => {
    const { open, kill, running } = standInResolver();
    await kill('x');
    vi.stubEnv('UV_THREADPOOL_SIZE', '1');
    void open().ask('x');
    expect(running()).toEqual(['x']);
  });

  it('use more threads if the pool has more', () => {
    const { open, running } = standInResolver();
    vi.stubEnv('UV_THREADPOOL_SIZE', '8');
    void open().askAll('u', 'v', 'w', 'x', 'y');
    expect(running()).toHaveLength(4);
  });

  it('use all threads but one for dead names', async () => {
    const { open, kill, running } = standInResolver();
    await kill('v', 'w', 'x', 'y', 'z');
    vi.stubEnv('UV_THREADPOOL_SIZE', '8');
    void open().askAll('v', 'w', 'x', 'y', 'z');
    expect(running()).toEqual(['v', 'w', 'x']);
  });

  it('refuse callers and names beyond the limit', async () => {
    const { open } = standInResolver();
    const { ask, close } = open();
    const callers = Array.from({ length: MAX_ENTRIES + 1 }, () => ask('x'));
    const names = Array.from({ length: MAX_ENTRIES + 2 }, (_, index) => ask(`host-${index}`));
    close();
    const results = await Promise.all([callers[0], callers[1], names.at(-2), names.at(-1), ask('y')]);
    expect(results).toEqual(['overloaded', 'closed', 'closed', 'overloaded', 'closed']);
  });

  it.each([
    ['TCP', openTcpTransport, ''],
    ['WebSocket', openWebSocketTransport, 'ws://'],
    ['UDP', openUdpTransport, ''],
    ['gossip', openGossipTransport, ''],
  ] as const)('include those of %s, whose queued lookups never run after `close`', async (_, open, scheme) => {
    const onError = vi.fn();
    await using transport = await open({ id: 'a', cluster: 'x', listen: { host: '127.0.0.1', port: 0 }, onError });
    const { start, kill, end, running } = standInResolver();
    const hold = (host: string, _options: unknown, done: () => void): void => void start(host).catch(done);
    const spies = [
      vi.spyOn(dns, 'lookup').mockImplementation(hold as never),
      vi.spyOn(dnsPromises, 'lookup').mockImplementation(start as never),
    ];
    syncBuiltinESMExports();
    onTestFinished(() => (spies.forEach((spy) => spy.mockRestore()), syncBuiltinESMExports()));
    await kill('x.test', 'y.test', 'z.test');
    for (const id of ['x', 'y', 'z']) transport.setAddress(id, `${scheme}${id}.test:1`);
    await nextTurn();
    expect(running()).toEqual(['x.test']);
    await transport.close();
    await end('x.test', false, 5000);
    expect([running(), onError.mock.calls]).toEqual([[], []]);
  });
});
