import { expect, vi } from 'vitest';
import type { CoordinationStore } from '../../../../src/entries/coordination.ts';
import { openEntities, type EntitiesOptions, type EntityContext } from '../../../../src/entries/shards.ts';

type Connect = (id: string) => Promise<{ store: CoordinationStore } & Pick<EntitiesOptions, 'transport' | 'unsafe'>>;

/** Starts the owners `a` and `b`. Then `b` calls and subscribes to a room of `a`, before and after `a` closes. */
export async function expectRoomsToMove(connect: Connect): Promise<void> {
  const start = async (id: string) => {
    const { store, ...options } = await connect(id);
    const open = async (room: string, { guard, publish }: EntityContext<string>) => {
      let count = (await store.list(`lines/${room}/`)).entries.length;
      return {
        place: () => id,
        async say(line: string) {
          await store.put(`lines/${room}/${count}`, line, { ifRevision: 0n, ...(store.caps.guards && { guard }) });
          publish(line);
          return `line ${++count} on ${id}`;
        },
      };
    };
    return openEntities(store, { name: 'rooms', count: 2, ttlMs: 60_000, open, ...options });
  };
  await using a = await start('a');
  await using b = await start('b');
  await vi.waitUntil(() => [a, b].every((rooms) => rooms.status().shards.owned.length === 1), { timeout: 20_000 });
  let index = 0;
  while ((await b.get(`room-${index}`).place()) !== 'a') index++;
  const room = b.get(`room-${index}`);
  await using events = b.subscribe(`room-${index}`);
  const next = async () => (await events.next()).value;

  expect(await next()).toMatchObject({ type: 'resync' });
  expect(await room.say('hello')).toBe('line 1 on a');
  expect(await next()).toMatchObject({ message: 'hello' });
  await a.close();
  expect(await next()).toMatchObject({ type: 'resync' });
  expect(await room.say('bye')).toBe('line 2 on b');
  expect(await next()).toMatchObject({ message: 'bye' });
}
