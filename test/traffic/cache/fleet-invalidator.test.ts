import { expect, it, vi } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import { Invalidator } from '../../../src/traffic/cache/fleet/invalidator.js';

function open() {
  const tell = vi.fn(async (_member: string, _keys: readonly string[] | null) => {});
  const deletes = new Invalidator({ clock: new VirtualClock(), random: undefined, sendDelete: tell, onError() {} });
  deletes.setMembers(['b']);
  return { deletes, tell, sentKeys: () => tell.mock.calls.map(([, keys]) => keys) };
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
