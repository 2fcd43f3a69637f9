import { expect, it, vi } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import { Deletes } from '../../../src/traffic/cache/fleet/deletes.js';

function open() {
  const tell = vi.fn(async (_member: string, _keys: readonly string[] | null) => {});
  const deletes = new Deletes({ clock: new VirtualClock(), random: undefined, tell, onError() {} });
  deletes.list(['b']);
  return { deletes, tell, sentKeys: () => tell.mock.calls.map(([, keys]) => keys) };
}

it('a member that is listed again gets the clear that it missed', () => {
  const { deletes, sentKeys } = open();
  deletes.list([]);
  deletes.record(null);
  deletes.list(['b']);
  expect(sentKeys()).toEqual([null]);
});

it('a member that is listed again gets the delete that it had not confirmed', async () => {
  const { deletes, tell, sentKeys } = open();
  tell.mockRejectedValueOnce(new Error('unreachable'));
  deletes.record('k');
  await deletes.tell('b', new Set(['k']));
  deletes.list([]);
  deletes.list(['b']);
  expect(sentKeys()).toEqual([['k'], ['k']]);
});
