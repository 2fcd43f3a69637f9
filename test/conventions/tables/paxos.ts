import { MultiPaxosNode, PaxosNode, RegisterNode } from '../../../src/entries/paxos.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { drainedCheck, logRow, MACHINE, memoryNodeOptions } from '../../host/log/house-scenes.ts';
import { VirtualTime } from '../../support/virtual-time.ts';
import type { Tables, WaitCheck, BlockedCall } from '../table.ts';

const both = ['a', 'b'];
const changes = { set: () => 1 };
const openPaxos = (more: object = {}) => PaxosNode.open({ ...memoryNodeOptions('a', both), ...more });
const openRegisters = (more: object = {}) => RegisterNode.open({ ...memoryNodeOptions('a', both), changes, ...more });

/** A call on a node whose only peer is missing. */
function withoutPeer<Node extends { close(): unknown }>(
  open: () => Promise<Node>,
  call: (node: Node) => BlockedCall['call'],
): WaitCheck {
  return { prepare: async ({ keep }) => ({ call: call(keep(await open())) }) };
}

export default {
  'quorate/paxos': {
    plain: `ChangeRejectedError multiPaxosCodec parseFastPaxosMessage
      parseMultiPaxosMessage parsePaxosMessage parseRegisterMessage recordsOf replayMultiPaxos
      replayMultiPaxosSnapshot replayPaxos replayRegister`,
    rows: {
      MultiPaxosNode: logRow((options) => MultiPaxosNode.open(options), {
        drained: drainedCheck((options) => MultiPaxosNode.open({ ...options, maxOpenBytes: 100 })),
      }),
      PaxosNode: {
        make: openPaxos,
        async fails(options, { keep }) {
          const [time, network] = [new VirtualTime(), new MemoryNetwork()];
          const [a, b] = both.map((id) => ({ ...memoryNodeOptions(id, both, network), clock: time.clock }));
          keep(await openPaxos(b));
          const first = await openPaxos(a);
          await time.until(() => first.status().admitted);
          await first.close();
          keep(await openPaxos({ ...a, ...options, journal: new MemoryJournal() }));
          await time.clock.run(2000);
        },
        waits: {
          ready: withoutPeer(openPaxos, (node) => (options) => node.ready(options)),
          propose: withoutPeer(openPaxos, (node) => (options) => node.propose(Uint8Array.of(1), options)),
          learn: withoutPeer(openPaxos, (node) => (options) => node.learn(options)),
        },
      },
      RegisterNode: {
        make: openRegisters,
        async fails(options, { keep }) {
          const parts = memoryNodeOptions('a');
          parts.journal.checkpoint = () => Promise.reject(new Error('no room'));
          await keep(await openRegisters({ ...parts, ...options, checkpointEveryBytes: 1 })).change('k', 'set');
        },
        waits: {
          ready: withoutPeer(openRegisters, (node) => (options) => node.ready(options)),
          change: withoutPeer(openRegisters, (node) => (options) => node.change('k', 'set', undefined, options)),
          read: withoutPeer(openRegisters, (node) => (options) => node.read('k', options)),
          delete: withoutPeer(openRegisters, (node) => (options) => node.delete('k', options)),
        },
      },
      createMultiPaxos: { make: MACHINE },
      MultiPaxosMachine: { make: MACHINE },
      initialMultiPaxosState: { make: MACHINE },
      createFastPaxos: { make: MACHINE },
      createPaxos: { make: MACHINE },
      PaxosMachine: { make: MACHINE },
      initialPaxosState: { make: MACHINE },
      RegisterMachine: { make: MACHINE },
      initialRegisterState: { make: MACHINE },
    },
  },
} satisfies Tables;
