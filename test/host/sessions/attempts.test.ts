import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { Attempts, BatchedCalls, withAttempts, type RetriedCall } from '../../../src/host/sessions/attempts.ts';
import { openSession } from '../../../src/host/sessions/session.ts';

const never = (): Promise<never> => new Promise(() => {});
const lateRequest = (answer: Promise<unknown>) => ({ to: 'a', answer, cancel: vi.fn(), release: vi.fn() });

it('a late response to an earlier attempt settles the call, and releases the other attempts', async () => {
  const lost = lateRequest(never());
  const answer = await withAttempts((attempts) => {
    attempts.trackLate(lost);
    attempts.trackLate(lateRequest(Promise.resolve(7)));
    return never();
  });
  expect([answer, lost.release.mock.calls.length]).toEqual([7, 1]);
});

it.each([false, true])('a late request is cancelled only if it is a long poll (%s)', (isLongPoll) => {
  const request = lateRequest(never());
  Object.assign(new Attempts(() => {}), { isLongPoll }).trackLate(request);
  expect(request.cancel).toHaveBeenCalledTimes(Number(isLongPoll));
});

it('a late answer to a batch gives each open call its own result', async () => {
  const answers: unknown[] = [];
  const calls = [0, 1, 2].map((at) => new Attempts((answer) => (answers[at] = answer)));
  const batch = new BatchedCalls(calls);
  calls[0]!.end();
  expect(batch.isEnded).toBe(false);
  batch.trackLate(lateRequest(Promise.resolve(['x', 'y', 'z'])));
  await new VirtualClock().run(1);
  expect(answers).toEqual([undefined, 'y', 'z']);
});

it('a late refusal does not settle a call that has another attempt in flight', async () => {
  const [clock, settled] = [new VirtualClock(), vi.fn()];
  const propose = (_command: Uint8Array, _options?: unknown, call?: RetriedCall): Promise<never> => {
    call?.trackLate(lateRequest(Promise.resolve({ type: 'refused', code: 'too-many-sessions' })));
    return never();
  };
  openSession({ propose, passesLateAnswers: true }, { clock, callTimeoutMs: 100 }).then(settled, settled);
  await clock.run(200);
  expect(settled).toHaveBeenCalledWith(expect.objectContaining({ code: 'timeout' }));
});
