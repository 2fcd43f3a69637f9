import {
  AsyncPrimaryBackupNode,
  PrimaryBackupNode,
  type PrimaryBackupNodeOptions,
} from '../../../src/entries/primary-backup.ts';
import { noopStateMachine, leaderLogRow, MACHINE, memoryNodeOptions } from '../../host/log/house-scenes.ts';
import { openOnStore, StoreLink, withStore } from '../../services/primary-backup/node-store.ts';
import type { Row, Tables } from '../table.ts';

type Open = (options: PrimaryBackupNodeOptions) => Promise<Pick<AsyncPrimaryBackupNode, 'promote' | 'close'>>;

/** A `promote` call that blocks because the store does not respond. */
function promoteOn(open: Open): Row['waits'] {
  return {
    promote: {
      async prepare({ keep }) {
        const options = withStore({
          ...memoryNodeOptions('a', ['a', 'b']),
          stateMachine: noopStateMachine,
          newCluster: true,
        });
        const link = Object.assign(new StoreLink(options.store), { fault: 'silent' });
        const node = keep(await open({ ...options, store: link.store }));
        return { call: (given) => node.promote(given) };
      },
    },
  };
}

const synchronous = leaderLogRow(openOnStore);
const asynchronous = leaderLogRow((options) => AsyncPrimaryBackupNode.open(withStore(options)) as never);
const { read: _read, lead: _lead, ...asynchronousWaits } = asynchronous.waits!;

export default {
  'quorate/primary-backup': {
    plain: `parseMessage`,
    rows: {
      PrimaryBackupNode: {
        ...synchronous,
        waits: { ...synchronous.waits, ...promoteOn((options) => PrimaryBackupNode.open(options)) },
      },
      AsyncPrimaryBackupNode: {
        ...asynchronous,
        async fails(given, { keep }) {
          const options = withStore({ ...memoryNodeOptions('a'), stateMachine: noopStateMachine, ...given });
          const link = Object.assign(new StoreLink(options.store), { fault: 'refused' });
          keep(await AsyncPrimaryBackupNode.open({ ...options, store: link.store }));
        },
        waits: {
          ...asynchronousWaits,
          ...promoteOn((options) => AsyncPrimaryBackupNode.open(options)),
          propose: {
            async prepare({ keep }) {
              const options = withStore({ ...memoryNodeOptions('a'), stateMachine: noopStateMachine });
              const node = keep(await AsyncPrimaryBackupNode.open(options));
              await node.ready();
              options.journal.append = () => new Promise(() => {});
              return { call: (given) => node.propose(Uint8Array.of(1), given) };
            },
          },
        },
      },
      create: { make: MACHINE },
      PrimaryBackupMachine: { make: MACHINE },
      initialState: { make: MACHINE },
    },
  },
} satisfies Tables;
