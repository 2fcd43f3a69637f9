import Sqlite from 'libsql';
import { afterAll, beforeAll, describe, it } from 'vitest';
import { createStore } from '../../../src/entries/coordination.js';
import { connectConsul } from '../../../src/entries/coordination/consul.js';
import { etcdGateway } from '../../../src/entries/coordination/etcd-gateway.js';
import { connectEtcd } from '../../../src/entries/coordination/etcd.js';
import { sqlStore } from '../../../src/entries/coordination/sql.js';
import { systemClock } from '../../../src/entries/core.js';
import { sqliteDatabase } from '../../../src/entries/sql.js';
import { type StorePlace } from '../../../src/entries/testing.js';
import { MemoryEngine } from '../../../src/services/coordination/memory-engine.js';
import { FakeConsul } from '../../engines/fake-consul.js';
import { FakeNatsBuckets } from '../../engines/fake-nats-buckets.js';
import { FakeZooKeeper } from '../../engines/fake-zookeeper.js';
import { runCases } from '../../tools/testing/conformance/run-cases.js';
import { embeddedPlace } from './embedded/place.js';
import { onFakeNats, onFakeZooKeeper } from './on-mocks.js';
import { clientOf } from './owners.js';
import { allStoreCases } from './store-cases.js';

/** These wait in real time, or make many requests. The system tests have all cases. */
const SLOW = /an owner that|the engine has ended|no increment|seen everywhere/;

function runQuickCases(place: () => StorePlace | Promise<StorePlace>): void {
  runCases(
    allStoreCases({ place, maxExpiryDelayMs: 1000 }).filter(({ name }) => !SLOW.test(name)),
    it.concurrent,
  );
}

describe('the memory store', () => {
  runQuickCases(() => {
    const engine = new MemoryEngine(systemClock);
    return { open: () => createStore(clientOf(engine, systemClock)), remove: () => engine.close() };
  });
});

describe('the embedded store', () => runQuickCases(() => embeddedPlace(['a'])));

describe('the client of etcd, on the gateway of an embedded store', () => {
  runQuickCases(async () => {
    const place = await embeddedPlace(['a']);
    const gateway = etcdGateway(await place.open());
    const fetch = (url: string, init: RequestInit): Promise<Response> => gateway(new Request(url, init));
    return { ...place, open: () => connectEtcd({ endpoints: 'gateway.invalid', fetch }) };
  });
});

describe('the client of Consul, on a server that is played', () => {
  const consul = new FakeConsul();
  let [endpoints, places] = ['', 0];
  beforeAll(async () => void (endpoints = await consul.start()));
  afterAll(() => consul.stop());
  runQuickCases(() => {
    const prefix = `place ${++places}/`;
    return { open: () => connectConsul({ endpoints, prefix, minTtlMs: 100 }) };
  });
});

describe('the engine for ZooKeeper, on a mock', () => {
  runQuickCases(() => {
    const server = new FakeZooKeeper(systemClock);
    return { open: () => onFakeZooKeeper(server) };
  });
});

describe('the engine for NATS, on a mock', () => {
  runQuickCases(() => {
    const server = new FakeNatsBuckets(systemClock);
    return { open: () => onFakeNats(server) };
  });
});

describe('a store in tables of SQLite', () => {
  runQuickCases(() => {
    const handle = new Sqlite(':memory:');
    const database = sqliteDatabase(handle);
    return { open: () => sqlStore({ database }), remove: () => void handle.close() };
  });
});
