import { describe, expect, it } from 'vitest';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { QuorateError, seededRandom } from '../../../src/entries/core.ts';
import type { Policy } from '../../../src/entries/resilience.ts';
import {
  authentication,
  callMetrics,
  defineService,
  implement,
  limited,
  logging,
  method,
  RequestError,
  tracing,
  type,
  type CallContext,
  type CallRecord,
  type Middleware,
  type Span,
} from '../../../src/entries/rpc.ts';
import { uncaughtDuring } from '../../raft/node-cluster.ts';
import { mathScene } from './math-service.ts';
import { Scene } from './scene.ts';

const echo = defineService('echo', { say: method({ input: type<string>(), output: type<string>() }) });

async function scene(
  middleware: readonly Middleware<CallContext>[],
  say: (text: string, context: CallContext) => string | Promise<string> = (text) => text,
) {
  const time = new Scene();
  await time.server('server', implement(echo, { say }), { middleware });
  return { time, client: (await time.client(['server'])).service(echo) };
}

describe('middleware', () => {
  it('runs in list order for the request, and in reverse order for the response', async () => {
    const seen: string[] = [];
    const noted =
      (name: string): Middleware<CallContext> =>
      (next) =>
      async (input, context) => {
        seen.push(`> ${name}`);
        const output = await next(input, context);
        seen.push(`< ${name}`);
        return output;
      };
    const { time, client } = await scene([noted('a'), noted('b')], (text) => {
      seen.push('handler');
      return text;
    });
    await time.settled(client.say('x'));
    expect(seen).toEqual(['> a', '> b', 'handler', '< b', '< a']);
  });

  it('fails the call without effect if it throws before the handler', async () => {
    const refuse: Middleware<CallContext> = () => () => {
      throw new TypeError('a mistake');
    };
    const { time, client } = await scene([refuse]);
    expect(await time.rejection(client.say('x'))).toMatchObject({ code: 'internal', outcome: 'failed' });
  });

  it('fails the call with `invalid-middleware` if it replaces the context', async () => {
    const other: Middleware<CallContext> = (next) => (input, context) => next(input, { ...context });
    const { time, client } = await scene([other]);
    expect(await time.rejection(client.say('x'))).toMatchObject({ code: 'invalid-middleware', outcome: 'failed' });
  });
});

describe('tracing', () => {
  it('gives each hop a span of its own within one trace', async () => {
    const spans: Span[] = [];
    const random = seededRandom(1);
    const time = new Scene();
    const trace = tracing({ onSpan: (span) => spans.push(span), random, clock: time.clock });
    await time.server('inner', implement(echo, { say: (text) => text }), { middleware: [trace] });
    const inner = (await time.client(['inner'], { transport: time.transport('relay') })).service(echo);
    const say = (text: string, context: CallContext): Promise<string> => inner.say(text, { within: context });
    await time.server('outer', implement(echo, { say }), { middleware: [trace] });
    const client = (await time.client(['outer'])).service(echo);
    await time.settled(client.say('x'));
    const [second, first] = spans;
    expect(first).toMatchObject({ name: 'echo/say', parentId: null, durationMs: 2, error: undefined });
    expect(second).toMatchObject({ traceId: first!.traceId, parentId: first!.spanId });
    expect(second!.spanId).not.toBe(first!.spanId);
  });

  it('drops tracestate when traceparent is invalid', async () => {
    let seen: unknown;
    const { time, client } = await scene([tracing()], (text, { metadata }) => {
      seen = metadata;
      return text;
    });
    await time.settled(client.say('x', { metadata: { traceparent: 'x', tracestate: 'a=1' } }));
    expect(seen).toEqual({ traceparent: expect.stringMatching(/^00-[0-9a-f]{32}-[0-9a-f]{16}-03$/) });
  });
});

describe('logging', () => {
  it('writes a record when a call ends, with the code of its error', async () => {
    const records: CallRecord[] = [];
    const error = new QuorateError('sold-out', 'none is left');
    const time = new Scene();
    const say = async (text: string): Promise<string> => {
      await sleepInBackground(time.clock, 5);
      if (text === 'bad') throw error;
      return text;
    };
    const middleware = [logging((record) => records.push(record), { clock: time.clock })];
    await time.server('server', implement(echo, { say }), { middleware });
    const client = (await time.client(['server'])).service(echo);
    await time.settled(client.say('good', { metadata: { authorization: 'secret' } }));
    await time.rejection(client.say('bad'));
    expect(records).toEqual([
      { service: 'echo', method: 'say', code: 'ok', durationMs: 5 },
      { service: 'echo', method: 'say', code: 'sold-out', durationMs: 5, error, message: 'none is left' },
    ]);
  });

  it('logs a call that rejects with undefined as `internal`', async () => {
    const records: CallRecord[] = [];
    const { time, client } = await scene([logging((record) => records.push(record))], () => Promise.reject());
    await time.rejection(client.say('x'));
    expect(records).toMatchObject([{ code: 'internal', error: null }]);
  });

  it('lets a call succeed even if the log function throws', async () => {
    const write = (): never => {
      throw new Error('disk full');
    };
    const { time, client } = await scene([logging(write)]);
    const uncaught = await uncaughtDuring(async () => expect(await time.settled(client.say('x'))).toBe('x'));
    expect(uncaught).toMatchObject([{ message: 'disk full' }]);
  });
});

