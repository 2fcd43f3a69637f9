/** One table of cases for all RPC protocols. A case skips a protocol only if that protocol cannot express it. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { IncomingMessage } from 'node:http';
import { describe, expect, it } from 'vitest';
import { resetWarnings } from '../../../src/core/report.ts';
import { answerMetadata, RequestError, setCookie, type CallContext } from '../../../src/entries/rpc.ts';
import { until } from '../../support/until.ts';
import { scene, type EchoHandlers } from './connect/scene.ts';
import { drain } from './grpc/client-scene.ts';
import { protocols, type Limits } from './protocols.ts';

const NUMBERS = Array.from({ length: 100 }, (_, index) => index);
const COOKIES = ['a=1; Expires=Wed, 21 Oct 2099 07:28:00 GMT', 'b=2; HttpOnly'];

const aborted = async ({ signal }: CallContext) => void (signal.aborted || (await once(signal, 'abort')));

function setHeaders(context: CallContext): void {
  answerMetadata(context).headers['served-by'] = 'one';
  for (const cookie of COOKIES) setCookie(context, cookie);
}

describe.each(Object.entries(protocols))('%s', (name, open) => {
  const [hasHeaders, hasClient] = [name !== 'transport', name !== 'connect'];

  async function serve(handlers: EchoHandlers = {}, limits: Limits = {}) {
    const logged: unknown[] = [];
    const { server } = scene(
      handlers,
      {},
      { log: (...record) => void logged.push(record), onError: (error) => void logged.push(String(error)) },
    );
    const idle = () => until(async () => server.status().running === 0);
    return { ...(await open(server, limits)), idle, logged };
  }

  describe('cancellation', () => {
    it("rejects with the signal's reason, and aborts the handler's signal", async () => {
      const stop = new AbortController();
      const { client, idle } = await serve({ one: (_, context) => (stop.abort(new Error('stop')), aborted(context)) });
      await expect(client.one(1, { signal: stop.signal })).rejects.toThrow('stop');
      await idle();
    });

    it.each(['signal', 'within'])('yields no buffered item after `%s` has aborted', async (option) => {
      const { client, idle } = await serve();
      const stop = new AbortController();
      const { signal } = stop;
      const items = client.down(NUMBERS, option === 'signal' ? { signal } : { within: { signal } });
      await items.next();
      await idle();
      stop.abort(new Error('stop'));
      await expect(items.next()).rejects.toThrow('stop');
    });

    it.runIf(hasClient)('gives the handler no buffered item after the caller has cancelled', async () => {
      const [stop, next] = [new AbortController(), Promise.withResolvers<unknown>()];
      const { client } = await serve({
        async up(items, context) {
          const iterator = items[Symbol.asyncIterator]();
          await iterator.next();
          stop.abort();
          await aborted(context);
          next.resolve(await iterator.next().catch(() => 'stopped'));
        },
      });
      await expect(client.up(NUMBERS, { signal: stop.signal })).rejects.toThrow();
      expect(await next.promise).toBe('stopped');
    });

    it.each(['sold-out', 'timeout'])("yields the items that precede the handler's error %s", async (code) => {
      const { client, idle } = await serve({
        *down() {
          yield* NUMBERS;
          throw new RequestError(code, 'no', { outcome: 'unknown' });
        },
      });
      const items = client.down(null);
      await items.next();
      await idle();
      expect(await drain(items)).toMatchObject({ items: NUMBERS.slice(1), error: { code } });
    });
  });

  describe('deadlines', () => {
    it('tells the handler the timeout, or `Infinity` without one', async () => {
      const { client } = await serve({ one: (_, { timeLeftMs }) => String(Math.ceil(timeLeftMs / 3_600_000)) });
      expect(await client.one(1, { timeoutMs: 7_000_000 })).toBe('2');
      expect(await client.one(1, { timeoutMs: Infinity })).toBe('Infinity');
    });

    it("rejects with `timeout`, and aborts the handler's signal", async () => {
      const { client, idle } = await serve({ one: (_, context) => aborted(context) });
      await client.none(); // connects
      await expect(client.one(1, { timeoutMs: 100 })).rejects.toMatchObject({ code: 'timeout' });
      await idle();
    });

    it.runIf(hasClient)('throws `timeout` from a stream, over a transport after the buffered items', async () => {
      const { client, idle } = await serve({
        async *down(_, context) {
          yield* NUMBERS;
          await aborted(context);
        },
      });
      await client.one(1); // connects
      const items = client.down(null, { timeoutMs: 1000 });
      await items.next();
      await idle();
      await client.one(1); // arrives after the end of the stream
      expect(await drain(items)).toMatchObject({
        ...(name === 'transport' && { items: NUMBERS.slice(1) }),
        error: { code: 'timeout' },
      });
    });
  });

  describe('async context', () => {
    const tenant = new AsyncLocalStorage<string>();

    it.runIf(hasClient)("runs the source of a client stream in its caller's context", async () => {
      const { client } = await serve();
      async function* source() {
        yield tenant.getStore() ?? null;
        yield tenant.getStore() ?? null;
      }
      for (const id of ['ann', 'bob']) {
        expect(await tenant.run(id, () => client.up(source()))).toEqual([id, id]);
        expect(await tenant.run(id, () => drain(client.both(source())))).toEqual({ items: [id, id] });
      }
    });

    it("runs a streaming handler in its middleware's context", async () => {
      const { server } = scene(
        {
          *down() {
            for (let count = 0; count < 2; count++) yield tenant.getStore();
          },
        },
        {},
        { middleware: [(next) => (input, context) => tenant.run(input as string, next, input, context)] },
      );
      const { client } = await open(server, {});
      for (const id of ['ann', 'bob']) expect(await drain(client.down(id))).toEqual({ items: [id, id] });
    });
  });

  describe('headers', () => {
    const expected = hasHeaders ? { 'served-by': 'one', 'set-cookie': COOKIES.join() } : {};

    it('passes the metadata, the address and the request to the handler', async () => {
      const { client } = await serve({
        one: (_, { metadata, remoteAddress = null, request }) => [
          metadata['user'],
          remoteAddress,
          request instanceof IncomingMessage,
        ],
      });
      const output = await client.one(1, { metadata: { user: 'ann' } });
      expect(output).toEqual(['ann', hasHeaders ? '127.0.0.1' : null, name === 'http' || name === 'connect']);
    });

    it.each([false, true])('sends headers and several cookies (call fails: %s)', async (fails) => {
      const { client, headers } = await serve({
        one(_, context) {
          setHeaders(context);
          if (fails) throw new RequestError('sold-out', 'no');
          return 'ok';
        },
      });
      expect(await client.one(1).catch(({ code }: RequestError) => code)).toBe(fails ? 'sold-out' : 'ok');
      expect(headers()).toMatchObject(expected);
    });

    it('sends the headers that a stream sets first, and warns of a late cookie', async () => {
      resetWarnings();
      const { client, headers, logged } = await serve({
        *down(_, context) {
          setHeaders(context);
          yield 1;
          setCookie(context, 'late=1');
        },
      });
      expect(await drain(client.down(null))).toEqual({ items: [1] });
      expect(headers()).toMatchObject(expected);
      expect(JSON.stringify(logged).includes('set-cookie was not sent')).toBe(hasHeaders);
    });

    it('refuses a cookie with a line break', async () => {
      const { client } = await serve({ one: (_, context) => setCookie(context, 'a=1\r\nb: 2') });
      await expect(client.one(1)).rejects.toMatchObject({ code: 'invalid-option' });
    });

    it.runIf(hasHeaders)('replaces an error whose headers are invalid, and reports that', async () => {
      resetWarnings();
      const { client, logged } = await serve({
        one(_, context) {
          answerMetadata(context).headers['bad'] = '\n';
          throw new RequestError('sold-out', 'no');
        },
      });
      await expect(client.one(1)).rejects.toMatchObject({ code: 'internal', outcome: 'failed' });
      expect(JSON.stringify(logged)).toContain('metadata.bad');
    });
  });

  describe('limits', () => {
    it('refuses a call beyond `maxCalls`', async () => {
      const [started, finish] = [Promise.withResolvers<void>(), Promise.withResolvers<unknown>()];
      const { client } = await serve({ one: () => (started.resolve(), finish.promise) }, { maxCalls: 1 });
      const first = client.one(1);
      await started.promise;
      await expect(client.one(2)).rejects.toMatchObject({ code: 'overloaded', outcome: 'failed' });
      finish.resolve(1);
      expect(await first).toBe(1);
    });

    it('refuses an input beyond the size limit, and serves the next call', async () => {
      const { client } = await serve({}, { maxBytes: 1 << 17 });
      await expect(client.one('x'.repeat(1 << 18))).rejects.toMatchObject({ code: 'too-large', outcome: 'failed' });
      expect(await client.one(1)).toBe(1);
    });
  });
});
