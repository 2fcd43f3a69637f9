import { expect, it } from 'vitest';
import { announcement, Programs } from '../../../src/replication/state/programs.ts';

it('`Programs` tracks at most 256 members', () => {
  const programs = new Programs({}, false);
  programs.announce(announcement(7 as never, ['add']));
  for (let i = 0; i < 300; i++) programs.announce(announcement(`m${i}`, ['add']));
  programs.announce(announcement('m0', []));
  expect([programs.members.length, programs.members[0]]).toEqual([256, 'm0']);
  expect(programs.refusalOf('add')).toMatchObject({ code: 'command-unavailable' });
});
