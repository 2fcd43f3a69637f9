import { expect, it, vi } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import { OverloadedError, QuorateError, TimeoutError } from '../../../src/core/errors.ts';
import { Invalidator } from '../../../src/traffic/cache/fleet/invalidator.ts';

function open() {
  const tell = vi.fn(async (_member: string, _keys: readonly string[] | null) => {});
  const [clock, errors] = [new VirtualClock(), [] as unknown[]];
  const deletes = new Invalidator({
    clock,
    random: undefined,
    sendDelete: tell,
    onError: (error) => errors.push(error),
  });
  deletes.setMembers(['b']);
  return { deletes, tell, clock, errors, sentKeys: () => tell.mock.calls.map(([, keys]) => keys) };
}

it('the invalidator sends a rejoining member the `clear` that the member missed', () => {
  const { deletes, sentKeys } = open();
  deletes.setMembers([]);
  deletes.record(null);
  deletes.setMembers(['b']);
  expect(sentKeys()).toEqual([null]);
});

it('the invalidator resends an unacknowledged delete when the member rejoins', async () => {
  const { deletes, tell, sentKeys } = open();
  tell.mockRejectedValueOnce(new Error('unreachable'));
  deletes.record('k');
  await deletes.sendDelete('b', new Set(['k']));
  deletes.setMembers([]);
  deletes.setMembers(['b']);
  expect(sentKeys()).toEqual([['k'], ['k']]);
});

it('the invalidator sends deletes and clears to an unlisted peer until a send fails', async () => {
  const { deletes, tell } = open();
  for (const id of ['b', 'unlisted']) deletes.markSeen(id);
  deletes.record('k');
  tell.mockRejectedValueOnce(new Error('unreachable'));
  deletes.record(null);
  await new VirtualClock().run(0);
  deletes.record('later');
  expect(tell.mock.calls).toEqual([
    ['unlisted', ['k']],
    ['unlisted', null],
  ]);
});

it('the invalidator stops tracking a member that leaves before or after its delete times out', async () => {
  const { deletes, tell } = open();
  tell.mockRejectedValue(new TimeoutError('a delete', 1));
  deletes.setMembers(['b', 'c', 'd']);
  for (const id of ['b', 'c']) await deletes.sendDelete(id, null);
  const sent = deletes.sendDelete('d', null);
  deletes.setMembers(['b']);
  await sent;
  expect(deletes.behind).toEqual(['b']);
});

it('the invalidator resends a delete that failed after its member left, when the member rejoins', async () => {
  const { deletes, tell, sentKeys } = open();
  tell.mockRejectedValueOnce(new Error('unreachable'));
  deletes.record('k');
  const sent = deletes.sendDelete('b', new Set(['k']));
  deletes.setMembers([]);
  await sent;
  deletes.setMembers(['b']);
  expect(sentKeys()).toEqual([['k'], ['k']]);
});

it.each([
  [new TimeoutError('a delete', 1), true],
  [new Error('unreachable'), false],
])(
  'the invalidator waits only 50 ms for a member after a timeout, but not after other errors (%s)',
  async (error, isShort) => {
    const { deletes, tell, clock } = open();
    tell.mockRejectedValueOnce(error).mockReturnValue(new Promise(() => {}));
    await deletes.sendDelete('b', null);
    deletes.setMembers(['b', 'c']);
    const ended = vi.fn();
    void deletes.sendDelete('b', null).then(ended);
    await clock.run(51);
    expect(ended).toHaveBeenCalledTimes(isShort ? 1 : 0);
  },
);

it('the invalidator waits fully again for a distant member whose answer came after 50 ms', async () => {
  const { deletes, tell, clock } = open();
  tell.mockRejectedValueOnce(new TimeoutError('a delete', 1));
  tell.mockImplementation(() => new Promise((resolve) => clock.after(200, resolve)));
  await deletes.sendDelete('b', ['x']);
  await clock.run(3000);
  expect([deletes.behind, deletes.isConfirmed]).toEqual([[], true]);
});

it('the invalidator has one request in flight for each member, and merges the deletes made meanwhile', async () => {
  const { deletes, tell, clock, sentKeys } = open();
  tell.mockImplementation(() => new Promise((resolve) => clock.after(10, resolve)));
  const ended: string[] = [];
  for (const key of 'xyzy') void deletes.sendDelete('b', [key]).then(() => ended.push(key));
  expect(sentKeys()).toEqual([['x']]);
  await clock.run(15);
  expect([sentKeys(), ended]).toEqual([[['x'], ['y', 'z']], ['x']]);
  await clock.run(10);
  expect(ended).toEqual([...'xyzy']);
});

