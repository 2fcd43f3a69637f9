// Starts throwaway servers from test/support/servers. A helper process removes each server when this process exits.
import { fork } from 'node:child_process';
import { join } from 'node:path';
import { CHECKOUT, COMPAT } from './environment.mjs';

/**
 * Starts an empty server on a loopback port. It keeps no process alive. Rejects if the server is not installed.
 *
 * @param {'postgres' | 'redis' | 'nats' | 'mariadb' | 'mysql' | 'etcd' | 'consul' | 'zookeeper'} kind
 * @returns its `url` and `port`, the `folder` of its files, and the path of its `program`. `restart()` kills it, and
 *   starts it again with those files. `halt()` shuts it down cleanly.
 */
export async function startServer(kind) {
  const keeper = fork(join(COMPAT, 'lib/server-keeper.ts'), [kind], {
    cwd: CHECKOUT,
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  const answer = async () => {
    keeper.ref();
    keeper.channel.ref();
    const message = await new Promise((resolve, reject) => {
      keeper.once('message', resolve).once('exit', () => reject(new Error(`${kind} did not start`)));
    });
    keeper.unref();
    keeper.channel.unref();
    return message;
  };
  const order = async (what) => {
    keeper.send(what);
    await answer();
  };
  return { ...(await answer()), restart: () => order('restart'), halt: () => order('halt') };
}
