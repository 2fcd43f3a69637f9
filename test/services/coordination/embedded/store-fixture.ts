import {
  openStoreClient,
  openStoreReplica,
  openStoreReplicaOn,
  type StoreMember,
} from '../../../../src/entries/coordination/embedded.ts';
import { systemClock, type Journal, type Transport } from '../../../../src/entries/core.ts';
import { MultiPaxosNode } from '../../../../src/entries/paxos.ts';
import type { ReplicaNode } from '../../../../src/entries/state.ts';
import { MemoryJournal } from '../../../../src/entries/storage/memory.ts';
import type { StorePlace } from '../../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import { ZabNode } from '../../../../src/entries/zab.ts';
import { accessOf, createEmbeddedStore } from '../../../../src/services/coordination/embedded/access.ts';

/** Opens a member on the given transport and journal. */
type OpenMember = (
  transport: Transport,
  journal: Journal,
  members: Readonly<Record<string, null>>,
) => Promise<StoreMember<ReplicaNode>>;

const timing = { electionTimeoutMs: 150, heartbeatIntervalMs: 30 };

const onRaft: OpenMember = (transport, journal, members) =>
  openStoreReplica({ transport, journal, members, ...timing });

export const onMultiPaxos: OpenMember = (transport, journal, members) =>
  openStoreReplicaOn({ transport, journal }, (parts) => MultiPaxosNode.open({ ...parts, members, ...timing }));

export const onZab: OpenMember = (transport, journal, members) =>
  openStoreReplicaOn({ transport, journal }, (parts) => ZabNode.open({ ...parts, members, ...timing }));

/** Starts an in-process cluster. The first `open` returns the first member; later calls create clients. */
export async function embeddedFixture(ids: readonly string[], openMember = onRaft): Promise<StorePlace> {
  const network = new MemoryNetwork({ clock: systemClock });
  const members = Object.fromEntries(ids.map((id) => [id, null]));
  const opened = await Promise.all(ids.map((id) => openMember(network.transport(id), new MemoryJournal(), members)));
  await Promise.all(opened.map((member) => member.ready()));
  let clients = 0;
  return {
    open(clock = systemClock) {
      if (clients++ === 0) return opened[0]!;
      const client = openStoreClient({ transport: network.transport(`client-${clients}`), members: ids });
      return createEmbeddedStore({ ...accessOf(client), clock }); // calls are still retried while `clock` is paused
    },
    async remove() {
      await Promise.all(opened.map((member) => member.close()));
    },
  };
}
