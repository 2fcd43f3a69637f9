import { DatabaseSync } from 'node:sqlite';
import { describe } from 'vitest';
import { createStore } from '../../../src/entries/coordination.ts';
import { sqlStore } from '../../../src/entries/coordination/sql.ts';
import { systemClock } from '../../../src/entries/core.ts';
import { sqliteDatabase } from '../../../src/entries/sql.ts';
import { MemoryEngine } from '../../../src/services/coordination/memory-engine.ts';
import { FakeNatsBuckets } from '../../support/servers/fake-nats-buckets.ts';
import { FakeZooKeeper } from '../../support/servers/fake-zookeeper.ts';
import { embeddedFixture } from './embedded/store-fixture.ts';
import { onFakeNats, onFakeZooKeeper } from './on-mocks.ts';
import { clientOf } from './owners.ts';
import { runQuickCases } from './conformance-fixtures.ts';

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
    const handle = new DatabaseSync(':memory:');
    const database = sqliteDatabase(handle);
    return { open: () => sqlStore({ database }), remove: () => void handle.close() };
  });
});
