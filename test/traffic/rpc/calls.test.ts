import { getEventListeners } from 'node:events';
import { describe, expect, it } from 'vitest';
import { QuorateError, type StandardSchema } from '../../../src/entries/core.ts';
import { RequestError } from '../../../src/entries/host.ts';
import { defineService, implement, method, type, type CallContext } from '../../../src/entries/rpc.ts';
import { Scene } from './scene.ts';

/** A schema that parses a string of digits into a number, synchronously or, with `later`, asynchronously. */
function digits(later = false): StandardSchema<string, number> {
  const validate = (value: unknown): { value: number } | { issues: { message: string; path: string[] }[] } =>
    typeof value === 'string' && /^\d+$/.test(value)
      ? { value: Number(value) }
      : { issues: [{ message: 'must be digits', path: ['amount'] }] };
  // A bare thenable, as another promise library might return.
  const thenable = (value: unknown): never =>
    ({ then: (resolve: (result: unknown) => void) => resolve(validate(value)) }) as never;
  return { '~standard': { version: 1, vendor: 'test', validate: later ? thenable : validate } };
}

const math = defineService('math', {
  double: method({ input: digits(), output: digits() }),
  doubleLater: method({ input: digits(true), output: digits(true) }),
  say: method({ input: type<string>(), output: type<string>() }),
  ping: method(),
});

const never = (): Promise<never> => new Promise(() => {});

async function scene(say: (input: string, context: CallContext) => string | Promise<string> = (text) => text) {
  const time = new Scene();
  const errors: unknown[] = [];
  const double = (value: number): string => `${2 * value}`;
  const handlers = { double, doubleLater: double, say, ping: () => {} };
  const server = await time.server('server', implement(math, handlers), { onError: (error) => errors.push(error) });
  const client = (await time.client(['server'])).service(math);
  return { time, server, client, errors };
}

describe('a call', () => {
  it('has its input checked by the server and its output by the client', async () => {
    const { time, client } = await scene();
    expect(await time.settled(client.double('21'))).toBe(42);
    expect(await time.settled(client.doubleLater('21'))).toBe(42);
  });

  it('needs no input when the method has none', async () => {
    const { time, client } = await scene();
    expect(await time.settled(client.ping())).toBeUndefined();
  });

  it.each(['double', 'doubleLater'] as const)(
    'is refused with `invalid-input` if its input fails validation: %s',
    async (name) => {
      const { time, client } = await scene();
      expect(await time.rejection(client[name]('x'))).toMatchObject({
        code: 'invalid-input',
        outcome: 'failed',
        message: expect.stringContaining('amount: must be digits'),
        details: { issues: [{ message: 'must be digits', path: ['amount'] }] },
      });
    },
  );

  it('has the outcome `unknown` if its output fails validation', async () => {
    const time = new Scene();
    const handlers = { double: () => 'x', doubleLater: () => 'x', say: () => '', ping: () => {} };
    await time.server('server', implement(math, handlers), { onError() {} });
    const client = (await time.client(['server'])).service(math);
    expect(await time.rejection(client.double('1'))).toMatchObject({ code: 'internal', outcome: 'unknown' });
  });

  it('fails with `unknown-method` and no effect if the server lacks the method', async () => {
    const { time } = await scene();
    const other = defineService('other', { get: method() });
    const client = (await time.client(['server'], { transport: time.transport('b'), maxAttempts: 1 })).service(other);
    expect(await time.rejection(client.get())).toMatchObject({ code: 'unknown-method', outcome: 'failed' });
  });

  it('receives the code, outcome and details of a RequestError thrown by its handler', async () => {
    const { time, client } = await scene(() => {
      throw new RequestError('sold-out', 'none is left', { details: { left: 0 } });
    });
    const error = await time.rejection(client.say('a'));
    expect(error).toMatchObject({ code: 'sold-out', outcome: 'failed', message: 'none is left', details: { left: 0 } });
  });

  it("receives `internal` for an unexpected error, whose message goes only to the server's onError", async () => {
    const bug = new TypeError('password');
    const { time, client, errors } = await scene(() => Promise.reject(bug));
    const error = await time.rejection(client.say('a'));
    expect(error).toMatchObject({
      code: 'internal',
      outcome: 'unknown',
      message: expect.not.stringContaining('password'),
    });
    expect(errors).toEqual([bug]);
  });

  it("has the outcome `unknown` when its handler lets another component's error escape", async () => {
    const { time, client } = await scene(() => {
      // This error's outcome describes the lock, not the whole call.
      throw new QuorateError('overloaded', 'a lock was not free');
    });
    expect(await time.rejection(client.say('a'))).toMatchObject({ code: 'overloaded', outcome: 'unknown' });
  });
});

