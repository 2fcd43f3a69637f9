import * as fc from 'fast-check';
import { onTestFinished, describe, expect, it } from 'vitest';
import { ClosedError, QuorateError, TimeoutError } from '../../../src/entries/core.ts';
import { RequestError, type CallOptions } from '../../../src/entries/host.ts';
import {
  isWorthRepeating,
  openSession,
  sessionLimits,
  type Proposer,
  type SessionAnswer,
  type SessionOptions,
} from '../../../src/entries/host/sessions.ts';
import { NotLeaderError } from '../../../src/entries/raft.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import {
  encodeSessionCommand,
  parseSessionCommand,
  type OrderedCommand,
  type SessionCommand,
} from '../../../src/host/sessions/session-command.ts';
import { CountingClock } from '../driver/counting-clock.ts';
import { bytes, Log } from './ledger.ts';

/**
 * The outcome of an attempt. An `unanswered` attempt is applied, a `lost` one is not, and a `pending` one waits for the
 * test.
 */
type AttemptOutcome = 'answered' | 'unanswered' | 'lost' | 'not the leader' | 'pending';

/** A proposer whose attempts have the outcomes listed in `fates`. Once that list is empty, attempts succeed. */
class ScriptedProposer implements Proposer {
  readonly clock = new VirtualClock(0, 1_700_000_000_000);
  readonly timers = new CountingClock(this.clock);
  log: Log;
  fates: AttemptOutcome[] = [];
  /** The attempts, and when they were made. */
  readonly attempts: (SessionCommand & { readonly at: number })[] = [];
  /** Callbacks that release the pending attempts. */
  readonly pending: (() => void)[] = [];

  /** @param begins - `now` for a new log, or `long ago` for a log that still has the version 1 rules */
  constructor(begins?: 'now' | 'long ago') {
    this.log = new Log(begins);
  }

  async propose(command: Uint8Array, _?: CallOptions): Promise<SessionAnswer> {
    this.attempts.push({ ...parseSessionCommand(command)!, at: this.clock.now() });
    const fate = this.fates.shift() ?? 'answered';
    if (fate === 'lost') throw new TimeoutError('the proposal', 10);
    if (fate === 'not the leader') throw new NotLeaderError('b');
    if (fate === 'pending') await new Promise<void>((resolve) => this.pending.push(resolve));
    const answer = await this.log.appendOne(command);
    if (fate === 'unanswered') throw new TimeoutError('the proposal', 10);
    return answer;
  }

  /** The sequence number of the first attempt, which must be a command. */
  get first(): number {
    return (this.attempts[0] as OrderedCommand).sequence;
  }

  /** The lines that were applied. */
  get lines(): readonly string[] {
    return this.log.ledger.lines;
  }

  /** Opens a session. Fails the test if a timer is still armed at its end. */
  async open(options: SessionOptions = {}): ReturnType<typeof openSession> {
    const session = await openSession(this, { clock: this.timers, random: () => 0, ...options });
    onTestFinished(async () => {
      await session.close();
      if (this.timers.armed > 0) throw new Error(`${this.timers.armed} timers are left armed`);
    });
    this.attempts.length = 0;
    return session;
  }
}

/** Returns a promise's rejection reason. */
const failure = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    (value) => `no error but ${String(value)}`,
    (error: unknown) => error,
  );

const refusals = (count: number): AttemptOutcome[] => new Array<AttemptOutcome>(count).fill('not the leader');

