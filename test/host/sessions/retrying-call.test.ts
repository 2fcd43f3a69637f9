import { expect, it, onTestFinished, vi } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { openSession, type Proposer } from '../../../src/entries/host/sessions.ts';
import { DEFAULT_LIMITS } from '../../../src/host/sessions/limits.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

const opened = (session: number) => ({ type: 'opened', session, used: false, limits: DEFAULT_LIMITS }) as const;
const expired = { type: 'refused', code: 'session-expired' } as const;
const command = Uint8Array.of(1);

/** Opens a session under the version 1 rules, on a mock log that returns 7 by default. */
async function start() {
  const time = new VirtualTime();
  const propose = vi
    .fn<Proposer['propose']>()
    .mockResolvedValue({ type: 'result', result: 7 })
    .mockResolvedValueOnce(opened(1));
  const session = await openSession({ propose }, { clock: time.clock, random: () => 0.5, keepAlive: true });
  onTestFinished(() => session.close());
  const answerAfter = (ms: number, answer: Awaited<ReturnType<Proposer['propose']>>) =>
    propose.mockImplementationOnce(() => new Promise((resolve) => time.clock.after(ms, () => resolve(answer))));
  return { time, propose, session, answerAfter };
}

it('a command is retried when the proposer throws instead of rejecting', async () => {
  const { time, propose, session } = await start();
  propose.mockImplementationOnce(() => {
    throw new QuorateError('overloaded', 'busy');
  });
  expect(await time.settled(session.propose(command))).toBe(7);
});

it('an application error reaches the caller unchanged, even after a timed-out attempt', async () => {
  const { time, propose, session } = await start();
  const error = new RangeError('mine');
  propose
    .mockRejectedValueOnce(new QuorateError('timeout', 'late', { outcome: 'unknown' }))
    .mockRejectedValueOnce(error);
  expect(await time.rejection(session.propose(command))).toBe(error);
});

it('commands proposed while the session is reopening wait for the same open request', async () => {
  const { time, propose, session, answerAfter } = await start();
  propose.mockResolvedValueOnce(expired);
  answerAfter(50, opened(2));
  const first = session.propose(command);
  await time.clock.run(10);
  expect(await time.settled(Promise.all([first, session.propose(command), session.propose(command)]))).toEqual([
    7, 7, 7,
  ]);
});

it('a late `session-expired` reply to a keep-alive does not expire the reopened session', async () => {
  const { time, session, answerAfter } = await start();
  answerAfter(50, expired).mockResolvedValueOnce(expired).mockResolvedValueOnce(opened(2));
  await time.clock.run(DEFAULT_LIMITS.sessionTimeoutMs / 20);
  await session.propose(command);
  await time.clock.run(50);
  expect([session.number, session.status().expired]).toEqual([2, false]);
});

it.each([100_000.1, 100_000.6, 100_001.1])(
  'a keep-alive is sent when its timer fires, despite floating-point rounding at %d ms',
  async (startMs) => {
    const { time, session, propose } = await start();
    await time.clock.run(startMs);
    await session.propose(command);
    const after = time.clock.after.bind(time.clock);
    // Prevents a busy loop.
    vi.spyOn(time.clock, 'after').mockImplementation((ms, callback) => after(ms || Infinity, callback));
    propose.mockClear();
    await time.clock.run(DEFAULT_LIMITS.sessionTimeoutMs / 20);
    expect(propose).toHaveBeenCalledOnce();
  },
);
