// JetStream data files. The store has the recipes with their held locks and tasks, and the tombstones of deleted keys.
// The streams have the groups of `app-1.1`, and a dead letter whose record was too large to copy.
import { once } from 'node:events';
import { connect as connectSocket, createServer } from 'node:net';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { connectNats } from 'quorate/coordination/nats';
import { connectNatsStreams } from 'quorate/stream/nats';
import { startNats } from './streams-nats.js';
import * as groups from './support/app-1.1/groups.js';
import { withStack } from './support/app-1.1/tools.js';
import { checkRecipes, makeRecipes } from './support/recipes.js';
import { assertStored } from './support/stored-format.js';
import { holds, same } from './support/tools.js';

const DELETED = ['users/ann', 'users/bob'];

const SCANS = { partitions: 1, maxBytes: 1e9 };
const SCAN = 'x'.repeat(3400);

/**
 * Resolves with the URL of a relay that changes the server's greeting. It announces NATS 2.10 in place of 2.9, on which
 * the store keeps no tombstones, and a `max_payload` that fits `SCAN`, but not its dead letter.
 */
async function openRelay(url) {
  const relay = createServer({ noDelay: true }, (client) => {
    const server = connectSocket({ host: '127.0.0.1', port: new URL(url).port, noDelay: true });
    for (const socket of [client, server]) socket.on('error', () => {});
    server.once('data', (info) => {
      const newer = `${info}`.replace(/"version":"2\.9\.[^"]*"/, '"version":"2.10.27"');
      client.write(newer.replace(/"max_payload":\d+/, '"max_payload":4096'));
      server.pipe(client).pipe(server);
    });
  });
  await once(relay.listen(0, '127.0.0.1'), 'listening');
  return `nats://127.0.0.1:${relay.address().port}`;
}

async function openAdmin(url) {
  const connection = await connect({ servers: url });
  const { streams } = await jetstreamManager(connection);
  const sessionBuckets = async () => (await streams.names().next()).filter((name) => name.includes('_sessions_'));
  return {
    /** The server would expire the sessions by their age, at its next start. */
    async freezeSessions() {
      for (const name of await sessionBuckets()) await streams.update(name, { max_age: 0 });
    },
    /** Renews each session, and restores the TTL that is in the name of its bucket. */
    async thawSessions() {
      for (const name of await sessionBuckets()) {
        const { state } = await streams.info(name, { subjects_filter: '>' });
        for (const subject of Object.keys(state.subjects ?? {})) await connection.request(subject);
        await streams.update(name, { max_age: Number(name.split('_').at(-1)) * 1e9, duplicate_window: 1e9 });
      }
    },
    /** Resolves with the roles of the tombstones of the deleted keys. */
    readTombstones: () =>
      Promise.all(
        DELETED.map(async (key) => {
          const message = await streams.getMessage('KV_quorate', {
            last_by_subj: `$KV.quorate.${key.replace('/', '.')}`,
          });
          return message?.header.get('Quorate-Tombstone');
        }),
      ),
  };
}

async function openAll({ url }) {
  const options = { servers: await openRelay(url), log() {} };
  return { store: await connectNats(options), streams: await connectNatsStreams(options), admin: await openAdmin(url) };
}

async function makeLetter({ streams }) {
  const scans = streams.stream('scans', SCANS);
  await scans.append([{ id: 'large', key: 'ann', data: SCAN }]);
  const fail = () => Promise.reject(withStack(new Error('unreadable '.repeat(90))));
  const consumer = scans.consume('reader', fail, { maxAttempts: 1, onError() {} });
  await consumer.group.untilCaughtUp();
  await consumer.close();
}

async function checkLetter({ streams }) {
  const read = [];
  const consumer = streams
    .stream('scans', SCANS)
    .consume('reader', ({ data }) => void read.push(data), { maxAttempts: 1 });
  holds(await consumer.group.deadLetters(), [{ id: 'large', headers: { 'quorate-omitted': '' } }], 'the dead letter');
  await consumer.replayDead();
  same(read, [SCAN], 'the replayed record, which is read from its stream');
}

async function makeStore({ store, admin }) {
  for (const key of [...DELETED, 'users/eve']) await store.put(key, 'active');
  for (const key of DELETED) await store.delete(key);
  // A listing removes a tombstone that is 100 messages old, unless it is marked as kept.
  for (let count = 0; count <= 100; count++) await store.put('counter', `${count}`);
  const recipes = await makeRecipes(store);
  same(await admin.readTombstones(), ['kept', 'kept'], 'the tombstones');
  await admin.freezeSessions();
  return recipes;
}

async function checkStore({ store, admin }, recipes) {
  const listUsers = async () => (await store.list('users/')).entries.map(({ key }) => key);
  same(await listUsers(), ['users/eve'], 'the keys that were not deleted');
  same(await store.get('users/ann'), null, 'a deleted key');
  await admin.thawSessions();
  await checkRecipes(store, recipes);
  same(await admin.readTombstones(), ['kept', 'kept'], 'the tombstones after a listing');
  await store.put('users/ann', 'back', { ifRevision: 0n });
  same(await listUsers(), ['users/ann', 'users/eve'], 'the keys after one was created again');
}

export async function make(folder) {
  const server = await startNats();
  const parts = await openAll(server);
  await Promise.all([groups.make(parts, server), makeLetter(parts)]);
  const recipes = await makeStore(parts); // last, so that no task's lease ends before the dump
  await server.dump(folder);
  assertStored(folder, groups.stored);
  return { recipes };
}

export async function check(folder, { recipes }) {
  const server = await startNats();
  await server.load(folder);
  const parts = await openAll(server);
  await Promise.all([checkStore(parts, recipes), groups.check(parts), checkLetter(parts)]);
}
