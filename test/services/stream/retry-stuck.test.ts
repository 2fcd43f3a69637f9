import { describe, expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/core/errors.ts';
import type { GroupRequest, StreamEngine } from '../../../src/entries/stream.ts';
import { findDeadLetter } from '../../../src/services/stream/operate.ts';
import { replayDeadLetters, retryStuckRecord, skipStuckRecord } from '../../../src/services/stream/repair.ts';
import { overlay } from '../../support/engine-world.ts';
import { failWhen, numberStream } from './number-stream.ts';

const AT = { partition: 0, offset: 0 };

/** Creates a group that is stuck after four attempts, with a long backoff. */
async function stuckGroup(maxAttempts = Infinity) {
  const all = await numberStream(1, 1);
  const handler = vi.fn(failWhen(() => true));
  all.consume(handler, { maxAttempts, backoffMs: 600_000, maxBackoffMs: 600_000, ttlMs: 300_000 });
  while (handler.mock.calls.length < 4) await all.world.run(5000);
  await all.world.run(1000);
  return { ...all, handler };
}

describe('a retry of a stuck record', () => {
  it('reports that the last attempt has made it a dead letter', async () => {
    const { world, stream } = await stuckGroup(5);
    expect(await world.end(retryStuckRecord(stream, 'g', AT), 100)).toEqual({
      isDone: true,
      error: 'a bug',
      isDead: true,
    });
  });

  it('does not mistake an earlier dead letter of the record for a failure', async () => {
    const { world, stream, group, handler } = await stuckGroup();
    await world.end(skipStuckRecord(stream, 'g', AT), 100);
    await world.end(group.seek('start'));
    while (handler.mock.calls.length < 8) await world.run(5000);
    await world.run(1000);
    handler.mockReturnValue(null);
    expect(await world.end(retryStuckRecord(stream, 'g', AT), 100)).toEqual({ isDone: true });
  });

  it('is no skip for 1.0.0, which compares `since`, and does nothing if it is delivered again', async () => {
    const { world, handler } = await stuckGroup();
    const { groups } = world.open().engine;
    const requests: GroupRequest[] = [];
    const request: typeof groups.request = (...args) => (requests.push(args[2]), groups.request!(...args));
    const stream = world.open({ groups: overlay(groups, { request }) }).stream('s');
    await world.end(retryStuckRecord(stream, 'g', AT), 100);
    expect(requests).toMatchObject([{ since: -1 }]);
    const infos = await world.end(world.open().streams());
    // Any other request makes the engine deliver the stored ones again.
    await world.end(groups.request!(infos[0]!, 'g', { type: 'skip', partition: 1, offset: 0, since: 0 }));
    await world.run(1000);
    expect(handler).toHaveBeenCalledTimes(5);
  });
});

describe('the stack of a dead letter', () => {
  it('is stored by a skip', async () => {
    const { world, stream, group } = await stuckGroup();
    await world.end(skipStuckRecord(stream, 'g', AT), 100);
    const [{ id } = { id: '' }] = await world.end(group.deadLetters());
    const { letter } = await world.end(findDeadLetter(stream, 'g', id, { withStack: true }));
    expect(letter?.stack).toContain('number-stream.ts');
  });

  it('survives the replay of another letter', async () => {
    const { world, stream, group, consume, caughtUp } = await numberStream(2, 1);
    consume(
      failWhen(() => true),
      { maxAttempts: 1 },
    );
    await caughtUp();
    const [kept, replayed] = await world.end(group.deadLetters());
    await world.end(replayDeadLetters(stream, 'g', { id: replayed!.id }), 100);
    const { letter } = await world.end(findDeadLetter(stream, 'g', kept!.id, { withStack: true }));
    expect(letter?.stack).toContain('number-stream.ts');
  });

  it('is left out before the data is, if the letter is too large', async () => {
    const { world, group, consume, caughtUp } = await numberStream(1, 1);
    const { engine } = world.open();
    const append: StreamEngine['append'] = (...args) =>
      JSON.stringify(args).includes('number-stream.ts')
        ? Promise.reject(new QuorateError('too-large', 'the record is too large'))
        : engine.append(...args);
    consume(
      failWhen(() => true),
      { maxAttempts: 1 },
      { append },
    );
    await caughtUp();
    expect(await world.end(group.deadLetters())).toMatchObject([{ data: 0 }]);
  });
});
