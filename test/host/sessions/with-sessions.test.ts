import { describe, expect, it } from 'vitest';
import { plainCommand, resultOf, sessionLimits, withSessions } from '../../../src/entries/host/sessions.ts';
import { bytes, Ledger, Log, refused, result } from './ledger.ts';

describe('a session command', () => {
  it('reaches the state machine with its original payload and log index', async () => {
    const log = new Log();
    const session = await log.open('a');
    expect(await log.appendOne(log.command(session, 1, 'x'))).toEqual(result('1: x'));
    expect(log.ledger.batches).toEqual([[[2, 'x']]]);
  });

  it('returns the cached result when it is retried', async () => {
    const log = new Log();
    const session = await log.open('a');
    await log.append(log.command(session, 1, 'x'));
    await log.append(log.command(session, 2, 'y'));
    expect(await log.appendOne(log.command(session, 1, 'x'))).toEqual(result('1: x'));
    expect(log.ledger.lines).toEqual(['x', 'y']);
  });

  it('is applied once if it appears twice in a batch, and both copies get the result', async () => {
    const log = new Log();
    const session = await log.open('a');
    const command = log.command(session, 1, 'x');
    expect(await log.append(command, log.command(session, 2, 'y'), command)).toEqual([
      result('1: x'),
      result('2: y'),
      result('1: x'),
    ]);
    expect(log.ledger.batches).toEqual([
      [
        [2, 'x'],
        [3, 'y'],
      ],
    ]);
  });

  it('is not deduplicated against the same sequence number in another session', async () => {
    const log = new Log();
    const [a, b] = [await log.open('a'), await log.open('b')];
    await log.append(log.command(a, 1, 'x'), log.command(b, 1, 'x'));
    expect(log.ledger.lines).toEqual(['x', 'x']);
  });

  it('is applied once even if it arrives out of order', async () => {
    const log = new Log();
    const session = await log.open('a');
    await log.append(log.command(session, 3), log.command(session, 1), log.command(session, 2));
    await log.append(log.command(session, 1), log.command(session, 2), log.command(session, 3));
    expect(log.ledger.lines).toEqual(['line 3', 'line 1', 'line 2']);
  });

  it('returns a cached `undefined` result when it is retried', async () => {
    const log = new Log();
    log.ledger.answer = () => undefined;
    const session = await log.open('a');
    expect(await log.appendOne(log.command(session, 1))).toEqual(result(undefined));
    expect(await log.appendOne(log.command(session, 1))).toEqual(result(undefined));
    expect(log.ledger.lines).toHaveLength(1);
  });

  it('returns a copy of the cached result, so callers cannot mutate the cache', async () => {
    const log = new Log();
    log.ledger.answer = () => Uint8Array.of(1, 2, 3);
    const session = await log.open('a');
    await log.append(log.command(session, 1));
    const again = (await log.appendOne(log.command(session, 1))) as { result: Uint8Array };
    again.result.fill(9);
    expect(await log.appendOne(log.command(session, 1))).toEqual(result(Uint8Array.of(1, 2, 3)));
  });

  it('is deduplicated with an async state machine too', async () => {
    const ledger = new Ledger();
    const log = new Log();
    const machine = withSessions({
      apply: async (commands) => ledger.apply(commands),
      snapshot: () => [],
      restore() {},
    });
    Object.assign(log, { machine });
    const session = await log.open('a');
    const command = log.command(session, 1, 'x');
    expect(await log.append(command, command)).toEqual([result('1: x'), result('1: x')]);
    expect(await log.appendOne(command)).toEqual(result('1: x'));
  });
});

describe('acknowledgements', () => {
  it('a command evicts the cached results that it acknowledges', async () => {
    const log = new Log();
    const session = await log.open('a');
    for (let sequence = 1; sequence <= 5; sequence++) await log.append(log.command(session, sequence));
    expect(log.machine.status().results).toBe(5);
    await log.append(log.command(session, 6, 'x', 5));
    expect(log.machine.status().results).toBe(2);
  });

  it('a keep-alive evicts the cached results that it acknowledges', async () => {
    const log = new Log();
    const session = await log.open('a');
    await log.append(log.command(session, 1), log.command(session, 2));
    expect(await log.appendOne(log.keepAlive(session, 3))).toEqual({ type: 'done' });
    expect(log.machine.status().results).toBe(0);
  });

  it('a late duplicate of an acknowledged command is not applied again', async () => {
    const log = new Log();
    const session = await log.open('a');
    const first = log.command(session, 1, 'x');
    await log.append(first);
    await log.append(log.command(session, 2, 'y', 2));
    expect(await log.appendOne(first)).toEqual(refused('already-answered'));
    expect(log.ledger.lines).toEqual(['x', 'y']);
  });

  it('an abandoned command is not applied if it arrives late', async () => {
    const log = new Log();
    const session = await log.open('a');
    const givenUp = log.command(session, 1, 'x');
    await log.append(log.command(session, 2, 'y', 2));
    expect(await log.appendOne(givenUp)).toEqual(refused('already-answered'));
    expect(log.ledger.lines).toEqual(['y']);
  });

  it('a huge jump in the acknowledged sequence number is handled immediately', async () => {
    const log = new Log();
    const session = await log.open('a');
    await log.append(log.command(session, 1));
    const far = 2 ** 52;
    expect(await log.appendOne(log.command(session, far, 'x', far))).toEqual(result('2: x'));
    expect(log.machine.status().results).toBe(1);
  });

  it('the same results are evicted whether commands are applied in a batch or one by one', async () => {
    const [batched, single] = [new Log(), new Log()];
    const commands = [
      { type: 'open', stampMs: batched.nowMs, id: 'a' } as const,
      ...[1, 2, 3, 4].map((sequence) => batched.command(1, sequence, 'x', sequence)),
    ];
    await batched.append(...commands);
    for (const command of commands) await single.append(command);
    expect(batched.machine.status().results).toBe(1);
    expect(await batched.snapshot()).toEqual(await single.snapshot());
  });

  it('a stale command cannot lower the acknowledged sequence number', async () => {
    const log = new Log();
    const session = await log.open('a');
    await log.append(log.command(session, 3, 'x', 3), log.command(session, 4, 'y', 1));
    expect(await log.appendOne(log.command(session, 2, 'z', 1))).toEqual(refused('already-answered'));
  });
});

