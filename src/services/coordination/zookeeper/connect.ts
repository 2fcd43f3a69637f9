import { InvalidOptionError } from '../../../core/errors.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { checkServerOptions } from '../../../engines/client/settings.ts';
import { checkUser } from '../checks.ts';
import { SERVER_KEYS, startStore, type ServerStoreOptions } from '../server.ts';
import type { CoordinationStore } from '../store.ts';
import { ZooKeeperEngine } from './engine.ts';
import { loadZooKeeper } from './load.ts';
import { ZnodePaths } from './paths.ts';

/** Options of {@link connectZooKeeper}. */
export interface ZooKeeperOptions extends ServerStoreOptions {
  /** A comma-separated list of servers, such as `'10.0.0.1:2181,10.0.0.2:2181'`. @defaultValue `'127.0.0.1:2181'` */
  readonly servers?: string;
  /** The root znode for all data. It is created if it is missing. @defaultValue `'/quorate'` */
  readonly root?: string;
  /**
   * The user name for ZooKeeper's `digest` authentication. Only this user can then access the data.
   *
   * @defaultValue none: any client can access the data
   */
  readonly username?: string;
  readonly password?: string;
}

/**
 * Opens a store on ZooKeeper 3.4 or newer. Needs the package `node-zookeeper-client`.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `timeout` (no server answers), `unauthorized`, `wrong-server` or `missing-package`
 */
export async function connectZooKeeper(options: ZooKeeperOptions = {}): Promise<CoordinationStore> {
  const { servers = '127.0.0.1:2181', root = '/quorate' } = options;
  checkOptionKeys('connectZooKeeper', options, `servers root username password lazyConnect ${SERVER_KEYS}`);
  const settings = checkServerOptions(options);
  const engine = new ZooKeeperEngine({
    ...settings,
    servers: checkServers(servers),
    paths: new ZnodePaths(checkRoot(root)),
    user: checkUser(options),
    library: await loadZooKeeper(),
  });
  return startStore(engine, options, () => engine.prepare());
}

function checkServers(servers: string): string {
  if (typeof servers === 'string' && /^[^\s,/]+(,[^\s,/]+)*$/.test(servers)) return servers;
  throw new InvalidOptionError('servers', servers, 'a comma-separated list of hosts with ports, such as a:2181,b:2181');
}

function checkRoot(root: string): string {
  if (typeof root === 'string' && /^(\/(?!\.{1,2}(\/|$))[\w.-]+)+$/.test(root)) return root;
  throw new InvalidOptionError('root', root, 'a path of letters, digits, dots and dashes, such as /quorate');
}