describe('the deadline of a call', () => {
  it('is exposed to the handler as a decreasing `timeLeftMs`', async () => {
    let left: readonly number[] = [];
    const { time, client } = await scene(async (text, context) => {
      left = [context.timeLeftMs];
      await time.clock.run(100);
      left = [...left, context.timeLeftMs];
      return text;
    });
    await time.settled(client.say('a', { timeoutMs: 1000 }));
    expect(left).toEqual([1000, 900]);
  });

  it('causes no server error when it aborts the handler', async () => {
    let stopped = false;
    const { time, client, errors } = await scene(
      (_, { signal }) =>
        new Promise((_resolve, reject) => {
          signal.addEventListener('abort', () => {
            stopped = true;
            reject(new DOMException('stopped', 'AbortError'));
          });
        }),
    );
    await time.rejection(client.say('a', { timeoutMs: 100 }));
    await time.until(() => stopped);
    await time.clock.run(10);
    expect(errors).toEqual([]);
  });

  it("aborts the handler's signal even if the caller's cancellation message is lost", async () => {
    let signal: AbortSignal | undefined;
    const { time, client } = await scene((_, context) => {
      signal = context.signal;
      time.network.disconnect('client', 'server');
      return never();
    });
    const call = time.rejection(client.say('a', { timeoutMs: 100 }));
    await time.until(() => signal !== undefined);
    await time.clock.run(200);
    expect(signal!.aborted).toBe(true);
    await call;
  });

  it("is the earlier of its own and its parent call's deadline", async () => {
    const left: number[] = [];
    const time = new Scene();
    const inner = implement(math, {
      double: () => '0',
      doubleLater: () => '0',
      ping: () => {},
      say: (text, context) => {
        left.push(context.timeLeftMs);
        return text;
      },
    });
    await time.server('inner', inner);
    const further = (await time.client(['inner'], { transport: time.transport('outer-client') })).service(math);
    const outer = defineService('outer', { run: method() });
    const run = async (_: void, context: CallContext): Promise<void> => {
      await further.say('own', { within: context, timeoutMs: 50 });
      await further.say('outer', { within: context, timeoutMs: 5000 });
      await further.say('outlives it', { within: { metadata: context.metadata }, timeoutMs: 5000 });
    };
    await time.server('outer', implement(outer, { run }));
    const client = (await time.client(['outer'])).service(outer);
    await time.settled(client.run(undefined, { timeoutMs: 1000 }));
    expect(left[0]).toBe(50);
    expect(left[1]).toBeGreaterThan(900);
    expect(left[1]).toBeLessThanOrEqual(1000);
    expect(left[2]).toBe(5000);
  });

  it('fails the call without effect if it has already passed', async () => {
    const { time, client } = await scene();
    const error = await time.rejection(client.say('a', { within: { timeLeftMs: 0 } }));
    expect(error).toMatchObject({ code: 'timeout', outcome: 'failed' });
  });

  it("aborts the handler's signal when it passes", async () => {
    let reason: unknown;
    const { time, client } = await scene((_, { signal }) => {
      signal.addEventListener('abort', () => void (reason = signal.reason));
      return never();
    });
    expect(await time.rejection(client.say('a', { timeoutMs: 100 }))).toMatchObject({ code: 'timeout' });
    await time.clock.run(10);
    expect(reason).toBeDefined();
  });
});

