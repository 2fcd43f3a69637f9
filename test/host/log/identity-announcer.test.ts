import { expect, it } from 'vitest';
import { IdentityAnnouncer } from '../../../src/host/log/identity-announcer.ts';

it.each([
  [{ identity: 'j', introduced: true }, ['c j', 'd j', 'b j']],
  [{ identity: null, introduced: true }, ['c joined', 'd joined', 'b joined']],
  [{ identity: 'j', introduced: false }, []],
])('`IdentityAnnouncer` with the state %j sends %j when voters are added or re-added', (state, expected) => {
  const members = (ids: string) => [...ids].map((id) => ({ id, address: null }));
  const sent: string[] = [];
  const channel = { send: (to: string, { identity }: { identity: string }) => sent.push(`${to} ${identity}`) > 0 };
  const voters = new IdentityAnnouncer({ id: 'a', channel: channel as never, state, voters: members('b') });
  for (const ids of ['abcd', 'acd', 'abcd']) voters.votersChanged(members(ids));
  expect(sent).toEqual(expected);
});
