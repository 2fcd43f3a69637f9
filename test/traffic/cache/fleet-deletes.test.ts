import { expect, it, vi } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import { Deletes } from '../../../src/traffic/cache/fleet/deletes.js';

function open() {
  const tell = vi.fn(async (_member: string, _keys: readonly string[] | null) => {});
  const deletes = new Deletes({ clock: new VirtualClock(), random: undefined, tell, onError() {} });
  deletes.list(['b']);
  return { deletes, tell, sentKeys: () => tell.mock.calls.map(([, keys]) => keys) };
}

it('sends a missed clear to a member that rejoins', () => {
  const { deletes, sentKeys } = open();
  deletes.list([]);
  deletes.record(null);
  deletes.list(['b']);
  expect(sentKeys()).toEqual([null]);
});

it('resends an unacknowledged delete to a member that rejoins', async () => {
  const { deletes, tell, sentKeys } = open();
  tell.mockRejectedValueOnce(new Error('unreachable'));
  deletes.record('k');
  await deletes.tell('b', new Set(['k']));
  deletes.list([]);
  deletes.list(['b']);
  expect(sentKeys()).toEqual([['k'], ['k']]);
});