describe('a command', () => {
  it.each<AttemptOutcome>(['lost', 'unanswered', 'not the leader'])(
    'is applied exactly once after attempts that end as "%s"',
    async (fate) => {
      const proposer = new ScriptedProposer();
      const session = await proposer.open();
      proposer.fates = [fate, fate];
      const proposal = session.propose(bytes('x'));
      await proposer.clock.run(1000);
      expect(await proposal).toBe('1: x');
      expect(proposer.lines).toEqual(['x']);
      expect(proposer.attempts).toMatchObject(new Array(3).fill({ sequence: proposer.first }));
    },
  );

  it('is retried with its original bytes even if the caller mutates the buffer', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    proposer.fates = ['lost'];
    const payload = bytes('x');
    const proposal = session.propose(payload);
    payload.set(bytes('y'));
    await proposer.clock.run(1000);
    expect(await proposal).toBe('1: x');
    expect(proposer.lines).toEqual(['x']);
  });

  it('gets a fresh timestamp and acknowledgement on each attempt', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    proposer.fates = ['answered', 'lost'];
    const proposals = [session.propose(bytes('x')), session.propose(bytes('y'))];
    await proposer.clock.run(1000);
    await Promise.all(proposals);
    const start = 1_700_000_000_000;
    const [x, y] = [proposer.first, proposer.first + 1];
    expect(proposer.attempts).toMatchObject([
      { sequence: x, lowest: x, stampMs: start },
      { sequence: y, lowest: x, stampMs: start },
      { sequence: y, lowest: y, stampMs: start + 10 },
    ]);
  });

  it('is retried with exponential backoff up to `maxPauseMs`', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open({ minPauseMs: 10, maxPauseMs: 50, random: () => 0.999_999 });
    proposer.fates = new Array<AttemptOutcome>(5).fill('lost');
    const proposal = session.propose(bytes('x'));
    await proposer.clock.run(1000);
    await proposal;
    expect(proposer.attempts.map(({ at }) => Math.round(at))).toEqual([0, 10, 30, 70, 120, 170]);
  });

  it('is retried with jitter that shortens the backoff by at most half', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open({ minPauseMs: 10, maxPauseMs: 50, random: () => 0 });
    proposer.fates = ['lost', 'lost'];
    const proposal = session.propose(bytes('x'));
    await proposer.clock.run(1000);
    await proposal;
    expect(proposer.attempts.map(({ at }) => Math.round(at))).toEqual([0, 5, 15]);
  });

  it('is retried if the log refuses it because `maxOutstanding` was lowered', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    await proposer.log.append(sessionLimits({ maxOutstanding: 1 }));
    proposer.fates = ['pending'];
    const proposals = [session.propose(bytes('x')), session.propose(bytes('y'))];
    await proposer.clock.run(100);
    expect(proposer.lines).toEqual([]);
    proposer.pending[0]!();
    await proposer.clock.run(1000);
    expect(await Promise.all(proposals)).toEqual(['1: x', '2: y']);
  });

  it.each([
    ['the error is permanent', new QuorateError('too-large', 'too large'), 'failed'],
    ['the error is not a `QuorateError`', new TypeError('no such function'), undefined],
  ])('is not retried when %s', async (_, error, outcome) => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    proposer.propose = () => Promise.reject(error);
    const caught = (await failure(session.propose(bytes('x')))) as QuorateError;
    expect(caught).toBe(error);
    expect(caught.outcome).toBe(outcome);
  });

  it('is retried only on errors that the `repeat` option accepts', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open({ repeat: (error) => error instanceof TypeError });
    const errors = [new TypeError('fetch failed'), new QuorateError('too-large', 'too large')];
    proposer.propose = () => Promise.reject(errors.shift()!);
    const caught = failure(session.propose(bytes('x')));
    await proposer.clock.run(1000);
    expect(await caught).toMatchObject({ code: 'too-large', outcome: 'unknown' });
  });

  it('rejects with an unknown outcome if the outcome of any earlier attempt was unknown', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    const errors = [new TimeoutError('the proposal', 10), new QuorateError('closed', 'the node is closed')];
    proposer.propose = () => Promise.reject(errors.shift()!);
    const caught = failure(session.propose(bytes('x')));
    await proposer.clock.run(1000);
    expect(await caught).toMatchObject({ code: 'closed', outcome: 'unknown', cause: { outcome: 'failed' } });
  });

  it('is not retried if the state machine lacks `withSessions`', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    let applied = 0;
    proposer.propose = async () => `applied ${++applied}` as never;
    expect(await failure(session.propose(bytes('x')))).toMatchObject({ code: 'malformed', outcome: 'unknown' });
    expect(applied).toBe(1);
  });

  it('rejects with `malformed` if the response has the wrong type', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    proposer.propose = async () => ({ type: 'done' });
    expect(await failure(session.propose(bytes('x')))).toMatchObject({ code: 'malformed', outcome: 'unknown' });
  });

  it('is rejected if it is not a `Uint8Array`', async () => {
    const session = await new ScriptedProposer().open();
    await expect(session.propose('x' as never)).rejects.toMatchObject({ code: 'invalid-option' });
  });

  it('rejects with `result-not-kept` if it was applied but its result cannot be cached', async () => {
    const proposer = new ScriptedProposer();
    proposer.log.ledger.answer = () => Number.NaN;
    const session = await proposer.open();
    expect(await failure(session.propose(bytes('x')))).toMatchObject({ code: 'result-not-kept', outcome: 'unknown' });
    expect(proposer.lines).toEqual(['x']);
  });
});