describe('call cancellation', () => {
  it("a call rejects when either its own signal or its parent call's signal aborts", async () => {
    const { time, client } = await scene(never);
    for (const which of [0, 1]) {
      const controllers = [new AbortController(), new AbortController()] as const;
      const [signal, outer] = [controllers[0].signal, controllers[1].signal];
      const call = time.rejection(client.say('a', { signal, within: { signal: outer } }));
      controllers[which]!.abort(new Error('enough'));
      expect(await call).toEqual(new Error('enough'));
    }
  });

  it('finished calls leave no listeners or references on a long-lived signal', async () => {
    const { time, client } = await scene((text) => text);
    const { signal } = new AbortController();
    for (let i = 0; i < 3; i++)
      await time.settled(client.say('a', { signal, within: { signal: new AbortController().signal } }));
    const kept = Object.getOwnPropertySymbols(signal).map((key) => (signal as never)[key] as unknown);
    expect(kept.filter((one) => (Object(one) as Partial<Set<unknown>>).size! > 0)).toEqual([]);
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  it('cancelling a call aborts the signals of all downstream handlers', async () => {
    const ended: string[] = [];
    const { time, client } = await scene((text, { signal }) => {
      signal.addEventListener('abort', () => ended.push(text));
      return never();
    });
    const relay = defineService('relay', { say: method({ input: type<string>() }) });
    const say = async (text: string, context: CallContext): Promise<void> => {
      context.signal.addEventListener('abort', () => ended.push('relay'));
      await client.say(text, { within: context });
    };
    await time.server('relay', implement(relay, { say }));
    const far = (await time.client(['relay'], { transport: time.transport('far') })).service(relay);
    const controller = new AbortController();
    const call = time.rejection(far.say('inner', { signal: controller.signal }));
    await time.clock.run(10);
    controller.abort(new Error('enough'));
    expect(await call).toEqual(new Error('enough'));
    await time.clock.run(10);
    expect(ended.sort()).toEqual(['inner', 'relay']);
  });
});

describe('metadata', () => {
  it('propagates to nested calls only if its name starts with `global-`', async () => {
    const seen: unknown[] = [];
    const { time, client } = await scene((text, { metadata }) => {
      seen.push(metadata);
      return text;
    });
    const relay = defineService('relay', { run: method() });
    const run = async (_: void, context: CallContext): Promise<void> => {
      await client.say('', { within: context, metadata: { own: '1' } });
    };
    await time.server('relay', implement(relay, { run }));
    const far = (await time.client(['relay'], { transport: time.transport('far') })).service(relay);
    await time.settled(far.run(undefined, { metadata: { authorization: 'secret', 'global-tenant': 't' } }));
    expect(seen).toEqual([{ own: '1', 'global-tenant': 't' }]);
  });

  it('is validated even if metadata with the same serialized form was sent before', async () => {
    const { time, client } = await scene((text) => text);
    await time.settled(client.say('a', { metadata: { name: 'x', user: 'admin' } }));
    const error = await time.rejection(client.say('a', { metadata: { name: 'x\nuser:admin' } }));
    expect(error).toMatchObject({ code: 'invalid-option' });
  });

  it.each([
    ['a name in capitals', { Authorization: 'x' }, 'a name in metadata'],
    ['a name with a value in it', { 'user:admin': 'x' }, 'a name in metadata'],
    ['another name in a value', { name: 'x\nuser:admin' }, 'metadata.name'],
    ['text that is not ASCII', { name: 'Zoë' }, 'metadata.name'],
    ['more than 8192 characters', { a: 'x'.repeat(8192) }, '8192 characters'],
  ])('is refused when it has %s', async (_, metadata, message) => {
    const { time, client } = await scene();
    const error = await time.rejection(client.say('a', { metadata }));
    expect(error).toMatchObject({ code: 'invalid-option', message: expect.stringContaining(message) });
  });
});

describe('a request that is not a call', () => {
  it.each([
    [null],
    [[]],
    [[1, null, 1]],
    [['math/say', '', 'soon']],
    [['math/say', '', 1, { id: -1 }]],
    [['constructor', '', 1]],
  ])('is refused: %j', async (body) => {
    const { time } = await scene();
    const { openRequests } = await import('../../../src/entries/host.ts');
    const requests = openRequests(time.transport('stranger').channel('rpc'), { clock: time.clock });
    await time.clock.run(0);
    const error = await time.rejection(requests.request('server', body));
    expect(error).toMatchObject({ code: expect.stringMatching(/malformed|unknown-method/), outcome: 'failed' });
  });
});
