/** One caller cannot exhaust a server with 128 MiB of heap and default options, on any protocol or codec. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { systemClock } from '../../../src/entries/core.ts';
import { defineService, method, type, type RequestError } from '../../../src/entries/rpc.ts';
import { budget } from '../../support/budget.ts';
import { connect, KINDS, WAYS, type Addresses, type Caller, type Kind, type Way } from './ways.ts';

const MIB = 1 << 20;
const MAX_BYTES = { 'a transport': 8 * MIB, 'plain HTTP': MIB, Connect: MIB, gRPC: 4 * MIB };
const MAX_CALLS = 10_000;

const methods = Object.fromEntries(
  Object.entries(KINDS).map(([kind, stream]) => [kind, method({ input: type(), output: type(), stream })]),
);
const [rows, checked] = [defineService('Rows', methods), defineService('Checked', methods)];

const times = <Item>(length: number, make: (index: number) => Item) =>
  Array.from({ length }, (_, index) => make(index));
const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'ok',
    (error: RequestError) => error.code,
  );

async function startServer() {
  const child = fork(new URL('small-heap-server.ts', import.meta.url), {
    execArgv: ['--max-old-space-size=128'],
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  });
  let stderr = '';
  child.stderr!.on('data', (text) => (stderr += text));
  const died = once(child, 'close').then(() => Promise.reject(new Error(`the server died: ${stderr.slice(0, 1000)}`)));
  const reply = async <Reply>() => ((await Promise.race([once(child, 'message'), died])) as [Reply])[0];
  const addresses = await reply<Addresses>();
  const ask = (message: 'count' | 'release') => (child.send(message, () => {}), reply<{ held: number }>());
  return { addresses, ask, stop: () => void child.kill('SIGKILL') };
}

/** The gate tries each protocol with one codec, and each codec on one protocol. */
const SOME_WAYS = WAYS.filter(([protocol, codec]) => protocol === 'gRPC' || codec === 'MessagePack');

describe.each(budget(SOME_WAYS, WAYS))('over %s with %s', (...way: Way) => {
  const maxBytes = MAX_BYTES[way[0]];
  /** How many empty objects fit into a message. Plain HTTP sends the items of streams as JSON. */
  const maxObjects = (kind: Kind): number => {
    const codec = way[0] === 'plain HTTP' && kind !== 'one' ? 'JSON' : way[1];
    return Math.min(
      Math.floor((maxBytes - 1000) / { MessagePack: 1, Protobuf: 2, JSON: 3 }[codec]),
      codec === 'MessagePack' ? MIB - 100 : 1_500_000,
    );
  };
  let server: Awaited<ReturnType<typeof startServer>>;
  beforeAll(async () => void (server = await startServer()));
  afterAll(() => server.stop());

  async function open(service = rows): Promise<Caller> {
    const caller = await connect(way, server.addresses, service);
    onTestFinished(() => caller[Symbol.asyncDispose]());
    return caller;
  }

  async function expectServing(): Promise<void> {
    expect(await (await open()).call('one', { name: 'ping' })).toMatchObject([{ name: 'ping' }]);
  }

  /**
   * Starts calls that the server holds, in waves, until it refuses one. Then runs `meanwhile`, and lets the calls end.
   * Returns the number of calls that were held, and the codes of the refusals.
   */
  async function fill(call: () => Promise<unknown>, wave: number, meanwhile = expectServing) {
    const [calls, refusals] = [[] as Promise<void>[], [] as string[]];
    let [held, isReleased] = [0, false];
    const record = (code: string): void => void (isReleased ? expect(code).toBe('ok') : refusals.push(code));
    while (refusals.length === 0) {
      expect(calls.length).toBeLessThanOrEqual(MAX_CALLS);
      calls.push(...times(wave, () => codeOf(call()).then(record)));
      // Not `until`, which would hide the death of the server.
      while ((held = (await server.ask('count')).held) + refusals.length < calls.length)
        await sleepInBackground(systemClock, 10);
    }
    await meanwhile();
    isReleased = true;
    await server.ask('release');
    await Promise.all(calls);
    return { held, codes: [...new Set(refusals)] };
  }

  it('serves a call just within the size limit, and refuses one just past it', async () => {
    const caller = await open();
    const send = (bytes: number) => codeOf(caller.call('one', { name: 'x'.repeat(bytes) }));
    expect([await send(maxBytes - 1000), await send(maxBytes + 1)]).toEqual(['ok', 'too-large']);
    await expectServing();
  });

  describe.each(['one', 'up'] as const)('in `%s`', (kind) => {
    it.each([1, 1 / 16])('refuses inputs that are expensive to decode (%d of the size limit)', async (share) => {
      const caller = await open();
      const input = { name: 'hold', rows: times(Math.floor(share * maxObjects(kind)), () => ({})) };
      const { codes } = await fill(() => caller.call(kind, input), 2);
      expect(['too-large', 'overloaded']).toEqual(expect.arrayContaining(codes));
    });

    it('refuses invalid inputs of any size with a short error', async () => {
      const caller = await open(checked);
      const codes = new Set<string>();
      for (let count = maxObjects(kind); count > 5000; count = Math.floor(count / 3)) {
        const call = caller.call(kind, { name: '', rows: times(count, () => ({})) });
        const error = (await call.catch((thrown: unknown) => thrown)) as RequestError;
        expect(JSON.stringify([error.message, error.details]).length).toBeLessThan(16_384);
        codes.add(error.code);
      }
      expect([...codes].filter((code) => code !== 'overloaded')).toEqual(['too-large', 'invalid-input']);
      await expectServing();
    });

    it('refuses slow calls once their inputs fill a part of the heap', async () => {
      const caller = await open();
      const input = { name: 'hold'.padEnd(MIB / 2, 'x') };
      expect(await fill(() => caller.call(kind, input), 4)).toEqual({
        held: expect.toSatisfy((held: number) => held > 40),
        codes: ['overloaded'],
      });
    });
  });

  // The number of open calls does not depend on the codec.
  const countsCalls = way[1] === 'MessagePack';

  it.runIf(countsCalls)('refuses small slow calls beyond its limit, and serves again once they end', async () => {
    const caller = await open();
    const { held, codes } = await fill(
      () => caller.call('one', { name: 'hold' }),
      500,
      async () => {},
    );
    expect([held > 1000, codes]).toEqual([true, ['overloaded']]);
    await expectServing();
  });

  it.runIf(countsCalls)('refuses subscriptions beyond its limit, and still serves single calls', async () => {
    const caller = await open();
    const ping = async () => expect(await codeOf(caller.call('one', { name: 'ping' }))).toBe('ok');
    const { held, codes } = await fill(() => caller.call('down', { name: 'hold' }), 500, ping);
    expect([held > 1000, codes]).toEqual([true, ['overloaded']]);
  });
});