describe('a session under random failures', () => {
  const fate = fc.constantFrom<AttemptOutcome>('answered', 'unanswered', 'lost', 'not the leader');

  it('applies each command once with the right result, even if every attempt is replayed', async () => {
    const window = fc.integer({ min: 1, max: 5 });
    await fc.assert(
      fc.property(fc.array(fate, { maxLength: 60 }), window, fc.nat(20), async (fates, maxOutstanding, count) => {
        const proposer = new ScriptedProposer();
        const opening = openSession<unknown>(proposer, { clock: proposer.clock, random: () => 0, maxOutstanding });
        proposer.fates = [...fates];
        await proposer.clock.run(60_000);
        const session = await opening;
        const texts = Array.from({ length: count }, (_, i) => `line ${i}`);
        const proposals = texts.map((text) => session.propose(bytes(text)));
        await proposer.clock.run(120_000);
        const results = await Promise.all(proposals);
        for (const attempt of proposer.attempts) await proposer.log.appendOne(attempt);
        expect([...proposer.lines].sort()).toEqual([...texts].sort());
        expect(results).toEqual(texts.map((text) => `${proposer.lines.indexOf(text) + 1}: ${text}`));
      }),
    );
  });
});

describe('concurrent commands', () => {
  it('queue in order beyond `maxOutstanding`', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open({ maxOutstanding: 2 });
    proposer.fates = ['pending', 'pending', 'pending'];
    const proposals = ['a', 'b', 'c', 'd'].map((text) => session.propose(bytes(text)));
    await proposer.clock.run(0);
    expect(session.status()).toMatchObject({ outstanding: 2, waiting: 2 });
    proposer.pending[1]!();
    await proposer.clock.run(0);
    expect(session.status(), 'the oldest one holds up the window').toMatchObject({ outstanding: 1, waiting: 2 });
    proposer.pending[0]!();
    await proposer.clock.run(0);
    proposer.pending[2]!();
    await proposer.clock.run(0);
    expect(await Promise.all(proposals)).toEqual(['2: a', '1: b', '4: c', '3: d']);
  });

  it("respect the log's `maxOutstanding` if it is lower than the client's", async () => {
    const proposer = new ScriptedProposer();
    await proposer.log.append(sessionLimits({ maxOutstanding: 2 }));
    const session = await proposer.open({ maxOutstanding: 5 });
    proposer.fates = ['pending', 'pending'];
    const proposals = ['a', 'b', 'c'].map((text) => session.propose(bytes(text)));
    await proposer.clock.run(0);
    expect(session.status()).toMatchObject({ outstanding: 2, waiting: 1 });
    proposer.pending.forEach((go) => go());
    await Promise.all(proposals);
  });

  it('are rejected with `overloaded` beyond `maxWaiting`', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open({ maxOutstanding: 1, maxWaiting: 2 });
    proposer.fates = ['pending'];
    const proposals = ['a', 'b', 'c'].map((text) => session.propose(bytes(text)));
    expect(await failure(session.propose(bytes('d')))).toMatchObject({ code: 'overloaded', outcome: 'failed' });
    proposer.pending[0]!();
    await Promise.all(proposals);
    expect(proposer.lines).toEqual(['a', 'b', 'c']);
  });
});

describe('an abort signal', () => {
  it('cancels a queued command before it is proposed', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open({ maxOutstanding: 1 });
    proposer.fates = ['pending'];
    const first = session.propose(bytes('a'));
    const controller = new AbortController();
    const second = failure(session.propose(bytes('b'), { signal: controller.signal }));
    controller.abort(new Error('enough'));
    expect(await second).toMatchObject({ message: 'enough' });
    proposer.pending[0]!();
    await first;
    expect(proposer.attempts).toHaveLength(1);
  });

  it('cancels an in-flight command, so that the command is ignored if it arrives late', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    proposer.fates = ['pending'];
    const controller = new AbortController();
    const first = failure(session.propose(bytes('a'), { signal: controller.signal }));
    await proposer.clock.run(0);
    controller.abort(new Error('enough'));
    expect(await first).toMatchObject({ message: 'enough' });
    await session.propose(bytes('b'));
    proposer.pending[0]!();
    await proposer.clock.run(0);
    expect(proposer.lines).toEqual(['b']);
  });

  it('stops retries, even if the in-flight attempt fails afterwards', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    const propose = proposer.propose.bind(proposer);
    const attempts: ((reason: Error) => void)[] = [];
    proposer.propose = () => new Promise((_, reject) => attempts.push(reject));
    const controller = new AbortController();
    const proposal = failure(session.propose(bytes('a'), { signal: controller.signal }));
    controller.abort();
    await proposal;
    attempts[0]!(new TimeoutError('the proposal', 10));
    await proposer.clock.run(1000);
    proposer.propose = propose;
    expect(attempts).toHaveLength(1);
  });

  it('cancels a backoff without leaking a timer', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    proposer.fates = ['lost'];
    const controller = new AbortController();
    const proposal = failure(session.propose(bytes('a'), { signal: controller.signal }));
    await proposer.clock.run(1);
    controller.abort(new Error('enough'));
    expect(await proposal).toMatchObject({ message: 'enough' });
    expect(proposer.timers.armed).toBe(0);
  });

  it('rejects immediately if it is already aborted', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    const signal = AbortSignal.abort(new Error('enough'));
    await expect(session.propose(bytes('a'), { signal })).rejects.toThrow('enough');
    await expect(openSession(proposer, { signal })).rejects.toThrow('enough');
    expect(proposer.attempts).toEqual([]);
  });

  it('has its listener removed when the command completes', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    let listeners = 0;
    const { signal } = new AbortController();
    signal.addEventListener = () => void listeners++;
    signal.removeEventListener = () => void listeners--;
    await session.propose(bytes('a'), { signal });
    expect(listeners).toBe(0);
  });
});