describe('the window of a session', () => {
  it('refuses a command beyond `maxOutstanding`, and applies it once the window advances', async () => {
    const log = new Log();
    await log.append(sessionLimits({ maxOutstanding: 3 }));
    const session = await log.open('a');
    expect(await log.appendOne(log.command(session, 3, 'x'))).toEqual(result('1: x'));
    expect(await log.appendOne(log.command(session, 4, 'y'))).toEqual(refused('overloaded'));
    expect(log.ledger.lines).toEqual(['x']);
    expect(await log.appendOne(log.command(session, 4, 'y', 2))).toEqual(result('2: y'));
  });
});

describe('`result-not-kept`', () => {
  const nan = Number.NaN;

  it.each([
    ['the result cannot be encoded', () => nan],
    ['the result is too large', () => 'x'.repeat(99)],
  ])('is returned for a command and its duplicates if %s', async (_, answer) => {
    const log = new Log();
    await log.append(sessionLimits({ maxResultBytes: 99 }));
    log.ledger.answer = answer;
    const session = await log.open('a');
    const command = log.command(session, 1);
    expect(await log.append(command, command)).toEqual([refused('result-not-kept'), refused('result-not-kept')]);
    expect(await log.appendOne(command)).toEqual(refused('result-not-kept'));
    expect(log.ledger.lines).toHaveLength(1);
  });

  it('depends on the `maxResultBytes` in effect when the command was applied', async () => {
    const log = new Log();
    log.ledger.answer = () => 'four';
    const session = await log.open('a');
    await log.append(log.command(session, 1), sessionLimits({ maxResultBytes: 4 }), log.command(session, 2));
    expect(await log.appendOne(log.command(session, 1))).toEqual(result('four'));
    expect(await log.appendOne(log.command(session, 2))).toEqual(refused('result-not-kept'));
  });

  it('is returned if the cached result was written by another codec', async () => {
    const log = new Log();
    const session = await log.open('a');
    await log.append(log.command(session, 1));
    const decode = (): never => {
      throw new Error('another format');
    };
    const machine = withSessions(log.ledger, { resultCodec: { encode: bytes, decode } });
    await machine.restore(
      (async function* () {
        yield* log.machine.snapshot();
      })(),
    );
    Object.assign(log, { machine });
    expect(await log.appendOne(log.command(session, 1))).toEqual(refused('result-not-kept'));
  });
});

describe('opening a session', () => {
  it('returns the log index as the session number, along with the limits', async () => {
    const log = new Log();
    await log.append(sessionLimits({ maxSessions: 5 }));
    const limits = { sessionTimeoutMs: 3_600_000, maxSessions: 5, maxOutstanding: 64, maxResultBytes: 16_384 };
    const answer = await log.appendOne({ type: 'open', stampMs: log.nowMs, id: 'a' });
    expect(answer).toEqual({ type: 'opened', session: 2, used: false, limits, rules: 2 });
  });

  it('returns the same session for a repeated id', async () => {
    const log = new Log();
    const session = await log.open('a');
    expect(await log.open('b')).not.toBe(session);
    expect(await log.open('a')).toBe(session);
    expect(log.machine.status().sessions).toBe(2);
  });

  it('reports `used` if a command was already proposed under the id', async () => {
    const log = new Log();
    const session = await log.open('a');
    await log.append(log.command(session, 1));
    const open = { type: 'open', stampMs: log.nowMs, id: 'a' } as const;
    expect(await log.appendOne(open)).toMatchObject({ used: true });
    await log.append(log.keepAlive(session, 2));
    expect(await log.appendOne(open)).toMatchObject({ used: true });
  });

  it('creates a new session after a close, and refuses commands of the old session', async () => {
    const log = new Log();
    const old = await log.open('a');
    const copy = log.command(old, 1, 'x');
    await log.append(copy, log.close(old));
    expect(await log.open('a')).not.toBe(old);
    expect(await log.appendOne(copy)).toEqual(refused('session-expired'));
    expect(log.ledger.lines).toEqual(['x']);
  });
});

