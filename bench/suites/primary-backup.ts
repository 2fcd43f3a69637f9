import { openStore } from 'quorate/coordination/node';
import { sideBySide } from '../cluster/cases.ts';
import { Cluster } from '../cluster/cluster.ts';
import { Scratch } from '../cluster/scratch.ts';
import type { Backups } from '../cluster/server.ts';
import type { Suite } from '../harness.ts';
import { freePort } from '../ports.ts';

/*
 * Runs the `raft-cluster` load on a primary with one synchronous backup, compared with the other modes and with our
 * three-member Raft. The configuration records live in an embedded store in this process, which is off the write path.
 */

const CLIENTS = [1, 64];

const suite: Suite = async () => {
  const scratch = new Scratch('store');
  const members = { store: `127.0.0.1:${await freePort()}` };
  const store = await openStore({ id: 'store', cluster: 'bench', members, directory: scratch.directory });
  const start = (size: number, acks: Backups['acks']): Promise<Cluster> =>
    Cluster.start(size, { engine: 'primary-backup', backups: { store: members, key: `acks/${acks}`, acks } });
  const cases = sideBySide(
    [
      [null, await start(2, 'all')],
      ['any 1 of 2 backups', await start(3, 1)],
      ['an asynchronous backup', await start(2, 0)],
      ['our Raft', await Cluster.start()],
    ],
    CLIENTS,
  );
  const close = async (): Promise<void> => {
    await store.close();
    await scratch.end();
  };
  return [...cases.slice(0, -1), { ...cases.at(-1)!, close }];
};

export default suite;