describe('a call with `callTimeoutMs`', () => {
  const callTimeoutMs = 100;

  it('times out as `failed`, with the last error as cause, if every attempt was refused', async () => {
    const proposer = new ScriptedProposer();
    proposer.propose = () => Promise.reject(new QuorateError('unreachable', 'b cannot be reached'));
    const opening = failure(openSession(proposer, { clock: proposer.timers, callTimeoutMs }));
    await proposer.clock.run(callTimeoutMs);
    expect(await opening).toMatchObject({ code: 'timeout', outcome: 'failed', cause: { code: 'unreachable' } });
    expect(proposer.timers.armed).toBe(0);
  });

  it.each<[string, AttemptOutcome[], string | undefined]>([
    ['an earlier attempt was lost', ['lost', ...refusals(9)], 'not-leader'],
    ['a retry is in flight', ['not the leader', 'pending'], 'not-leader'],
    ['its first attempt is in flight', ['pending'], undefined],
  ])('times out with an unknown outcome if %s', async (_, fates, cause) => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open({ callTimeoutMs });
    proposer.fates = fates;
    const proposal = failure(session.propose(bytes('x')));
    await proposer.clock.run(callTimeoutMs);
    const error = (await proposal) as QuorateError;
    expect(error).toMatchObject({ code: 'timeout', outcome: 'unknown' });
    expect((error.cause as QuorateError | undefined)?.code).toBe(cause);
    expect(session.status()).toMatchObject({ outstanding: 0, waiting: 0 });
    expect(proposer.timers.armed).toBe(0);
  });

  it('times out as `failed`, and is never proposed, if it is still queued', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open({ callTimeoutMs, maxOutstanding: 1 });
    proposer.fates = ['pending'];
    const proposals = ['a', 'b', 'c'].map((text) => failure(session.propose(bytes(text))));
    await proposer.clock.run(callTimeoutMs);
    const outcomes = (await Promise.all(proposals)).map((error) => (error as QuorateError).outcome);
    expect(outcomes).toEqual(['unknown', 'failed', 'failed']);
    expect(proposer.attempts).toHaveLength(1);
  });

  it('leaves no timer when its session is closed', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open({ callTimeoutMs });
    await session.propose(bytes('x'));
    await session.close();
    expect(proposer.timers.armed).toBe(0);
  });
});

describe('openSession', () => {
  it.each<AttemptOutcome>(['lost', 'unanswered', 'not the leader'])(
    'opens exactly one session after an attempt that ends as "%s"',
    async (fate) => {
      const proposer = new ScriptedProposer();
      proposer.fates = [fate];
      const opening = proposer.open({ id: 'me' });
      await proposer.clock.run(1000);
      const session = await opening;
      expect(session.id).toBe('me');
      expect(session.number).toBe(1);
      expect(proposer.log.machine.status().sessions).toBe(1);
    },
  );

  it('rejects with `session-in-use` if another client has used the id', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open({ id: 'me' });
    await session.propose(bytes('x'));
    await expect(proposer.open({ id: 'me' })).rejects.toMatchObject({ code: 'session-in-use', outcome: 'failed' });
  });

  it('generates a random 128-bit id by default', async () => {
    const proposer = new ScriptedProposer();
    const draws = [0, 0.25, 0.5, 0.999_999_999_9];
    const session = await proposer.open({ random: () => draws.shift() ?? 0 });
    expect(session.id).toBe('000000004000000080000000ffffffff');
  });

  it('rejects when its signal aborts during a backoff', async () => {
    const proposer = new ScriptedProposer();
    proposer.fates = ['lost'];
    const controller = new AbortController();
    const opening = failure(openSession(proposer, { clock: proposer.timers, signal: controller.signal }));
    await proposer.clock.run(1);
    controller.abort(new Error('enough'));
    expect(await opening).toMatchObject({ message: 'enough' });
    expect(proposer.timers.armed).toBe(0);
  });

  it.each<[string, SessionOptions, AttemptOutcome[], number]>([
    ['the answer arrives too late', {}, ['pending'], 0],
    ['the answer is lost', {}, ['unanswered'], 0],
    ['no attempt reaches the leader', {}, refusals(9), 0],
    ['a session with an explicit id stays open', { id: 'x' }, ['pending'], 1],
  ])('cleans up a session with a generated id after a timeout: %s', async (_, options, fates, left) => {
    const proposer = new ScriptedProposer();
    proposer.fates = fates;
    const opening = failure(openSession(proposer, { clock: proposer.timers, callTimeoutMs: 10, ...options }));
    await proposer.clock.run(10);
    proposer.pending[0]?.();
    expect(await opening).toMatchObject({ code: 'timeout' });
    await proposer.clock.run(0);
    expect(proposer.log.machine.status().sessions).toBe(left);
  });

  it.each([
    ['id', 'with space'],
    ['id', ''],
    ['maxOutstanding', 0],
    ['maxWaiting', -1],
    ['minPauseMs', 0],
    ['maxPauseMs', 0],
    ['callTimeoutMs', 0],
    ['callTimeoutMs', 2 ** 31],
  ])('rejects an invalid %s: %j', async (name, value) => {
    const options = { [name]: value } as SessionOptions;
    await expect(openSession(new ScriptedProposer(), options)).rejects.toMatchObject({
      code: 'invalid-option',
      option: name,
    });
  });
});

