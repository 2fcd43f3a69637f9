// A string that was cut within a character is refused in a caller's own value. In an error's text, it stops nothing.
import { expect, it, vi } from 'vitest';
import { FleetCache } from '../../src/entries/cache/fleet.ts';
import { ByteWriter, messagePackCodec } from '../../src/entries/codec.ts';
import { openRequests, RequestError } from '../../src/entries/host.ts';
import { defineState, map } from '../../src/entries/state.ts';
import { openTestState } from '../../src/entries/state/testing.ts';
import { MemoryNetwork } from '../../src/entries/transport/memory.ts';
import { checkMember } from '../../src/host/driver/members.ts';
import { checkMetadata } from '../../src/replication/membership/member.ts';
import { checkSettlement } from '../../src/services/transaction/commit/settlements.ts';

const CUT = `${'a'.repeat(60)}\ud83d`;
const REFUSED = { code: 'not-encodable', outcome: 'failed' };

it('a ByteWriter refuses a lone surrogate, and writes nothing', () => {
  const writer = new ByteWriter();
  expect(() => writer.text('\ud83d')).toThrow('lone surrogate');
  expect(writer.length).toBe(0);
});

it('a request with a lone surrogate is refused, and an error with one arrives', async () => {
  const network = new MemoryNetwork({ codec: messagePackCodec() });
  const handler = vi.fn((message: unknown) => {
    // Details that cannot be encoded make the server shorten the message, here within a character.
    throw message === null ? new RequestError('no', CUT) : new RequestError('no', message as string, { details: 1n });
  });
  await using _ = openRequests(network.transport('a').channel('c'), { handler });
  await using client = openRequests(network.transport('b').channel('c'));
  await expect(client.request('a', CUT)).rejects.toMatchObject(REFUSED);
  expect(handler).not.toHaveBeenCalled();
  await expect(client.request('a', null)).rejects.toMatchObject({ code: 'no', message: CUT.toWellFormed() });
  await expect(client.request('a', `a${'😀'.repeat(200)}`)).rejects.toMatchObject({ code: 'no' });
});

it('a state refuses an argument with a lone surrogate, and survives an error with one', async () => {
  const fail = (_: unknown, length: number): void => {
    throw new RequestError('no', `a${'😀'.repeat(length)}`.slice(0, -1));
  };
  const definition = defineState(
    { notes: map<string, { text: string }>() },
    { fail, put: ({ notes }, note: { text: string }) => void notes.set('k', note) },
    { failToRead: fail, get: ({ notes }) => notes.get('k') },
  );
  await using member = await openTestState(definition);
  const { state } = member;
  await expect(state.put({ text: CUT })).rejects.toMatchObject(REFUSED);
  for (const length of [40, 400_000]) await expect(state.fail(length)).rejects.toMatchObject({ code: 'no' });
  await expect(state.failToRead(40)).rejects.toMatchObject({ code: 'no' });
  await state.put({ text: 'whole' });
  expect(await state.get()).toEqual({ text: 'whole' });
});

it.each<[string, (text: string) => unknown]>([
  ["a member's address", (address) => checkMember('members', { id: 'a', address }, null)],
  ['a value of metadata', (text) => checkMetadata({ text })],
  ['a name in metadata', (text) => checkMetadata({ [text]: '' })],
  ['the reason of a settlement', (text) => checkSettlement('aborted', text)],
])('%s, which is encoded in the background, is checked at the call', (_, check) => {
  expect(() => check(CUT)).toThrow(expect.objectContaining({ code: 'invalid-option' }));
  check(`${CUT}\ude00`);
});

it('a FleetCache refuses a key with a lone surrogate, which would block its other deletes', async () => {
  const transport = new MemoryNetwork().transport('a');
  await using cache = new FleetCache({ transport, members: ['a'], ttlMs: 1000, load: () => 1 });
  for (const call of [cache.fetch(CUT), cache.delete(CUT)])
    await expect(call).rejects.toMatchObject({ code: 'invalid-option', outcome: 'failed' });
  expect(await cache.fetch(`${CUT}\ude00`)).toBe(1);
});