describe('a session that is not open', () => {
  it('refuses commands and keep-alives, but accepts a close', async () => {
    const log = new Log();
    expect(await log.append(log.command(7, 1), log.keepAlive(7), log.close(7))).toEqual([
      refused('session-expired'),
      refused('session-expired'),
      { type: 'done' },
    ]);
    expect(log.ledger.batches).toEqual([]);
  });

  it('keeps no results if it was closed in the same batch as its command', async () => {
    const log = new Log();
    const session = await log.open('a');
    const command = log.command(session, 1, 'x');
    expect(await log.append(command, log.close(session), command)).toEqual([
      result('1: x'),
      { type: 'done' },
      refused('session-expired'),
    ]);
    expect(log.machine.status()).toMatchObject({ sessions: 0, results: 0 });
  });
});

describe('plain commands', () => {
  it('are not deduplicated', async () => {
    const log = new Log();
    const plain = plainCommand(bytes('x'));
    expect(await log.append(plain, plain)).toEqual([result('1: x'), result('2: x')]);
  });

  it('are refused if not wrapped with `plainCommand`', async () => {
    const log = new Log();
    expect(await log.appendOne(bytes('x'))).toEqual(refused('malformed'));
    expect(log.ledger.batches).toEqual([]);
  });

  it('throw immediately if the payload is not a `Uint8Array`', () => {
    expect(() => plainCommand('x' as never)).toThrow(/payload is "x"/);
  });
});

describe('resultOf', () => {
  it("returns the state machine's result", async () => {
    expect(resultOf(await new Log().appendOne(plainCommand(bytes('x'))))).toBe('1: x');
  });

  it('throws `malformed` with a `failed` outcome if the command had no envelope', async () => {
    const answer = await new Log().appendOne(bytes('x'));
    expect(() => resultOf(answer)).toThrow(expect.objectContaining({ code: 'malformed', outcome: 'failed' }));
  });

  it('returns `undefined` for a command without a result, such as `sessionLimits`', async () => {
    expect(resultOf(await new Log().appendOne(sessionLimits({ maxSessions: 2 })))).toBeUndefined();
  });

  it.each([undefined, null, 'x', {}])('throws and suggests `withSessions` for the raw result %j', (answer) => {
    const wrapIt = expect.stringContaining('wrap it in withSessions') as string;
    expect(() => resultOf(answer as never)).toThrow(expect.objectContaining({ code: 'malformed', message: wrapIt }));
  });
});

describe('sessionLimits', () => {
  it.each([
    ['sessionTimeoutMs', 999],
    ['sessionTimeoutMs', 2 ** 40 + 1],
    ['maxSessions', 0],
    ['maxSessions', 2 ** 20 + 1],
    ['maxOutstanding', 0],
    ['maxOutstanding', 2 ** 16 + 1],
    ['maxResultBytes', 0],
    ['maxResultBytes', 2 ** 24 + 1],
  ])('rejects a %s of %d', (name, value) => {
    expect(() => sessionLimits({ [name]: value })).toThrow(new RegExp(`${name} is ${value}`));
  });

  it('lowering `maxSessions` evicts idle sessions only when a new session opens', async () => {
    const log = new Log();
    const sessions = [await log.open('a'), await log.open('b'), await log.open('c')];
    await log.append(sessionLimits({ maxSessions: 2 }), log.keepAlive(sessions[0]!));
    expect(log.machine.status().sessions).toBe(3);
    sessions.push(await log.open('d'));
    const answers = await log.append(...sessions.map((session) => log.keepAlive(session)));
    expect(answers.map(({ type }) => type)).toEqual(['done', 'refused', 'refused', 'done']);
  });

  it('a session used after `maxSessions` was lowered is not evicted', async () => {
    const log = new Log();
    const sessions = [await log.open('a'), await log.open('b')];
    await log.append(sessionLimits({ maxSessions: 1 }), ...sessions.map((session) => log.keepAlive(session)));
    expect(await log.appendOne({ type: 'open', stampMs: log.nowMs, id: 'c' })).toMatchObject({ type: 'refused' });
  });

  it('setting the same `maxSessions` again makes no session evictable', async () => {
    const log = new Log();
    await log.append(sessionLimits({ maxSessions: 1 }));
    await log.open('a');
    await log.append(sessionLimits({ maxSessions: 1 }));
    expect(await log.appendOne({ type: 'open', stampMs: log.nowMs, id: 'b' })).toMatchObject({ type: 'refused' });
  });
});

it('a wrapped state machine that returns too few results fails with a `state-machine` error', async () => {
  const log = new Log();
  log.ledger.apply = () => [];
  await expect(log.appendOne(plainCommand(bytes('x')))).rejects.toMatchObject({
    code: 'state-machine',
    message: 'apply must return a list with one result for each command; it returned 0 results for 1 commands',
  });
});