describe('an expired session', () => {
  it('rejects a command with an unknown outcome when an earlier attempt may have been applied', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    proposer.fates = ['unanswered'];
    const proposal = failure(session.propose(bytes('x')));
    await proposer.clock.run(1);
    await proposer.log.append(proposer.log.close(session.number));
    await proposer.clock.run(1000);
    expect(await proposal).toMatchObject({ code: 'session-expired', outcome: 'unknown' });
    expect(proposer.lines).toEqual(['x']);
  });

  it('is reopened if all earlier attempts at the command definitely failed', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    proposer.fates = ['not the leader'];
    await proposer.log.append(proposer.log.close(session.number));
    const proposal = session.propose(bytes('x'));
    await proposer.clock.run(1000);
    expect(await proposal).toBe('1: x');
  });

  /** Returns the types of the commands sent after the initial open. */
  const types = (proposer: ScriptedProposer): string[] => proposer.attempts.map(({ type }) => type);

  it('is reopened, and the command is applied in the new session', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    await proposer.log.append(proposer.log.close(session.number));
    expect(await session.propose(bytes('x'))).toBe('1: x');
    expect(types(proposer)).toEqual(['command', 'open', 'command']);
    expect(session.number).toBe(4);
    expect(session.status().expired).toBe(false);
  });

  it('is reopened once for all queued commands, which keep their order', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open({ maxOutstanding: 2 });
    await proposer.log.append(proposer.log.close(session.number));
    await Promise.all(['a', 'b', 'c', 'd'].map((text) => session.propose(bytes(text))));
    expect(proposer.lines).toEqual(['a', 'b', 'c', 'd']);
    expect(types(proposer).filter((type) => type === 'open')).toHaveLength(1);
  });

  it('does not retry a command that may already have been applied', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    proposer.fates = ['unanswered'];
    const [first, second] = [failure(session.propose(bytes('x'))), session.propose(bytes('y'))];
    await proposer.clock.run(0);
    expect(proposer.lines).toEqual(['x', 'y']);
    expect(await second).toBe('2: y');
    await proposer.log.append(proposer.log.close(session.number));
    const third = session.propose(bytes('z'));
    await proposer.clock.run(1000);
    expect(await first).toMatchObject({ code: 'session-expired', outcome: 'unknown' });
    expect(await third).toBe('3: z');
    expect(proposer.lines).toEqual(['x', 'y', 'z']);
  });

  it('is not reopened while another command is still in flight', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    await proposer.log.append(proposer.log.close(session.number));
    proposer.fates = ['pending'];
    const proposals = ['a', 'b'].map((text) => session.propose(bytes(text)));
    await proposer.clock.run(1000);
    expect(types(proposer)).toEqual(['command', 'command']);
    proposer.pending[0]!();
    expect(await Promise.all(proposals)).toEqual(['1: a', '2: b']);
  });

  it('stops reopening if the waiting command is aborted', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    await proposer.log.append(proposer.log.close(session.number));
    proposer.fates = ['answered', 'lost'];
    const controller = new AbortController();
    const proposal = failure(session.propose(bytes('x'), { signal: controller.signal }));
    await proposer.clock.run(1);
    controller.abort(new Error('enough'));
    expect(await proposal).toMatchObject({ message: 'enough' });
    await proposer.clock.run(10_000);
    expect(types(proposer)).toEqual(['command', 'open']);
    expect(await session.propose(bytes('y'))).toBe('1: y');
  });

  it('rejects a command with `session-expired` if the session cannot be reopened', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    await proposer.log.append(proposer.log.close(session.number));
    const propose = proposer.propose.bind(proposer);
    proposer.propose = (command) => (command[0] === 0xf9 ? Promise.reject(new TypeError('no way')) : propose(command));
    const error = await failure(session.propose(bytes('x')));
    expect(error).toMatchObject({ code: 'session-expired', outcome: 'failed', cause: { message: 'no way' } });
  });

  it('is not reopened if another client has used its id and number since', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    await proposer.log.append(proposer.log.close(session.number));
    const propose = proposer.propose.bind(proposer);
    proposer.propose = async (command) => {
      const answer = await propose(command);
      return answer.type === 'opened' ? { ...answer, session: session.number, used: true } : answer;
    };
    expect(await failure(session.propose(bytes('x')))).toMatchObject({ cause: { code: 'session-in-use' } });
  });

  it('is reopened by the next command after a failed reopen', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open({ repeat: () => false });
    await proposer.log.append(proposer.log.close(session.number));
    proposer.fates = ['answered', 'not the leader'];
    expect(await failure(session.propose(bytes('x')))).toMatchObject({ code: 'session-expired' });
    const next = session.propose(bytes('y'));
    await proposer.clock.run(0);
    expect(types(proposer)).toEqual(['command', 'open', 'open', 'command']);
    await next;
  });

  it('can be closed while it is reopening', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    await proposer.log.append(proposer.log.close(session.number));
    proposer.fates = ['answered', 'pending'];
    const proposal = failure(session.propose(bytes('x')));
    await proposer.clock.run(0);
    await session.close();
    expect(await proposal).toMatchObject({ code: 'closed', outcome: 'failed' });
    proposer.pending[0]!();
    await proposer.clock.run(1000);
    expect(proposer.lines).toEqual([]);
  });

  it('counts the time spent reopening towards `callTimeoutMs`', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open({ callTimeoutMs: 100 });
    await proposer.log.append(proposer.log.close(session.number));
    proposer.fates = ['answered', ...refusals(99)];
    const proposal = failure(session.propose(bytes('x')));
    await proposer.clock.run(100);
    expect(await proposal).toMatchObject({ code: 'timeout', outcome: 'failed' });
  });
});

