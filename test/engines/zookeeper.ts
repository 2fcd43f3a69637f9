import { writeFile } from 'node:fs/promises';
import { freePorts } from '../process/free-ports.js';
import { startServer, type EngineServer } from './server.js';

const jars = ['zookeeper', 'zookeeper-jute', 'slf4j-api', 'slf4j-simple', 'netty-all', 'metrics-core', 'snappy-java'];

/** This class starts, and logs a line, right after ZooKeeper has begun to serve. A connection that comes earlier may never be answered. */
const AFTER_START = 'org.apache.zookeeper.server.ContainerManager';

/**
 * Starts ZooKeeper for tests.
 *
 * @param more - further settings
 */
export async function startZooKeeper(more: object = {}): Promise<EngineServer & { readonly port: number }> {
  const [port] = (await freePorts(1)) as [number];
  const server = await startServer({
    command: 'java',
    args: (folder) => [
      ...['-Xmx128m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1'],
      ...['defaultLogLevel=error', `log.${AFTER_START}=info`].map((setting) => `-Dorg.slf4j.simpleLogger.${setting}`),
      ...['-cp', jars.map((jar) => `/usr/share/java/${jar}.jar`).join(':')],
      ...['org.apache.zookeeper.server.quorum.QuorumPeerMain', `${folder}/zoo.cfg`],
    ],
    async prepare(folder) {
      const settings = {
        ...{ tickTime: 500, dataDir: folder, clientPort: port, clientPortAddress: '127.0.0.1' },
        ...{ 'admin.enableServer': false, maxClientCnxns: 0, forceSync: 'no' },
        ...more,
      };
      const lines = Object.entries(settings).map(([name, value]) => `${name}=${value}\n`);
      await writeFile(`${folder}/zoo.cfg`, lines.join(''));
    },
    isReady: `INFO ${AFTER_START}`,
  });
  return Object.assign(server, { port });
}
