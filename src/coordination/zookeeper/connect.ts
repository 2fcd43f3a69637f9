import {
  checkClock,
  checkNumber,
  checkOptionKeys,
  checkOptions,
  InvalidOptionError,
  type Clock,
} from '../../core/index.js';
import { driverReporter, type StoreOptions } from '../background.js';
import { checkUser } from '../checks.js';
import { startStore, STORE_KEYS } from '../create-store.js';
import type { CoordinationStore } from '../store.js';
import { ZooKeeperEngine } from './engine.js';
import { loadZooKeeper } from './load.js';
import { Paths } from './paths.js';

/** Options of {@link connectZooKeeper}. */
export interface ZooKeeperOptions extends StoreOptions {
  /** The servers, with commas between them, such as `'10.0.0.1:2181,10.0.0.2:2181'`. @defaultValue `'127.0.0.1:2181'` */
  readonly servers?: string;
  /** The node below which all is stored; created when it is missing. @defaultValue `'/quorate'` */
  readonly root?: string;
  /** The user of the scheme `digest`: only this user may use what is stored. @defaultValue none: all may */
  readonly username?: string;
  readonly password?: string;
  /** How long a call may take, in milliseconds. @defaultValue 5000: longer than a failover should take */
  readonly callTimeoutMs?: number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/**
 * Opens a store on ZooKeeper 3.4 or newer. Needs the package `node-zookeeper-client`.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `timeout` when there is no server, `unauthorized`, `wrong-server` or `missing-package`
 */
export async function connectZooKeeper(options: ZooKeeperOptions = {}): Promise<CoordinationStore> {
  const { servers = '127.0.0.1:2181', root = '/quorate', callTimeoutMs = 5000 } = checkOptions('options', options);
  checkOptionKeys('connectZooKeeper', options, `servers root username password callTimeoutMs clock ${STORE_KEYS}`);
  const clock = checkClock(options.clock);
  const engine = new ZooKeeperEngine({
    servers: checkServers(servers),
    paths: new Paths(checkRoot(root)),
    user: checkUser(options),
    callTimeoutMs: checkNumber('callTimeoutMs', callTimeoutMs, { min: 1 }),
    clock,
    report: driverReporter(options, clock),
    library: await loadZooKeeper(),
  });
  return startStore(engine, options, () => engine.prepare());
}

function checkServers(servers: string): string {
  if (typeof servers === 'string' && /^[^\s,/]+(,[^\s,/]+)*$/.test(servers)) return servers;
  throw new InvalidOptionError('servers', servers, 'hosts with ports and commas between them, such as a:2181,b:2181');
}

function checkRoot(root: string): string {
  if (typeof root === 'string' && /^(\/(?!\.{1,2}(\/|$))[\w.-]+)+$/.test(root)) return root;
  throw new InvalidOptionError('root', root, 'a path of letters, digits, dots and dashes, such as /quorate');
}