describe('opening a session beyond `maxSessions`', () => {
  it('rejects with `too-many-sessions`, naming the option', async () => {
    const proposer = new ScriptedProposer();
    await proposer.log.append(sessionLimits({ maxSessions: 1 }));
    await proposer.open();
    const error = await failure(openSession(proposer, { clock: proposer.timers }));
    expect(error).toMatchObject({ code: 'too-many-sessions', outcome: 'failed' });
    expect(String(error)).toContain('maxSessions');
  });

  it('evicts another session under the version 1 rules, and both clients keep working', async () => {
    const proposer = new ScriptedProposer('long ago');
    await proposer.log.append(sessionLimits({ maxSessions: 1 }));
    const sessions = [await proposer.open({ id: 'a' }), await proposer.open({ id: 'b' })];
    for (let i = 0; i < 6; i++) await sessions[i % 2]!.propose(bytes(`${i}`));
    expect(proposer.lines).toEqual(['0', '1', '2', '3', '4', '5']);
  });
});

describe('keep-alive', () => {
  const HOUR = 3_600_000;

  it('is sent every twentieth of the session timeout while the session is idle', async () => {
    const proposer = new ScriptedProposer();
    await proposer.open({ keepAlive: true });
    await proposer.clock.run(HOUR / 10);
    expect(proposer.attempts).toMatchObject([1, 2].map((part) => ({ type: 'keepAlive', at: (part * HOUR) / 20 })));
  });

  it('is not sent early when a long-running process opens a session', async () => {
    const proposer = new ScriptedProposer();
    await proposer.clock.run(HOUR);
    await proposer.open({ keepAlive: true });
    await proposer.clock.run(HOUR / 20 - 1);
    expect(proposer.attempts).toEqual([]);
  });

  it.each(['now', 'long ago'] as const)('keeps the log time current in a log created %s', async (begins) => {
    const proposer = new ScriptedProposer(begins);
    await proposer.open({ keepAlive: true });
    await proposer.clock.run(8 * HOUR);
    expect(proposer.log.machine.status().logTimeMs).toBe(proposer.clock.wall());
  });

  it('continues after the session is reopened', async () => {
    const proposer = new ScriptedProposer('long ago');
    const session = await proposer.open({ keepAlive: true });
    await proposer.log.append(proposer.log.close(session.number));
    await session.propose(bytes('x'));
    proposer.attempts.length = 0;
    await proposer.clock.run(HOUR);
    expect(proposer.attempts).toHaveLength(20);
    expect(session.status().expired).toBe(false);
  });

  it('is postponed by a successful command', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open({ keepAlive: true });
    await proposer.clock.run(HOUR / 40);
    await session.propose(bytes('x'));
    await proposer.clock.run(HOUR / 20 - 1);
    expect(proposer.attempts).toHaveLength(1);
    await proposer.clock.run(1);
    expect(proposer.attempts).toMatchObject([{ type: 'command' }, { type: 'keepAlive', lowest: proposer.first + 1 }]);
  });

  it('does not cause `session-in-use` when the same session id is opened again', async () => {
    const proposer = new ScriptedProposer();
    const first = await proposer.open({ id: 'me', keepAlive: true });
    await proposer.clock.run(HOUR / 20);
    expect(proposer.attempts).toMatchObject([{ type: 'keepAlive' }]);
    expect(await proposer.open({ id: 'me' })).toMatchObject({ number: first.number });
    await first.close();
  });

  it('continues on schedule after failed attempts', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open({ keepAlive: true });
    proposer.fates = ['lost', 'not the leader'];
    await proposer.clock.run(HOUR / 5);
    expect(proposer.attempts).toHaveLength(4);
    expect(session.status().expired).toBe(false);
  });

  it('detects that the session has expired, and stops', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open({ keepAlive: true });
    await proposer.log.append(proposer.log.close(session.number));
    await proposer.clock.run(HOUR);
    expect(session.status().expired).toBe(true);
    expect(proposer.attempts).toHaveLength(1);
  });

  it('is off by default', async () => {
    const proposer = new ScriptedProposer();
    await proposer.open();
    expect(proposer.timers.total).toBe(0);
  });
});

