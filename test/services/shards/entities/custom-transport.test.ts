import { it, onTestFinished } from 'vitest';
import { openStoreClient, openStoreReplica } from '../../../../src/entries/coordination/embedded.ts';
import { MemoryJournal } from '../../../../src/entries/storage/memory.ts';
import { createTransport, type CustomTransport } from '../../../../src/entries/transport/custom.ts';
import { expectRoomsToMove } from './moving-rooms.ts';

it('entities share one custom transport with their embedded store', async () => {
  const transports = new Map<string, CustomTransport>();
  await expectRoomsToMove(async (id) => {
    const transport = createTransport({ id, send: (packet, to) => transports.get(to.id)!.receive(packet) });
    transports.set(id, transport);
    const store =
      id === 'a'
        ? await openStoreReplica({ transport, journal: new MemoryJournal(), members: { a: null } })
        : openStoreClient({ transport, members: ['a'] });
    onTestFinished(() => store.close().then(() => transport.close()));
    return { store, transport };
  });
});
