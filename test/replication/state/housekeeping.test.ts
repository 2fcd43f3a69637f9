import { expect, it, vi } from 'vitest';
import { sessionLimits, sessionRules } from '../../../src/host/sessions/session-command.ts';
import { Housekeeping } from '../../../src/replication/state/housekeeping.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

it('a leader retries proposing the session limits until they apply, and reports failures', async () => {
  const time = new VirtualTime();
  const limits = { maxSessions: 4096, sessionTimeoutMs: 1000 };
  const error = new Error('broken');
  const propose = vi.fn(async () => (limits.sessionTimeoutMs = 600_000)).mockRejectedValueOnce(error);
  const report = vi.fn();
  const done = vi.fn(async () => {});
  const housekeeping = new Housekeeping({
    log: { status: () => ({ id: 'a', leader: 'a', addresses: { a: null }, failed: null }) },
    machine: { sessions: () => ({ limits, rules: 2 }), contents: { chain: {}, programs: { members: ['a'] } } },
    versions: { isAnnounced: true },
    kind: {},
    clock: time.clock,
    propose,
    report,
    done,
  } as never);
  await time.settled(housekeeping.run());
  expect(propose.mock.calls).toEqual([[sessionLimits(limits)], [sessionLimits(limits)]]);
  expect(report.mock.calls).toEqual([[error]]);
  expect(done).toHaveBeenCalledOnce();
});

it('a leader moves a log from the first session rules to the newest', async () => {
  const time = new VirtualTime();
  const sessions: { limits: object; rules?: number } = { limits: { maxSessions: 4096, sessionTimeoutMs: 600_000 } };
  const propose = vi.fn(async () => (sessions.rules = 2));
  const housekeeping = new Housekeeping({
    log: { status: () => ({ id: 'a', leader: 'a', addresses: { a: null }, failed: null }) },
    machine: { sessions: () => sessions, contents: { chain: {}, programs: { members: ['a'] } } },
    versions: { isAnnounced: true },
    kind: {},
    clock: time.clock,
    propose,
    async done() {},
  } as never);
  await time.settled(housekeeping.run());
  expect(propose.mock.calls).toEqual([[sessionRules()]]);
});

it.each([
  ['a', 1],
  ['removed', 0],
])("housekeeping on member %s announces the member's commands %i times", async (id, times) => {
  const time = new VirtualTime();
  const limits = { maxSessions: 4096, sessionTimeoutMs: 600_000 };
  const versions = { isAnnounced: false, commands: ['add'] };
  const propose = vi.fn(async () => (versions.isAnnounced = true));
  const housekeeping = new Housekeeping({
    log: { status: () => ({ id, leader: 'b', addresses: { a: null, b: null }, failed: null }) },
    machine: { sessions: () => ({ limits }), contents: { chain: {} } },
    versions,
    clock: time.clock,
    propose,
    async done() {},
  } as never);
  await time.settled(housekeeping.run());
  expect(propose).toHaveBeenCalledTimes(times);
});