describe('closing a session', () => {
  it('sends one close command, even if called repeatedly', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    await Promise.all([session.close(), session.close()]);
    await session[Symbol.asyncDispose]();
    expect(proposer.attempts).toMatchObject([{ type: 'close', session: 1 }]);
    expect(proposer.log.machine.status().sessions).toBe(0);
  });

  it('rejects in-flight commands with an unknown outcome, and queued commands as failed', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open({ maxOutstanding: 1 });
    proposer.fates = ['lost'];
    const proposals = ['a', 'b'].map((text) => failure(session.propose(bytes(text))));
    await proposer.clock.run(1);
    await session.close();
    const errors = await Promise.all(proposals);
    expect(errors).toMatchObject([
      { code: 'closed', outcome: 'unknown' },
      { code: 'closed', outcome: 'failed' },
    ]);
    expect(proposer.attempts).toMatchObject([{ type: 'command' }, { type: 'close' }]);
    expect(proposer.timers.armed).toBe(0);
  });

  it('sends no close command if the session has expired', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open({ keepAlive: true });
    await proposer.log.append(proposer.log.close(session.number));
    await proposer.clock.run(200_000);
    await session.close();
    expect(proposer.attempts).toMatchObject([{ type: 'keepAlive' }]);
  });

  it('makes later commands reject with `closed`', async () => {
    const session = await new ScriptedProposer().open();
    await session.close();
    await expect(session.propose(bytes('x'))).rejects.toMatchObject({ code: 'closed', outcome: 'failed' });
  });

  it('resolves even if the proposer throws', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open();
    proposer.propose = () => {
      throw new Error('no log');
    };
    await session.close();
  });

  it('stops the keep-alive', async () => {
    const proposer = new ScriptedProposer();
    const session = await proposer.open({ keepAlive: true });
    await session.close();
    expect(proposer.timers.armed).toBe(0);
  });
});

describe('isWorthRepeating', () => {
  const dropped = (reason: string): RequestError =>
    new RequestError('reply-dropped', '', { outcome: 'unknown', details: { reason } });

  it.each([
    [true, 'an unknown outcome', new TimeoutError('it', 1)],
    [true, 'no leader', new NotLeaderError(null)],
    [true, 'a leader that hands over', new QuorateError('transferring', '')],
    [true, 'a limit', new QuorateError('overloaded', '')],
    [true, 'an entry that was replaced', new QuorateError('replaced', '')],
    [true, 'a server out of reach', new QuorateError('unreachable', '')],
    [true, 'a peer whose node is closed', new RequestError('closed', '')],
    [false, 'a closed node', new ClosedError('the node')],
    [false, 'a command that is too large', new QuorateError('too-large', '')],
    [true, 'an answer for which there was no place', dropped('queue-full')],
    [false, 'an answer that fits into no message', dropped('too-large')],
    [false, 'an answer that is none', new QuorateError('malformed', '', { outcome: 'unknown' })],
    [false, 'an error of other origin', new Error()],
  ])('returns %s for %s', (expected, _, error) => {
    expect(isWorthRepeating(error)).toBe(expected);
  });
});