it('the invalidator repeats an `overloaded` request while its caller waits, and gives up after two seconds', async () => {
  const { deletes, tell, clock } = open();
  tell.mockRejectedValue(new OverloadedError('pending requests', 1));
  const ended = vi.fn();
  void deletes.sendDelete('b', ['x']).then(ended);
  await clock.run(1900);
  expect([ended.mock.calls, deletes.behind]).toEqual([[], []]);
  await clock.run(200);
  expect([ended.mock.calls.length, deletes.behind]).toEqual([1, ['b']]);
});

it('the invalidator splits a request that is too large, and clears the member if one key is too large', async () => {
  const { deletes, tell } = open();
  const delivered: unknown[] = [];
  tell.mockImplementation(async (_member, keys) => {
    if (keys !== null && keys.join('').length > 2) throw new QuorateError('too-large', 'too large');
    delivered.push(keys);
  });
  await deletes.sendDelete('b', [...'vwxyz']);
  await deletes.sendDelete('b', ['long']);
  expect(delivered).toEqual([['v', 'w'], ['x', 'y'], ['z'], null]);
});

it('the invalidator sends a delete to a named peer that is not listed, and reports its failure', async () => {
  const { deletes, tell, errors } = open();
  tell.mockRejectedValueOnce('unreachable');
  await deletes.sendDelete('former', ['x']);
  expect([tell.mock.calls, errors]).toEqual([[['former', ['x']]], ['unreachable']]);
});

it.each(['before', 'after'])('the invalidator does not retry a delete that fails %s it is closed', async (when) => {
  const [clock, sendDelete] = [new VirtualClock(), vi.fn(() => Promise.reject(new Error('unreachable')))];
  const deletes = new Invalidator({ clock, random: undefined, sendDelete, onError() {} });
  deletes.setMembers(['b']);
  const sent = deletes.sendDelete('b', null);
  if (when === 'before') await sent;
  deletes.close();
  await clock.run(5000);
  expect(sendDelete).toHaveBeenCalledOnce();
});

it('the invalidator sends a rejoining member the deletes that it missed, after 1,000 earlier deletes', () => {
  const { deletes, sentKeys } = open();
  for (let index = 0; index < 1000; index++) deletes.record(`old${index}`);
  deletes.setMembers([]);
  for (const key of ['x', 'y']) deletes.record(key);
  deletes.setMembers(['b']);
  expect(sentKeys()).toEqual([['x', 'y']]);
});

it('the invalidator sends deletes to only the 100 newest unlisted peers', () => {
  const { deletes, tell } = open();
  const peers = Array.from({ length: 101 }, (_, at) => `peer-${at}`);
  for (const id of [...peers, 'b']) deletes.markSeen(id);
  deletes.record('key');
  expect(tell.mock.calls.map(([id]) => id)).toEqual(peers.slice(1));
});

it('the invalidator resends all recent deletes to a former member once 100 others have left after it', () => {
  const { deletes, sentKeys } = open();
  deletes.setMembers(['b', ...Array.from({ length: 100 }, (_, at) => `peer-${at}`)]);
  deletes.record('before');
  deletes.setMembers([]);
  deletes.record('after');
  deletes.setMembers(['b', 'peer-0']);
  expect(sentKeys()).toEqual([['before', 'after'], ['after']]);
});

it.each(['has left', 'is not listed'])('the invalidator does not retry a delete at a peer that %s', async (state) => {
  const { deletes, tell, clock } = open();
  tell.mockRejectedValue(new Error('unreachable'));
  await deletes.sendDelete(state === 'has left' ? 'b' : 'unlisted', ['x']);
  deletes.setMembers([]);
  await clock.run(5000);
  expect(tell).toHaveBeenCalledOnce();
});

it('the invalidator sends deletes again to an unlisted peer that makes a request after a failure', async () => {
  const { deletes, tell, clock, sentKeys } = open();
  tell.mockRejectedValueOnce(new Error('unreachable'));
  for (const key of 'xy') {
    deletes.markSeen('unlisted');
    deletes.record(key);
    await clock.run(0);
  }
  expect(sentKeys()).toEqual([['x'], ['y']]);
});

it('the invalidator sends and reports nothing once it is closed', async () => {
  const { deletes, tell, errors, sentKeys } = open();
  tell.mockRejectedValue(new Error('unreachable'));
  const sent = deletes.sendDelete('b', ['x']);
  deletes.close();
  await Promise.all([sent, deletes.sendDelete('b', ['y'])]);
  expect([sentKeys(), errors]).toEqual([[['x']], []]);
});
