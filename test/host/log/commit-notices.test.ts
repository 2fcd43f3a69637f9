import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { CommitNotices, commitRoleOf } from '../../../src/host/log/commit-notices.ts';
import { nextTurn } from '../../support/next-turn.ts';

/** A fake leader whose messages are strings such as "notice 1" or "append 2". */
class Leader {
  readonly time = new VirtualClock();
  readonly sent: string[] = [];
  readonly notices: CommitNotices<string>;

  /** The clock's `soon` never fires, so `CommitNotices` cannot detect that time is frozen. */
  constructor() {
    const { time } = this;
    this.notices = new CommitNotices<string>({
      clock: { now: () => time.now(), wall: () => 0, after: (ms, callback) => time.after(ms, callback), soon() {} },
      roleOf: (message) => (['notice', 'append'] as const).find((role) => message.startsWith(role)) ?? null,
      send: (to, message) => this.sent.push(`${to}: ${message}`),
    });
  }

  send(message: string, to: NodeId = 'b'): void {
    if (!this.notices.tryDelay(to, message)) this.sent.push(`${to}: ${message}`);
  }

  /** Runs `times` rounds of a notice followed by an append `pauseMs` later, then clears `sent`. */
  warmUp(times: number, pauseMs = 1): this {
    for (let i = 0; i < times; i++) {
      this.send('notice');
      this.time.advance(pauseMs);
      this.send('append');
    }
    this.time.advance(5);
    this.sent.length = 0;
    return this;
  }
}

describe('CommitNotices', () => {
  it.each([
    ['the leader has just become busy', () => new Leader().warmUp(15)],
    ['appends follow after 2 ms', () => new Leader().warmUp(50, 2)],
    ['no append superseded the previous notice', () => new Leader().warmUp(50).warmUp(1, 2)],
  ])('sends a notice immediately when %s', (_, begin) => {
    const leader = begin();
    leader.send('notice 1');
    expect(leader.sent).toEqual(['b: notice 1']);
  });

  it("drops a busy leader's notice when an append to the same member supersedes it", () => {
    const leader = new Leader().warmUp(16);
    leader.send('notice 1');
    leader.send('notice 1', 'c');
    leader.send('append 2');
    leader.time.advance(100);
    expect(leader.sent).toEqual(['b: append 2', 'c: notice 1']);
  });

  it('sends only the newest notice after 2 ms if no append follows', () => {
    const leader = new Leader().warmUp(16);
    leader.send('notice 1');
    leader.time.advance(1.5);
    leader.send('notice 2');
    expect(leader.sent).toEqual([]);
    leader.time.advance(0.5);
    expect(leader.sent).toEqual(['b: notice 2']);
  });

  it('delays a notice for the full 2 ms even if the previous notice was superseded', () => {
    const leader = new Leader().warmUp(16);
    leader.send('notice 1');
    leader.time.advance(1);
    leader.send('append 2');
    leader.time.advance(0.5);
    leader.send('notice 2');
    leader.time.advance(1.5);
    expect(leader.sent).toEqual(['b: append 2']);
    leader.time.advance(0.5);
    expect(leader.sent).toEqual(['b: append 2', 'b: notice 2']);
  });

  it('sends a delayed notice before any other kind of message to the same member', () => {
    const leader = new Leader().warmUp(16);
    leader.send('notice 1');
    leader.send('timeoutNow');
    expect(leader.sent).toEqual(['b: notice 1', 'b: timeoutNow']);
  });

  it('sends a delayed notice exactly once on `flush()`', () => {
    const leader = new Leader().warmUp(16);
    leader.send('notice 1');
    leader.notices.flush();
    expect(leader.sent).toEqual(['b: notice 1']);
    leader.time.advance(100);
    expect(leader.sent).toHaveLength(1);
  });

  it('delays a notice for only one turn if the clock does not advance', async () => {
    const sent: string[] = [];
    const notices = new CommitNotices<'notice' | 'append'>({
      clock: { now: () => 0, wall: () => 0, after: () => () => {} },
      roleOf: (message) => message,
      send: (_to, message) => sent.push(message),
    });
    for (let i = 0; i < 16; i++) for (const message of ['notice', 'append'] as const) notices.tryDelay('b', message);
    expect(notices.tryDelay('b', 'notice')).toBe(true);
    await nextTurn();
    expect(sent).toEqual(['notice']);
  });

  it('treats a message as a notice only if it has no entries and is not a heartbeat', () => {
    const messages = [0, 1].flatMap((round) => [[], ['entry']].map((entries) => ({ entries, round })));
    expect(messages.map(commitRoleOf)).toEqual(['notice', 'append', 'append', 'append']);
  });
});
