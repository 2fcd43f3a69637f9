import { describe, expect, it } from 'vitest';
import { sessionLimits } from '../../../src/entries/host/sessions.ts';
import { Log, refused, result } from './ledger.ts';

const TIMEOUT = 16_000;
/** The most that one timestamp can advance the log time. */
const MAX_STEP_MS = TIMEOUT / 16;

/** Returns a log under the version 1 rules, with a session timeout of 16 s. */
async function shortSessions(): Promise<Log> {
  const log = new Log('long ago');
  await log.append(sessionLimits({ sessionTimeoutMs: TIMEOUT }));
  return log;
}

/** Advances the log time with keep-alives from one session. */
async function advance(log: Log, session: number, ms: number): Promise<void> {
  for (const end = log.nowMs + ms; log.nowMs < end;) {
    log.nowMs = Math.min(log.nowMs + MAX_STEP_MS, end);
    await log.append(log.keepAlive(session));
  }
}

describe('an idle session under the version 1 rules', () => {
  it('stays open for exactly the session timeout', async () => {
    const log = await shortSessions();
    const [idle, busy] = [await log.open('idle'), await log.open('busy')];
    await advance(log, busy, TIMEOUT);
    expect(log.machine.status().sessions).toBe(2);
    await advance(log, busy, 1);
    expect(log.machine.status().sessions).toBe(1);
    expect(await log.appendOne(log.command(idle, 1))).toEqual(refused('session-expired'));
    expect(log.ledger.lines).toEqual([]);
  });

  it.each([
    ['a command', (log: Log, session: number) => log.command(session, 1)],
    ['a keep-alive', (log: Log, session: number) => log.keepAlive(session)],
    ['being opened again', (log: Log) => ({ type: 'open', stampMs: log.nowMs, id: 'idle' }) as const],
  ])('has its timeout reset by %s', async (_, use) => {
    const log = await shortSessions();
    const [idle, busy] = [await log.open('idle'), await log.open('busy')];
    await advance(log, busy, TIMEOUT);
    await log.append(use(log, idle));
    await advance(log, busy, TIMEOUT);
    expect(log.machine.status().sessions).toBe(2);
    await advance(log, busy, 1);
    expect(log.machine.status().sessions).toBe(1);
  });

  it('stays open if it sends the first command after its timeout has elapsed', async () => {
    const log = await shortSessions();
    const [idle, busy] = [await log.open('idle'), await log.open('busy')];
    await advance(log, busy, TIMEOUT);
    log.nowMs += 500;
    expect(await log.appendOne(log.command(idle, 1, 'x'))).toEqual(result('1: x'));
  });
});

describe('the log time under the version 1 rules', () => {
  it('never decreases', async () => {
    const log = await shortSessions();
    const session = await log.open('a');
    const { logTimeMs } = log.machine.status();
    log.nowMs -= 100_000;
    await log.append(log.keepAlive(session), log.keepAlive(99));
    expect(log.machine.status().logTimeMs).toBe(logTimeMs);
  });

  it('advances by at most a sixteenth of the timeout per command', async () => {
    const log = await shortSessions();
    const idle = await log.open('a');
    const { logTimeMs } = log.machine.status();
    log.nowMs += 10 ** 12;
    await log.open('b');
    expect(log.machine.status()).toMatchObject({ sessions: 2, logTimeMs: logTimeMs + MAX_STEP_MS });
    for (let i = 0; i < 15; i++) await log.open('b');
    expect(log.machine.status().sessions).toBe(2);
    await log.open('b');
    expect(log.machine.status().sessions).toBe(1);
    expect(await log.appendOne(log.command(idle, 1))).toEqual(refused('session-expired'));
  });

  it('adopts any timestamp while no session is open', async () => {
    const log = await shortSessions();
    await log.open('a');
    expect(log.machine.status().logTimeMs).toBe(log.nowMs);
  });
});

describe('opening a session beyond `maxSessions` under the version 1 rules', () => {
  it('evicts the least recently used session, even if all timestamps are equal', async () => {
    const log = new Log('long ago');
    await log.append(sessionLimits({ maxSessions: 3 }));
    const [a, b, c] = [await log.open('a'), await log.open('b'), await log.open('c')];
    await log.append(log.command(a, 1));
    const d = await log.open('d');
    const answers = await log.append(...[b, a, c, d].map((session) => log.keepAlive(session)));
    expect(answers.map(({ type }) => type)).toEqual(['refused', 'done', 'done', 'done']);
  });

  it('keeps the new session when the limit is 1', async () => {
    const log = new Log('long ago');
    await log.append(sessionLimits({ maxSessions: 1 }));
    await log.open('a');
    const b = await log.open('b');
    expect(await log.appendOne(log.keepAlive(b))).toEqual({ type: 'done' });
  });
});

it('lowering `maxSessions` evicts the least recently used sessions under the version 1 rules', async () => {
  const log = new Log('long ago');
  const sessions = [await log.open('a'), await log.open('b'), await log.open('c')];
  await log.append(log.keepAlive(sessions[0]!), sessionLimits({ maxSessions: 2 }));
  const answers = await log.append(...sessions.map((session) => log.keepAlive(session)));
  expect(answers.map(({ type }) => type)).toEqual(['done', 'refused', 'done']);
});
