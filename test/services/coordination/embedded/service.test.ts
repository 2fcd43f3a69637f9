import { EventEmitter } from 'node:events';
import { describe, expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { notifyNodeFailure } from '../../../../src/host/log/node-failure.ts';
import { StoreService } from '../../../../src/services/coordination/embedded/service.ts';

/** Creates the `StoreService` of follower `a`, on a mock replica at revision 5. */
function open() {
  const clock = new VirtualClock();
  const head = { revision: 5 };
  const read = vi.fn(async () => void (head.revision = 7));
  const node = Object.assign(new EventEmitter(), { status: () => ({ id: 'a', leader: 'b' }), read });
  const local = { head: () => head, changesAfter: () => [] };
  const replica = { node, local, newCallsIn: () => [], guard: () => {}, onApplied: () => () => {} };
  const service = new StoreService(replica as never, {
    clock,
    random: undefined,
    report: () => {},
    limit: {} as never,
  });
  return { clock, node, service };
}

describe('a follower', () => {
  it.each(['status', { watch: { from: '', after: 0 }, skip: 0 }, { renew: ['1'] }, { left: ['1'] }])(
    'redirects the request %j to the leader',
    async (request) => {
      await expect(async () => open().service.answer(request)).rejects.toMatchObject({
        code: 'not-leader',
        leader: 'b',
      });
    },
  );

  it.each([
    null,
    { renew: ['1', 2] },
    { watch: { from: '', after: -1 }, skip: 0 },
    { watch: { from: '', to: 1, after: 0 }, skip: 0 },
  ])('rejects the malformed request %j', (request) => {
    expect(() => open().service.answer(request)).toThrow('does not know this request');
  });

  it.each(['the leader changes', 'it closes'])(
    'answers a pending watch with the latest revision when %s',
    async (when) => {
      const { clock, node, service } = open();
      const answered = vi.fn();
      void service.watch({ from: '', after: 6 }).then(answered);
      await clock.run(1);
      if (when === 'it closes') service.close();
      else node.emit('leader');
      await clock.run(1);
      expect(answered.mock.calls).toEqual([[{ changes: [], revision: 7 }]]);
    },
  );
});

it('a failed member answers pending watches and rejects new ones', async () => {
  const { node, service } = open();
  const waiting = service.watch({ from: '', after: 5 });
  node.read.mockRejectedValue(new Error('disk'));
  notifyNodeFailure(node);
  expect(await waiting).toEqual({ changes: [], revision: 5 });
  await expect(service.watch({ from: '', after: 5 })).rejects.toThrow('disk');
});

it.each([
  [65_535, [3, 3, 3]],
  [65_536, [0, 1, 2]],
])('a %i-byte change is delivered to watches per event loop turn (running totals: %j)', async (length, expected) => {
  const { clock, node, service } = open();
  const turns: (() => void)[] = [];
  Object.assign(clock, { soon: (turn: () => void) => turns.push(turn) });
  node.status = () => ({ id: 'a', leader: 'a' });
  vi.spyOn(service, 'watch').mockResolvedValue({
    changes: [['k', 5, ['x'.repeat(length), 5, 5, 1, '']]],
    revision: 5,
  });
  const answered = vi.fn();
  for (let watch = 0; watch < 3; watch++)
    void Promise.resolve(service.answer({ watch: { from: '', after: 4 }, skip: 0 })).then(answered);
  for (const count of expected) {
    await new Promise((resolve) => setImmediate(resolve));
    expect(answered).toHaveBeenCalledTimes(count);
    turns.shift()?.();
  }
});