describe('a session that has outlived its log', () => {
  /**
   * Creates an old session from a lost log and a young session in a new log, with the same number. Each has applied one
   * command.
   */
  async function sharingANumber(ids: readonly [old: string, young: string]) {
    const proposer = new ScriptedProposer();
    const old = await proposer.open({ id: ids[0] });
    await old.propose(bytes('lost with its log'));
    proposer.log = new Log();
    const young = await proposer.open({ id: ids[1] });
    await young.propose(bytes('first'));
    expect(young.number).toBe(old.number);
    return { way: proposer, old, young };
  }

  const bothOrders = [[['p', 'q']], [['q', 'p']]] as const;

  it.each(bothOrders)('does not share cached results with a new session that has the same number: %j', async (ids) => {
    const { way: proposer, old, young } = await sharingANumber(ids);
    const results = await Promise.allSettled([old.propose(bytes('old')), young.propose(bytes('young'))]);
    const answered = results.flatMap((result, i) => (result.status === 'fulfilled' ? [['old', 'young'][i]] : []));
    expect(answered).toEqual(proposer.lines.slice(1));
  });

  it.each(bothOrders)('exactly one session expires if a new session reuses the session number: %j', async (ids) => {
    const { old, young } = await sharingANumber(ids);
    await Promise.allSettled([old.propose(bytes('old')), young.propose(bytes('young'))]);
    expect([old, young].filter((session) => session.status().expired)).toHaveLength(1);
  });
});

it('closing a session times out after a second, even if the proposer ignores the signal', async () => {
  const proposer = new ScriptedProposer();
  const session = await proposer.open();
  proposer.fates = ['pending'];
  const closed = session.close();
  await proposer.clock.run(1000);
  await expect(closed).resolves.toBeUndefined();
});

it('`isWorthRepeating` checks the `cause` of a wrapped error', () => {
  const causes = [new NotLeaderError(null), new QuorateError('too-large', 'no'), new Error('other')];
  expect(causes.map((cause) => isWorthRepeating(new Error('wrapped', { cause })))).toEqual([true, false, false]);
});

describe('a session with large commands', () => {
  const LARGE = new Uint8Array(2 * 1024 ** 2);

  /** Proposes large commands that stay pending, each with its own abort controller. */
  async function sending(count: number, options?: SessionOptions) {
    const proposer = new ScriptedProposer();
    const session = await proposer.open(options);
    const propose = (payload: Uint8Array): AbortController => {
      const over = new AbortController();
      proposer.fates = ['pending'];
      session.propose(payload, { signal: over.signal }).catch(() => {});
      proposer.fates = [];
      return over;
    };
    return { session, propose, calls: Array.from({ length: count }, () => propose(LARGE)) };
  }

  it('keeps at most 6 MiB in flight, and queues the rest regardless of `maxWaiting`', async () => {
    const { session, calls } = await sending(5, { maxWaiting: 0 });
    expect(session.status()).toMatchObject({ outstanding: 3, waiting: 2 });
    calls[0]!.abort();
    expect(session.status()).toMatchObject({ outstanding: 3, waiting: 1 });
  });

  it('does not let a small command overtake queued large commands', async () => {
    const { session, propose } = await sending(12);
    propose(bytes('small'));
    expect(session.status()).toMatchObject({ outstanding: 3, waiting: 10 });
  });

  it('queues a small command behind the large commands when `maxOutstanding` is 1', async () => {
    const { session, propose } = await sending(10, { maxOutstanding: 1 });
    propose(bytes('small'));
    expect(session.status()).toMatchObject({ outstanding: 1, waiting: 10 });
  });
});

describe('after more idle time than the session timeout', () => {
  it.each(['has forgotten', 'still has'])(
    'a lost first request does no harm if the log %s the session',
    async (state) => {
      const proposer = new ScriptedProposer();
      const session = await proposer.open();
      await session.propose(bytes('a'));
      await proposer.clock.run(2 * 3_600_000);
      if (state === 'has forgotten')
        await proposer.log.appendOne(encodeSessionCommand({ type: 'close', stampMs: 0, session: session.number }));
      proposer.fates = ['lost'];
      await Promise.all([session.propose(bytes('b')), proposer.clock.run(1000)]);
      expect(proposer.lines).toEqual(['a', 'b']);
    },
  );
});

it('a command is not sent again if its session may have been evicted after a duplicate of it was applied', async () => {
  const proposer = Object.assign(new ScriptedProposer(), { evictsAfterMs: 1000 });
  const session = await proposer.open();
  proposer.fates = ['pending'];
  const failure = session.propose(bytes('a')).catch((error: unknown) => error);
  await proposer.log.appendOne(encodeSessionCommand(proposer.attempts[0]!));
  await proposer.clock.run(1000);
  await proposer.log.appendOne(encodeSessionCommand({ type: 'close', stampMs: 0, session: session.number }));
  proposer.pending[0]!();
  expect(await failure).toMatchObject({ code: 'session-expired', outcome: 'unknown' });
  expect(proposer.lines).toEqual(['a']);
});
