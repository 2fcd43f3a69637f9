import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import type { Participant } from '../../../../src/services/transaction/commit/participant.ts';
import { BackgroundRetries } from '../../../../src/services/transaction/commit/background-retries.ts';
import { ResourceManager } from '../../../../src/services/transaction/commit/resource.ts';

function start(given: Partial<Participant>) {
  const clock = new VirtualClock();
  const repeated = new BackgroundRetries(clock);
  const answers: unknown[] = [];
  const journal = { settlements: new Map(), addSettlement: () => Promise.reject(new Error('disk full')) };
  const participant: Participant = { prepare: () => 'yes', commit() {}, abort() {}, ...given };
  const resource = new ResourceManager(
    participant,
    journal as never,
    repeated,
    (answer) => void answers.push(answer),
    () => {},
  );
  return { clock, repeated, answers, resource };
}

it('calls to a participant for the same transaction run one at a time', async () => {
  const abort = vi.fn(() => new Promise<void>(() => {}));
  const { clock, resource } = start({ abort });
  resource.prepare('t');
  for (const transaction of ['t', 't', 'other']) {
    resource.end(transaction, 'aborted');
    await clock.run(1);
  }
  expect(abort.mock.calls).toEqual([['t'], ['other']]);
});

it('an unrecognized vote counts as no, and an unrecognized abort result is not heuristic', async () => {
  const { clock, resource, answers } = start({ prepare: () => true as never, abort: () => 7 as never });
  resource.prepare('t');
  resource.end('t', 'aborted');
  await clock.run(1);
  expect(answers).toMatchObject([{ vote: 'no' }, { heuristic: null }]);
});

it('a settlement that cannot be stored does not reach the participant', async () => {
  const commit = vi.fn(() => {});
  await expect(
    start({ commit }).resource.settle({ transaction: 't', settled: 'committed', reason: 'ann', at: 0, decided: null }),
  ).rejects.toThrow('disk full');
  expect(commit).not.toHaveBeenCalled();
});

it('a participant receives no retried or queued decisions after close', async () => {
  const commit = vi.fn(() => Promise.reject(new Error('down')));
  const { clock, resource, repeated, answers } = start({ commit });
  resource.end('t', 'committed');
  resource.end('t', 'committed');
  await clock.run(0);
  repeated.close();
  await clock.run(60_000);
  expect([commit.mock.calls, answers]).toEqual([[['t']], []]);
});
