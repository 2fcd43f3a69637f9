import { expect, it, onTestFinished, vi } from 'vitest';
import { IdentityProbes } from '../../src/transport/gossip/identity-probes.ts';

it('`IdentityProbes` matches each reply to its probe, and stops resending after `close`', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const asked: Uint8Array[] = [];
  const questions = new IdentityProbes('a', (_, body) => asked.push(body));
  const ends = Promise.allSettled(
    [1, 2, 3].map(() => questions.identify({ endpoint: () => ({}) } as never, undefined)),
  );
  questions.onAnswer('b', new IdentityProbes('b', () => {}).answer(asked[1]!)!);
  questions.close();
  expect(await ends).toMatchObject([{ reason: { code: 'closed' } }, { value: 'b' }, { reason: { code: 'closed' } }]);
  expect(vi.getTimerCount()).toBe(0);
});

it('an identity probe is sent only after the host name has resolved', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const asked: unknown[] = [];
  const questions = new IdentityProbes('a', (to) => asked.push(to));
  const endpoint = vi.fn().mockReturnValueOnce(null).mockReturnValue({ port: 1 });
  const answer = questions.identify({ endpoint } as never, undefined);
  vi.advanceTimersToNextTimer();
  questions.close();
  await expect(answer).rejects.toMatchObject({ code: 'closed' });
  expect(asked).toEqual([{ port: 1 }]);
});
