import { headers } from '@nats-io/transport-node';
import type { CoordinationStore } from '../../../src/entries/coordination.js';
import { NatsLink } from '../../../src/services/coordination/nats/connection.js';
import { NatsEngine, type NatsEngineOptions } from '../../../src/services/coordination/nats/engine.js';
import { startStore } from '../../../src/services/coordination/server.js';
import { ZooKeeperEngine, type ZooKeeperEngineOptions } from '../../../src/services/coordination/zookeeper/engine.js';
import { ZnodePaths } from '../../../src/services/coordination/zookeeper/paths.js';
import type { FakeNatsBuckets } from '../../support/servers/fake-nats-buckets.js';
import type { FakeZooKeeper } from '../../support/servers/fake-zookeeper.js';

/** These tests cause failures on purpose. */
const ignore = (): void => {};
const settings = { callTimeoutMs: 60_000, tls: null, report: ignore };

/** Opens a store on a mock ZooKeeper, under `/apps/shop`. */
export function onFakeZooKeeper(
  library: FakeZooKeeper,
  options?: Partial<ZooKeeperEngineOptions>,
): Promise<CoordinationStore> {
  const { clock } = library;
  const paths = new ZnodePaths('/apps/shop');
  const engine = new ZooKeeperEngine({ ...settings, library, clock, paths, servers: 'mock', user: null, ...options });
  return startStore(engine, { onError: ignore }, () => engine.prepare());
}

/** Opens a store on a mock NATS server. */
export function onFakeNats(nats: FakeNatsBuckets, options?: Partial<NatsEngineOptions>): Promise<CoordinationStore> {
  const { clock } = nats;
  const link = new NatsLink(nats.connect(), { clock, report: ignore, hints: 'hints' });
  const bucket = { bucket: 'quorate', replicas: 1, pollMs: 100, maxPayloadBytes: 65_536 };
  const engine = new NatsEngine({ ...settings, ...bucket, link, clock, headers, warn: ignore, ...options });
  return startStore(engine, { onError: ignore }, () => engine.open());
}