describe('callMetrics', () => {
  it('counts calls, errors and durations by method', async () => {
    const time = new Scene();
    const metrics = callMetrics({ clock: time.clock });
    const say = async (text: string): Promise<string> => {
      await sleepInBackground(time.clock, Number(text));
      if (text === '20') throw new QuorateError('late', 'too late');
      return text;
    };
    await time.server('server', implement(echo, { say }), { middleware: [metrics] });
    const client = (await time.client(['server'])).service(echo);
    for (const ms of ['1', '3', '20']) await time.settled(client.say(ms).catch(() => {}));
    const within = [0, 1, 1, 2, 2, 3, 3, 3, 3, 3, 3, 3, 3, 3];
    expect(metrics.status()).toEqual({
      'echo/say': { running: 0, calls: 3, totalMs: 24, errors: { late: 1 }, within },
    });
  });

  it('tracks at most 64 error codes, and counts the rest as `other`', async () => {
    const metrics = callMetrics();
    const run = metrics((input) => {
      throw new QuorateError(`code-${String(input)}`, '');
    });
    const call = { service: 'a', method: 'b', metadata: {} };
    for (let i = 0; i < 100; i++) expect(() => run(i, call)).toThrow();
    const { errors } = metrics.status()['a/b']!;
    expect(Object.keys(errors)).toHaveLength(65);
    expect(errors.other).toBe(36);
  });
});

describe('authentication', () => {
  const users = authentication(({ metadata }) => {
    return metadata.authorization === 'a' ? { name: 'Ada' } : null;
  });

  it("gives handlers the caller's identity", async () => {
    const { time, client } = await scene([users], (_, context) => users.of(context).name);
    expect(await time.settled(client.say('', { metadata: { authorization: 'a' } }))).toBe('Ada');
  });

  it.each([undefined, 'b'])(
    'refuses an unauthenticated call before the handler runs (authorization: %s)',
    async (authorization) => {
      const { time, client } = await scene([users], () => expect.unreachable());
      const metadata = authorization === undefined ? {} : { authorization };
      const error = await time.rejection(client.say('', { metadata }));
      expect(error).toMatchObject({
        code: 'unauthenticated',
        outcome: 'failed',
        message: expect.not.stringContaining('pass'),
      });
    },
  );
});

describe('limited', () => {
  it('runs calls through a policy with their key and priority, and passes on its refusals', async () => {
    const asked: unknown[] = [];
    const policy: Policy = {
      run: async (task, options) => {
        asked.push([options?.key, options?.priority]);
        if (options?.key === 'b') throw new QuorateError('rate-limited', 'too many calls');
        return task(options?.signal);
      },
    };
    const limit = limited(policy, { key: ({ metadata }) => metadata.user!, priority: () => 3 });
    const { time, client } = await scene([limit]);
    expect(await time.settled(client.say('x', { metadata: { user: 'a' } }))).toBe('x');
    const error = await time.rejection(client.say('x', { metadata: { user: 'b' } }));
    expect(error).toMatchObject({ code: 'rate-limited', outcome: 'failed' });
    expect(asked).toEqual([
      ['a', 3],
      ['b', 3],
    ]);
  });
});

describe('asynchronous authentication', () => {
  const users = authentication(async ({ metadata: { user } }) => {
    if (user === 'broken') throw new Error('password');
    if (user === 'banned') throw new RequestError('permission-denied', 'no');
    return user;
  });

  it.each([
    [{ user: 'ada' }, 'ada'],
    [{}, 'unauthenticated'],
    [{ user: 'broken' }, 'internal'],
    [{ user: 'banned' }, 'permission-denied'],
  ])('a call with the metadata %j results in %s', async (metadata, expected) => {
    const { time, echo } = await mathScene(
      { echo: (_, context) => users.of(context) },
      { middleware: [users], onError() {} },
    );
    expect(await time.settled(echo(1, { metadata }).catch((error: RequestError) => error.code))).toBe(expected);
  });

  it('`of()` throws for a call that did not pass through the authentication middleware', () => {
    expect(() => users.of({} as CallContext)).toThrow('not authenticated');
  });
});
