import { execFile, spawn } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { loadOptionsFor } from '../../cluster/cases.ts';
import type { ClientLoadResult } from '../../cluster/client.ts';
import { Clients } from '../../cluster/clients.ts';
import type { LoadOptions } from '../../cluster/cluster.ts';
import { Scratch } from '../../cluster/scratch.ts';
import { freePorts } from '../../ports.ts';

const JARS = ['zookeeper', 'zookeeper-jute', 'slf4j-api', 'slf4j-nop', 'metrics-core', 'snappy-java'];
const NETTY = ['buffer', 'codec', 'common', 'handler', 'resolver', 'transport'].map((part) => `netty-${part}`);
const CLASS_PATH = ['-cp', [...JARS, ...NETTY].map((jar) => `/usr/share/java/${jar}.jar`).join(':')];

/** How long three servers may take to elect a leader. */
const START_MS = 60_000;

/** Enough to create all keys of 64 clients, and to have the JVM compile the code that sets them. */
const WARM_UP_PUTS = 300_000;

/** Three ZooKeeper servers with default settings (so with fsync), and one process for all clients. */
export class ZooKeeper {
  /** `name@version`. */
  readonly name: string;
  /** The share of a core that the clients used in the last load. */
  clientShare = NaN;
  readonly #scratch = new Scratch('zookeeper');
  readonly #clients = new Clients();
  #leader = '';

  private constructor(name: string) {
    this.name = name;
  }

  /** Starts a cluster. Warns and returns `null` if ZooKeeper or Java is missing. */
  static async start(): Promise<ZooKeeper | null> {
    let zooKeeper: ZooKeeper | null = null;
    try {
      zooKeeper = new ZooKeeper(await zooKeeperName());
      await zooKeeper.#start();
      return zooKeeper;
    } catch (error) {
      await zooKeeper?.stop();
      const reason = (error as Error).message.split('\n')[0];
      process.stderr.write(
        `without ZooKeeper (install libzookeeper-java and default-jre-headless for it): ${reason}\n`,
      );
      return null;
    }
  }

  /** A JVM takes much longer than Node.js to reach its full speed. */
  async warmUp(): Promise<void> {
    process.stderr.write(`warming ZooKeeper up with ${WARM_UP_PUTS} puts\n`);
    await this.load({ ...loadOptionsFor(64), puts: WARM_UP_PUTS, seconds: 600 });
  }

  /** Puts the leader under load. Connecting to a follower would add a hop. */
  async load(options: LoadOptions): Promise<ClientLoadResult> {
    const load = await this.#clients.run({ ...options, leader: 'leader', address: this.#leader, engine: 'zookeeper' });
    if ('error' in load) throw new Error(load.error);
    this.clientShare = ((load.cpuUs / load.puts) * load.opsPerSecond) / 1e6;
    return load;
  }

  /** Kills all processes and deletes their data. */
  async stop(): Promise<void> {
    await this.#clients.stop();
    await this.#scratch.end();
  }

  async #start(): Promise<void> {
    const ports = await freePorts(9);
    const clientPorts = ports.slice(6);
    const servers = [0, 1, 2].map((i) => `server.${i + 1}=127.0.0.1:${ports[i]}:${ports[3 + i]}`);
    for (const [i, port] of clientPorts.entries()) {
      const folder = join(this.#scratch.directory, String(i + 1));
      const settings = [
        ...['tickTime=2000', 'initLimit=10', 'syncLimit=5', 'admin.enableServer=false', ...servers],
        ...[`dataDir=${folder}`, `clientPort=${port}`, 'clientPortAddress=127.0.0.1'],
      ];
      await mkdir(folder);
      await writeFile(join(folder, 'myid'), String(i + 1));
      await writeFile(join(folder, 'zoo.cfg'), settings.join('\n'));
      const main = ['org.apache.zookeeper.server.quorum.QuorumPeerMain', join(folder, 'zoo.cfg')];
      this.#scratch.watch(spawn('java', ['-Xms1g', '-Xmx1g', ...CLASS_PATH, ...main], { stdio: 'ignore' }));
    }
    this.#leader = `127.0.0.1:${await findLeader(clientPorts)}`;
  }
}

async function zooKeeperName(): Promise<string> {
  const { stdout } = await promisify(execFile)('java', [...CLASS_PATH, 'org.apache.zookeeper.version.VersionInfoMain']);
  return `zookeeper@${/version (\d+\.\d+\.\d+)/.exec(stdout)![1]}`;
}

/** The port of the leader, once all others follow it. */
async function findLeader(ports: readonly number[]): Promise<number> {
  for (const deadline = performance.now() + START_MS; performance.now() < deadline; await setTimeout(100)) {
    const modes = await Promise.all(ports.map(fetchMode));
    if (modes.includes('leader') && !modes.includes(undefined)) return ports[modes.indexOf('leader')]!;
  }
  throw new Error(`no leader with two followers within ${START_MS / 1000} s`);
}

/** Returns a server's mode, such as `leader`; `undefined` if it is not serving. */
async function fetchMode(port: number): Promise<string | undefined> {
  const socket = connect(port, '127.0.0.1').setTimeout(2000, () => socket.destroy());
  socket.write('srvr');
  return /Mode: (\w+)/.exec(await text(socket).catch(() => ''))?.[1];
}
