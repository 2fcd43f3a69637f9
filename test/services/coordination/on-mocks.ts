import { headers } from '@nats-io/transport-node';
import { Reporter } from '../../../src/core/report.ts';
import type { CoordinationStore } from '../../../src/entries/coordination.ts';
import { NatsLink } from '../../../src/services/coordination/nats/connection.ts';
import { NatsEngine, type NatsEngineOptions } from '../../../src/services/coordination/nats/engine.ts';
import { startStore } from '../../../src/services/coordination/server.ts';
import { ZooKeeperEngine, type ZooKeeperEngineOptions } from '../../../src/services/coordination/zookeeper/engine.ts';
import { ZnodePaths } from '../../../src/services/coordination/zookeeper/paths.ts';
import type { FakeNatsBuckets } from '../../support/servers/fake-nats-buckets.ts';
import type { FakeZooKeeper } from '../../support/servers/fake-zookeeper.ts';

/** These tests cause failures on purpose. */
const ignore = (): void => {};
const settings = { callTimeoutMs: 60_000, tls: null, report: ignore, reporter: new Reporter({ log: ignore }) };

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
  const engine = new NatsEngine({ ...settings, ...bucket, link, clock, headers, ...options });
  return startStore(engine, { onError: ignore }, () => engine.open());
}
