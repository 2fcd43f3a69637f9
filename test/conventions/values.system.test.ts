import { beforeAll, describe, expect, it } from 'vitest';
import { connectEtcd } from '../../src/entries/coordination/etcd.ts';
import { connectNats } from '../../src/entries/coordination/nats.ts';
import { connectPostgres } from '../../src/entries/coordination/postgres.ts';
import { connectRedis } from '../../src/entries/coordination/redis.ts';
import { sqlStore } from '../../src/entries/coordination/sql.ts';
import { connectRedisJobs } from '../../src/entries/jobs/redis.ts';
import { sqlJobs } from '../../src/entries/jobs/sql.ts';
import { connectNatsStreams } from '../../src/entries/stream/nats.ts';
import { connectRedisStreams } from '../../src/entries/stream/redis.ts';
import { sqlStreams } from '../../src/entries/stream/sql.ts';
import { TransactionTable } from '../../src/entries/transaction.ts';
import { onEachDatabase } from '../services/transaction/databases.ts';
import { startEtcd } from '../support/servers/etcd.ts';
import { isInstalled } from '../support/servers/installed.ts';
import { startNats } from '../support/servers/nats.ts';
import { startRedis } from '../support/servers/redis.ts';
import type { EngineServer } from '../support/servers/server.ts';
import { allRows, createFixture, isHandle } from './rules-setup.ts';
import { ARGUMENTS, EXEMPT_GENERICS, EXEMPT_GETTERS, INSTANCES } from './values/getters.ts';
import { memoryRows } from './values/memory-rows.ts';
import { readApis } from './values/required.ts';
import { mutablePartsOf, testTrips, type Trip } from './values/rule.ts';
import * as services from './values/services.ts';

const apis = readApis();
const namesIn = (lists: readonly string[]): string[] => lists.flatMap((names) => names.trim().split(/\s+/));

it('every generic export has either a row or a reason why it needs none', () => {
  const titles = Object.keys({ ...memoryRows, ...services.tableTrips(() => expect.fail()) });
  const covered = namesIn(titles.map((title) => title.split(':')[0]!));
  const exempt = namesIn(Object.values(EXEMPT_GENERICS));
  const generics = apis.filter(({ isGeneric }) => isGeneric).map(({ name }) => name);
  expect(generics.filter((name) => covered.includes(name) === exempt.includes(name))).toEqual([]);
  expect(exempt.filter((name) => !generics.includes(name))).toEqual([]);
});

describe('getters', () => {
  const exempt = namesIn(Object.values(EXEMPT_GETTERS));
  const spellingsOf = (name: string, getter: string): string[] => [name, `${name}.${getter}`, `.${getter}`];
  const checked = apis
    .map(({ name, getters }) => ({
      name,
      getters: getters.filter((getter) => !spellingsOf(name, getter).some((one) => exempt.includes(one))),
    }))
    .filter(({ getters }) => getters.length > 0);

  it('every exemption names a getter', () => {
    const known = new Set(apis.flatMap(({ name, getters }) => getters.flatMap((getter) => spellingsOf(name, getter))));
    expect(exempt.filter((name) => !known.has(name))).toEqual([]);
  });

  it.each(checked)('two reads of $name share nothing that a caller can edit', async ({ name, getters }) => {
    const fixture = createFixture();
    const make = allRows.find((row) => row.name === name && typeof row.make === 'function')?.make;
    const created = await (INSTANCES[name]?.(fixture) ?? (typeof make === 'function' ? make({}, fixture) : null));
    expect(created, 'add it to INSTANCES or EXEMPT_GETTERS').not.toBeNull();
    const part = (isHandle(created) ? fixture.keep(created) : created) as Record<string, unknown>;
    const call = (method: string, args: readonly unknown[]): unknown =>
      typeof part[method] === 'function' ? Reflect.apply(part[method], part, args) : part[method];
    if (getters.includes('nodes')) call('add', ['a']);
    const shared: string[] = [];
    for (const getter of getters) {
      const args = ARGUMENTS[`${name}.${getter}`] ?? ARGUMENTS[getter] ?? [];
      const first = mutablePartsOf(await call(getter, args));
      for (const [object, path] of mutablePartsOf(await call(getter, args), getter))
        if (first.has(object)) shared.push(path);
    }
    expect(shared, shared.join()).toEqual([]);
  });
});

/** Opens an engine once for all values of a row. */
function oncePerRow<Engine extends { close(): unknown }>(open: () => Engine | Promise<Engine>) {
  let engine: Engine | undefined;
  return async ({ keep }: Trip): Promise<Engine> => {
    if (engine === undefined) keep({ close: () => (engine = undefined) });
    return (engine ??= keep(await open()));
  };
}

onEachDatabase('values', (host) => {
  const openStore = () => sqlStore({ database: host.database });
  testTrips(
    {
      ...services.jobTrips(oncePerRow(() => sqlJobs({ database: host.database }))),
      ...services.streamTrips(oncePerRow(() => sqlStreams({ database: host.database }))),
      ...services.storeTrips(oncePerRow(openStore)),
      ...services.sagaTrips(async () => {
        const table = new TransactionTable(host.database);
        await table.createTables();
        return table;
      }),
      ...(host.dialect !== 'sqlite' && services.tableTrips(() => host.database)),
    },
    services.BODY_EXCEPTIONS,
  );
  services.testStoredBytes(openStore);
  if (host.dialect === 'postgres')
    describe('connectPostgres', () =>
      services.testStoredBytes(() => connectPostgres({ database: host.database, schema: 'second' })));
});

/** Defines tests that share a server, and passes them a function that returns its address. */
function onServer(
  name: 'redis' | 'nats' | 'etcd',
  start: () => Promise<EngineServer & { readonly port: number }>,
  tests: (address: () => string) => void,
): void {
  describe.runIf(isInstalled(name))(`values on ${name}`, () => {
    let port = 0;
    beforeAll(async () => {
      const server = await start();
      port = server.port;
      return () => server.stop();
    });
    tests(() => `${name === 'etcd' ? 'http' : name}://127.0.0.1:${port}`);
  });
}

onServer(
  'redis',
  () => startRedis('appendonly yes'),
  (address) => {
    const openStore = () => connectRedis({ url: address() });
    testTrips({
      ...services.jobTrips(oncePerRow(() => connectRedisJobs({ url: address() }))),
      ...services.streamTrips(oncePerRow(() => connectRedisStreams({ url: address() }))),
      ...services.storeTrips(oncePerRow(openStore)),
    });
    services.testStoredBytes(openStore);
  },
);

onServer('nats', startNats, (address) => {
  testTrips(services.streamTrips(oncePerRow(() => connectNatsStreams({ servers: address() }))));
  services.testStoredBytes(() => connectNats({ servers: address() }));
});

onServer('etcd', startEtcd, (address) => services.testStoredBytes(() => connectEtcd({ endpoints: address() })));
