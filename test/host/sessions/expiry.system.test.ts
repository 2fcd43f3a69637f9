import { describe, expect, it } from 'vitest';
import { resultOf, sessionLimits } from '../../../src/entries/host/sessions.ts';
import type { SessionCommand } from '../../../src/host/sessions/session-command.ts';
import { budget } from '../../support/budget.ts';
import { Log, refused } from './ledger.ts';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;

/** A client that sends keep-alives. Its clock offset is a function of the true time. */
class Client {
  readonly #log: Log;
  readonly #offsetAt: (nowMs: number) => number;
  session = 0;

  constructor(log: Log, offsetAt: (nowMs: number) => number = () => 0) {
    this.#log = log;
    this.#offsetAt = offsetAt;
  }

  async open(id: string): Promise<this> {
    this.session = await this.#log.open(id, this.stampMs);
    return this;
  }

  get stampMs(): number {
    return this.#log.nowMs + this.#offsetAt(this.#log.nowMs);
  }

  /** Sends a keep-alive, and returns whether the session is still open. */
  async keepAlive(): Promise<boolean> {
    const command: SessionCommand = { type: 'keepAlive', stampMs: this.stampMs, session: this.session, lowest: 1 };
    return (await this.#log.appendOne(command)).type === 'done';
  }
}

/** Advances time while the clients send keep-alives every `everyMs`. Returns whether all their sessions stayed open. */
async function advance(log: Log, ms: number, everyMs: number, clients: readonly Client[]): Promise<boolean> {
  let allOpen = true;
  for (const end = log.nowMs + ms; log.nowMs < end;) {
    log.nowMs = Math.min(log.nowMs + everyMs, end);
    for (const client of clients) allOpen = (await client.keepAlive()) && allOpen;
  }
  return allOpen;
}

describe('a session whose client is silent', () => {
  it('stays open for exactly the session timeout', async () => {
    const log = new Log();
    const [idle, busy] = [await new Client(log).open('idle'), await new Client(log).open('busy')];
    await advance(log, HOUR, MINUTE, [busy]);
    expect(log.machine.status().sessions).toBe(2);
    await advance(log, 1, 1, [busy]);
    expect(log.machine.status().sessions).toBe(1);
    expect(await idle.keepAlive()).toBe(false);
  });

  it('expires even if each other client only rarely sends a command', async () => {
    const log = new Log();
    await log.open('idle');
    const clients = await Promise.all(Array.from({ length: 20 }, (_, i) => new Client(log).open(`c${i}`)));
    for (let i = 0; i < 130; i++) await advance(log, MINUTE, MINUTE, [clients[i % 20]!]);
    expect(log.machine.status().sessions).toBe(20);
  });
});

describe('an active session', () => {
  it("survives another client's burst of commands after eight hours of low traffic", async () => {
    const log = new Log();
    const [one, other] = [await new Client(log).open('one'), await new Client(log).open('other')];
    await advance(log, 8 * HOUR, 10 * MINUTE, [one, other]);
    for (let i = 0; i < 100; i++) await one.keepAlive();
    expect(await other.keepAlive()).toBe(true);
  });

  it('survives a long outage, even if all other clients reconnect first', async () => {
    const log = new Log();
    const clients = await Promise.all(Array.from({ length: 50 }, (_, i) => new Client(log).open(`c${i}`)));
    await advance(log, HOUR, 10 * MINUTE, clients);
    log.nowMs += 3 * DAY;
    expect(await advance(log, budget(100, 1000), 1, clients.slice(1))).toBe(true);
    expect(await clients[0]!.keepAlive()).toBe(true);
  });

  const hours = (nowMs: number): number => Math.floor(nowMs / HOUR);
  it.each<[string, (nowMs: number) => number]>([
    ['is a day ahead', () => DAY],
    ['is a day behind', () => -DAY],
    ['is set forward by a day each hour', (nowMs) => (hours(nowMs) % 1000) * DAY],
    ['is set back by a day each hour', (nowMs) => -(hours(nowMs) % 1000) * DAY],
    ['jumps between two days with each command', (nowMs) => (Math.floor(nowMs / MINUTE) % 2) * DAY],
    ['is erratic', (nowMs) => Math.floor((Math.sin(nowMs) + 1) * 10 * DAY)],
    ['is near the maximum timestamp', () => Number.MAX_SAFE_INTEGER - 3 * 10 ** 12],
  ])("survives when another client's clock %s", async (_, offsetAt) => {
    const log = new Log();
    const [quiet, others] = [await new Client(log).open('quiet'), await new Client(log).open('other')];
    const wrong = await new Client(log, offsetAt).open('wrong');
    for (let i = 0; i < 48; i++) {
      expect(await advance(log, 30 * MINUTE, MINUTE, [others, wrong])).toBe(true);
      expect(await quiet.keepAlive()).toBe(true);
    }
  });

  it("survives when every client's clock has a different offset", async () => {
    const log = new Log();
    const clients = await Promise.all(
      Array.from({ length: 50 }, (_, i) => new Client(log, () => i * DAY).open(`c${i}`)),
    );
    expect(await advance(log, 5 * HOUR, 20 * MINUTE, clients)).toBe(true);
  });
});

it('an idle session expires even if all clocks are set back by a day', async () => {
  const log = new Log();
  const noon = log.nowMs + HOUR / 2;
  const busy = await new Client(log, (nowMs) => (nowMs > noon ? -DAY : 0)).open('busy');
  await log.open('idle');
  await advance(log, 2 * HOUR, MINUTE, [busy]);
  expect(log.machine.status().sessions).toBe(1);
});

it("the log time resets to the next client's clock when no session is open", async () => {
  const log = new Log();
  const wrong = await new Client(log, () => 1000 * DAY).open('wrong');
  await advance(log, 10 * HOUR, HOUR, [wrong]);
  await log.append(log.close(wrong.session));
  const rare = await new Client(log).open('rare');
  expect(log.machine.status().logTimeMs).toBe(log.nowMs);
  await log.open('idle');
  await advance(log, 5 * HOUR, HOUR / 4, [rare]);
  expect(log.machine.status().sessions).toBe(1);
});

describe('opening a session beyond `maxSessions`', () => {
  const three = sessionLimits({ maxSessions: 3 });
  const opening = (log: Log, stampMs = log.nowMs): SessionCommand => ({ type: 'open', stampMs, id: 'one-more' });

  it('is refused with a backward-compatible code while all sessions are active', async () => {
    const log = new Log();
    await log.append(three);
    const clients = await Promise.all(['a', 'b', 'c'].map((id) => new Client(log).open(id)));
    const answer = await log.appendOne(opening(log));
    expect(answer).toEqual({ type: 'refused', code: 'overloaded', reason: 'too-many-sessions' });
    expect(() => resultOf(answer)).toThrow(expect.objectContaining({ code: 'too-many-sessions', outcome: 'failed' }));
    for (const client of clients) expect(await client.keepAlive()).toBe(true);
  });

  it('succeeds once another session has been idle for the whole timeout', async () => {
    const log = new Log();
    await log.append(three);
    const clients = await Promise.all(['gone', 'b', 'c'].map((id) => new Client(log).open(id)));
    await advance(log, HOUR + MINUTE, MINUTE, clients.slice(1));
    expect(await log.appendOne(opening(log))).toMatchObject({ type: 'opened' });
    expect(log.machine.status().sessions).toBe(3);
  });

  it('eventually succeeds even if the only commands in the log are refused open requests', async () => {
    const log = new Log();
    await log.append(three);
    for (const id of ['a', 'b', 'c']) await log.open(id);
    expect(await log.appendOne(opening(log))).toEqual(refused('overloaded', 'too-many-sessions'));
    for (let i = 0; i < 20; i++) {
      log.nowMs += 10 * MINUTE;
      await log.appendOne(opening(log));
    }
    expect(await log.appendOne(opening(log))).toMatchObject({ type: 'opened' });
  });

  it('never evicts live sessions, even if retried with a clock far ahead', async () => {
    const log = new Log();
    await log.append(three);
    const clients = await Promise.all(['a', 'b', 'c'].map((id) => new Client(log).open(id)));
    for (let i = 0; i < 1000; i++) {
      log.nowMs += 1000;
      await log.append(opening(log), opening(log, log.nowMs + DAY), opening(log, log.nowMs + 2 * DAY));
    }
    for (const client of clients) expect(await client.keepAlive()).toBe(true);
  });

  it('returns the existing session if the open is a retry', async () => {
    const log = new Log();
    await log.append(three);
    for (const id of ['a', 'b', 'c']) await log.open(id);
    expect(await log.open('a')).toBe(2);
  });
});

it('the log time resets after all sessions close, even if the next session reuses an id', async () => {
  const log = new Log();
  await log.appendOne(log.close(await log.open('a')));
  log.nowMs += 10 * DAY;
  await log.open('a');
  expect(log.machine.status().logTimeMs).toBe(log.nowMs);
});
