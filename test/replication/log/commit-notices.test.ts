import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../../src/entries/core.js';
import { VirtualClock } from '../../../src/entries/testing.js';
import { CommitNotices, commitRoleOf } from '../../../src/replication/log/commit-notices.js';

/** A leader whose messages are words: their role, and a number. */
class Leader {
  readonly time = new VirtualClock();
  readonly sent: string[] = [];
  readonly notices: CommitNotices<string>;

  /** Its turns never end, so it does not notice that time stands still. */
  constructor() {
    const { time } = this;
    this.notices = new CommitNotices<string>({
      clock: { now: () => time.now(), wall: () => 0, after: (ms, callback) => time.after(ms, callback), soon() {} },
      roleOf: (message) => (['notice', 'append'] as const).find((role) => message.startsWith(role)) ?? null,
      send: (to, message) => this.sent.push(`${to}: ${message}`),
    });
  }

  send(message: string, to: NodeId = 'b'): void {
    if (!this.notices.holds(to, message)) this.sent.push(`${to}: ${message}`);
  }

  /** Commits so many times, and appends after a pause. Forgets what was sent. */
  work(times: number, pauseMs = 1): this {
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

describe('a notice of the commit index', () => {
  it.each([
    ['the leader has just become busy', () => new Leader().work(15)],
    ['appends follow after 2 ms', () => new Leader().work(50, 2)],
    ['the last one was needed', () => new Leader().work(50).work(1, 2)],
  ])('leaves at once when %s', (_, begin) => {
    const leader = begin();
    leader.send('notice 1');
    expect(leader.sent).toEqual(['b: notice 1']);
  });

  it('of a busy leader is dropped when an append to the same member overtakes it', () => {
    const leader = new Leader().work(16);
    leader.send('notice 1');
    leader.send('notice 1', 'c');
    leader.send('append 2');
    leader.time.advance(100);
    expect(leader.sent).toEqual(['b: append 2', 'c: notice 1']);
  });

  it('leaves after 2 ms when nothing follows: the newest one alone', () => {
    const leader = new Leader().work(16);
    leader.send('notice 1');
    leader.time.advance(1.5);
    leader.send('notice 2');
    expect(leader.sent).toEqual([]);
    leader.time.advance(0.5);
    expect(leader.sent).toEqual(['b: notice 2']);
  });

  it('waits its own 2 ms, also behind one that was overtaken', () => {
    const leader = new Leader().work(16);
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

  it('leaves before another message to the same member', () => {
    const leader = new Leader().work(16);
    leader.send('notice 1');
    leader.send('timeoutNow');
    expect(leader.sent).toEqual(['b: notice 1', 'b: timeoutNow']);
  });

  it('leaves when its node ends, and only once', () => {
    const leader = new Leader().work(16);
    leader.send('notice 1');
    leader.notices.flush();
    expect(leader.sent).toEqual(['b: notice 1']);
    leader.time.advance(100);
    expect(leader.sent).toHaveLength(1);
  });

  it('is a message without entries that is not a heartbeat', () => {
    const messages = [0, 1].flatMap((round) => [[], ['entry']].map((entries) => ({ entries, round })));
    expect(messages.map(commitRoleOf)).toEqual(['notice', 'append', 'append', 'append']);
  });
});
