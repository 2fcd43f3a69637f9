import { writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { Relay } from '../relay.ts';
import { startServer, type EngineServer } from './server.ts';

const jars = ['zookeeper', 'zookeeper-jute', 'slf4j-api', 'slf4j-simple', 'netty-all', 'metrics-core', 'snappy-java'];
const netty = [
  'buffer',
  'codec',
  'common',
  'handler',
  'resolver',
  'transport',
  'transport-native-epoll',
  'transport-native-unix-common',
];
const classPath = [...jars, ...netty.map((part) => `netty-${part}`)].map((jar) => `/usr/share/java/${jar}.jar`);

/** This Java class logs a line right after ZooKeeper starts serving. An earlier connection may never get a response. */
const AFTER_START = 'org.apache.zookeeper.server.ContainerManager';

/** A ZooKeeper server. */
export type ZooKeeper = EngineServer & { readonly port: number };

/**
 * Starts ZooKeeper for tests.
 *
 * @param extraSettings - extra settings; `FOLDER` in a value is replaced by the server's folder
 */
export async function startZooKeeper(
  extraSettings: Readonly<Record<string, unknown>> = {},
  files: Readonly<Record<string, string>> = {},
): Promise<ZooKeeper> {
  const port = (extraSettings['clientPort'] as number | undefined) ?? (await freePorts(1))[0]!;
  const server = await startServer({
    command: 'java',
    args: (folder) => [
      ...['-Xms64m', '-Xmx1g', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1'],
      ...['defaultLogLevel=error', `log.${AFTER_START}=info`].map((setting) => `-Dorg.slf4j.simpleLogger.${setting}`),
      ...['-cp', classPath.join(':')],
      ...['org.apache.zookeeper.server.quorum.QuorumPeerMain', `${folder}/zoo.cfg`],
    ],
    async prepare(folder) {
      const settings = {
        ...{ tickTime: 500, dataDir: folder, clientPort: port, clientPortAddress: '127.0.0.1' },
        ...{ 'admin.enableServer': false, maxClientCnxns: 0, forceSync: 'no' },
        ...extraSettings,
      };
      const lines = Object.entries(settings).map(([name, value]) => `${name}=${value}\n`);
      const config = lines.join('').replaceAll('FOLDER', folder);
      for (const [name, content] of Object.entries({ ...files, 'zoo.cfg': config }))
        await writeFile(`${folder}/${name}`, content);
    },
    isReady: 'myid' in files ? async () => (await statusOf(port, 'Mode')) !== undefined : `INFO ${AFTER_START}`,
  });
  return Object.assign(server, { port });
}

/** Reads a field of the server's `srvr` output, such as `Mode` or `Received`. */
export async function statusOf(port: number, field: string): Promise<string | undefined> {
  const socket = connect(port, '127.0.0.1').setTimeout(2000, () => socket.destroy());
  socket.write('srvr');
  return new RegExp(`${field}: (\\w+)`).exec(await text(socket))?.[1];
}

/** A three-server ZooKeeper cluster. The last server is a follower. */
export interface ZooKeeperCluster {
  readonly servers: readonly ZooKeeper[];
  /** Stalls or resumes all traffic between the last server and the leader. */
  silence(isSilent: boolean): void;
  stop(): Promise<void>;
}

/** Starts a cluster in which a follower keeps serving for 10 s after it is partitioned. */
export async function startZooKeeperCluster(): Promise<ZooKeeperCluster> {
  const ports = await freePorts(9);
  const relays = await Promise.all([Relay.open(ports[0]!), Relay.open(ports[1]!)]);
  const start = (index: number): Promise<ZooKeeper> => {
    const peers = [0, 1, 2].map((at): [string, string] => {
      const port = (index === 2 ? relays[at]?.port : undefined) ?? ports[at];
      return [`server.${at + 1}`, `127.0.0.1:${port}:${ports[3 + at]}`];
    });
    const settings = { initLimit: 40, syncLimit: 20, clientPort: ports[6 + index], ...Object.fromEntries(peers) };
    return startZooKeeper(settings, { myid: `${index + 1}` });
  };
  const servers = [...(await Promise.all([start(0), start(1)])), await start(2)];
  return {
    servers,
    silence: (isSilent) => relays.forEach((relay) => relay[isSilent ? 'stall' : 'resume']()),
    stop: async () =>
      void (await Promise.all([...servers.map((each) => each.stop()), ...relays.map((each) => each.close())])),
  };
}
