import Sqlite from 'libsql';
import { describe } from 'vitest';
import { createStore } from '../../../src/entries/coordination.js';
import { sqlStore } from '../../../src/entries/coordination/sql.js';
import { systemClock } from '../../../src/entries/core.js';
import { sqliteDatabase } from '../../../src/entries/sql.js';
import { MemoryEngine } from '../../../src/services/coordination/memory-engine.js';
import { FakeNatsBuckets } from '../../support/servers/fake-nats-buckets.js';
import { FakeZooKeeper } from '../../support/servers/fake-zookeeper.js';
import { embeddedFixture } from './embedded/store-fixture.js';
import { onFakeNats, onFakeZooKeeper } from './on-mocks.js';
import { clientOf } from './owners.js';
import { runQuickCases } from './conformance-fixtures.js';

describe('the memory store', () => {
  runQuickCases(() => {
    const engine = new MemoryEngine(systemClock);
    return { open: () => createStore(clientOf(engine, systemClock)), remove: () => engine.close() };
  });
});

describe('the embedded store', () => runQuickCases(() => embeddedFixture(['a'])));

describe('the ZooKeeper engine, on a mock', () => {
  runQuickCases(() => {
    const server = new FakeZooKeeper(systemClock);
    return { open: () => onFakeZooKeeper(server) };
  });
});

describe('the NATS engine, on a mock', () => {
  runQuickCases(() => {
    const server = new FakeNatsBuckets(systemClock);
    return { open: () => onFakeNats(server) };
  });
});

describe('the SQL store, on SQLite', () => {
  runQuickCases(() => {
    const handle = new Sqlite(':memory:');
    const database = sqliteDatabase(handle);
    return { open: () => sqlStore({ database }), remove: () => void handle.close() };
  });
});
