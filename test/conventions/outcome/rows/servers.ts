import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { createPool } from 'mysql2/promise';
import pg from 'pg';
import { connectRedis } from '../../../../src/entries/coordination/redis.ts';
import { connectRedisJobs } from '../../../../src/entries/jobs/redis.ts';
import { mysqlDatabase, postgresDatabase, type Database } from '../../../../src/entries/sql.ts';
import { connectRedisStreams } from '../../../../src/entries/stream/redis.ts';
import { XaBranches } from '../../../../src/entries/transaction.ts';
import type { DatabaseFixture } from '../../../services/transaction/databases.ts';
import type { Row, Scene, Table } from '../driver.ts';
import { CLOSED, SOCKET_FAULTS } from '../faults.ts';
import type { Trial } from '../trial.ts';
import { databaseRows, withDatabases, type OpenDatabases } from './sql.ts';

/** Opens a TCP relay on which each round trip is a step. A refusal breaks the connection, and stops the listener. */
async function openRelay(trial: Trial, serverPort: number): Promise<number> {
  trial.hasRealIo = true;
  const sockets = new Set<Socket>();
  const relay = createServer({ noDelay: true }, (client) => {
    const server = connect({ port: serverPort, host: '127.0.0.1', noDelay: true });
    const cut = (): void => void [client.destroy(), server.destroy()];
    for (const socket of [client, server]) sockets.add(socket.on('error', cut).on('close', cut));
    let answered: Promise<unknown> = Promise.resolve();
    server.on('data', (bytes) => void (answered = answered.then(() => client.write(bytes))));
    client.on('data', (bytes) => {
      const roundTrip = trial.step(() => (server.write(bytes), once(server, 'data')));
      answered = Promise.all([answered, roundTrip]).catch(cut);
    });
  });
  await once(relay.listen(0, '127.0.0.1'), 'listening');
  trial.onOutage(() => (relay.close(), () => {}));
  trial.keep({ close: () => (relay.close(), sockets.forEach((socket) => socket.destroy())) });
  return (relay.address() as AddressInfo).port;
}

function openPool(trial: Trial, { dialect }: DatabaseFixture, url: string): Database {
  const pool = dialect === 'postgres' ? new pg.Pool({ connectionString: url }).on('error', () => {}) : createPool(url);
  trial.keep({ close: () => void pool.end().catch(() => {}) });
  const options = { clock: trial.clock };
  return pool instanceof pg.Pool ? postgresDatabase(pool, options) : mysqlDatabase(pool, options);
}

const faults = [...SOCKET_FAULTS, CLOSED];

export function sqlServerTable(fixture: DatabaseFixture): Table {
  const open: OpenDatabases = async (trial) => {
    const { port } = fixture.server!;
    const url = fixture.address.replace(`:${port}`, `:${await openRelay(trial, port)}`);
    return [openPool(trial, fixture, url), fixture.database];
  };
  const settle = withDatabases(open, async ({ database, direct, id, insert, trial }) => {
    const options = { coordinator: 'the-coordinator-of-the-test', maxKept: 0 };
    const [branches, own] = [new XaBranches(database, options), new XaBranches(direct, options)];
    const branch = { ...options, transaction: id, branch: 'b' };
    await branches.createTable();
    await own.branch(insert).run({ ...branch, signal: trial.signal });
    trial.keep({ close: () => own.branch(insert).cancel({ ...branch, signal: trial.signal }) });
    const view = async (): Promise<boolean> => (await own.settled()).some(({ transaction }) => transaction === id);
    return [() => branches.settle(branch, 'abort', 'by hand'), view];
  });
  return { faults, rows: { ...databaseRows(open), 'XaBranches.settle': settle } };
}

let lastPrefix = 0;

export function redisTable(server: { readonly port: number }): Table {
  type Options = Trial['options'] & { readonly url: string; readonly prefix: string };
  const onRedis =
    <Part extends { close(): unknown }>(
      open: (options: Options) => Promise<Part>,
      row: (part: Part, direct: Part) => Promise<Scene>,
    ): Row =>
    async (trial) => {
      const prefix = `p${++lastPrefix}:`;
      const openOn = (port: number): Promise<Part> =>
        open({ url: `redis://127.0.0.1:${port}`, prefix, ...trial.options });
      const relayPort = await openRelay(trial, server.port);
      return row(trial.subject(await openOn(relayPort)), trial.keep(await openOn(server.port)));
    };
  return {
    faults,
    rows: {
      'CoordinationStore.put': onRedis(connectRedis, async (store, direct) => {
        await store.put('old', '');
        return [() => store.put('k', ''), () => direct.get('k')];
      }),
      'Queue.add': onRedis(connectRedisJobs, async (jobs, direct) => {
        await jobs.queue('q').add(0);
        return [() => jobs.queue('q').add(0), async () => (await direct.queue('q').counts()).waiting];
      }),
      'Stream.append': onRedis(connectRedisStreams, async (streams, direct) => {
        const stream = streams.stream('s');
        await stream.append({ data: 0 });
        return [() => stream.append({ data: 0 }), async () => (await direct.stream('s').status()).end];
      }),
    },
  };
}
