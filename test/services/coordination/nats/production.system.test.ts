import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { describe, it } from 'vitest';
import { connectNats, type NatsOptions } from '../../../../src/entries/coordination/nats.ts';
import type { Clock } from '../../../../src/entries/core.ts';
import { productionCases } from '../../../../src/entries/testing.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startNats, startNatsCluster, startNatsWith, type NatsServer } from '../../../support/servers/nats.ts';
import { until } from '../../../support/until.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { hasClusters, selectProductionCases } from '../production.ts';

const addressOf = ({ port }: NatsServer): string => `127.0.0.1:${port}`;
const open = (servers: readonly NatsServer[], options: Partial<NatsOptions> = {}) =>
  connectNats({ servers: servers.map(addressOf), onError: () => {}, ...options });
const fixtureOn = (server: NatsServer, options: Partial<NatsOptions> = {}) => ({
  open: (clock?: Clock) => open([server], { ...options, ...(clock && { clock }) }),
  remove: () => server.stop(),
});

/** Starts a three-server cluster. Only the first client sets `replicas`. */
async function startCluster() {
  const cluster = await startNatsCluster();
  const openWhenUp = async (servers: readonly NatsServer[], options?: Partial<NatsOptions>) => {
    const stores: Awaited<ReturnType<typeof open>>[] = [];
    await until(async () => stores.push(await open(servers, options)) > 0);
    return stores[0]!;
  };
  await (await openWhenUp(cluster.servers, { replicas: 3 })).close();
  const connection = await connect({ servers: cluster.servers.map(addressOf) });
  const leader = Number((await (await jetstreamManager(connection)).streams.info('KV_quorate')).cluster!.leader);
  await connection.close();
  const without = (at: number) => () => openWhenUp(cluster.servers.toSpliced(at, 1));
  return { ...cluster, leader, without, at: (at: number) => () => openWhenUp([cluster.servers[at]!]) };
}

/** @param offset - which server is cut off, counted from the leader */
async function cutOff(offset: number) {
  const { leader, without, at, isolate, stop } = await startCluster();
  const cut = (leader + offset) % 3;
  const [disrupt, heal] = [() => isolate(cut, true), () => isolate(cut, false)];
  return { open: without(cut), openExposed: at(cut), disrupt, heal, remove: stop };
}

async function killedLeader() {
  const { servers, leader, without, at, stop } = await startCluster();
  const disrupt = (): void => void servers[leader]!.process.kill('SIGKILL');
  return { open: without(leader), openExposed: at(leader), disrupt, remove: stop };
}

/** Grants the permissions listed in the guide, except the optional ones. */
async function leastRights() {
  const streams = ['quorate', 'quorate_sessions_5'];
  const verbs = ['INFO', 'CREATE', 'MSG.GET', 'MSG.DELETE'];
  const publish = streams.flatMap((name) => [
    `$KV.${name}.>`,
    ...verbs.map((verb) => `$JS.API.STREAM.${verb}.KV_${name}`),
  ]);
  const permissions = JSON.stringify({ publish, subscribe: ['_INBOX.>'] });
  const server = await startNatsWith(
    `authorization { users: [{ user: app, password: secret, permissions: ${permissions} }] }`,
  );
  return fixtureOn(server, { username: 'app', password: 'secret' });
}

/** Creates a bucket as the NATS CLI would, with history and size limits. */
async function operatorSettings() {
  const server = await startNatsWith('max_payload: 65536');
  const connection = await connect({ servers: addressOf(server) });
  const limits = { max_bytes: 10_000_000, max_msg_size: 32_768, max_msgs_per_subject: 5 };
  const flags = { discard: 'new', deny_delete: true, allow_direct: true, allow_rollup_hdrs: true } as const;
  const { streams } = await jetstreamManager(connection);
  await streams.add({ name: 'KV_quorate', subjects: ['$KV.quorate.>'], ...limits, ...flags });
  await connection.close();
  return fixtureOn(server);
}

async function load() {
  const server = await startNats();
  const requests = async (): Promise<number> => {
    const { connections } = await server.monitor<{ connections: { in_msgs: number }[] }>('connz');
    return connections.reduce((sum, { in_msgs }) => sum + in_msgs, 0);
  };
  return { ...fixtureOn(server), requests };
}

describe.runIf(isInstalled('nats'))(
  'a store on NATS in production',
  { timeout: hasClusters ? 1_800_000 : 120_000 },
  () => {
    const lostData = () => startNats().then((server) => ({ ...fixtureOn(server), disrupt: () => server.replace() }));
    const places = { cutFollower: () => cutOff(1), killedLeader, lostData, leastRights, operatorSettings, load };
    runCases(selectProductionCases({ ...places, ttlMs: 5000, waiters: 100, tasks: 1500 }), it.concurrent);

    const [cutLeader] = productionCases({ cutFollower: () => cutOff(0), ttlMs: 5000, maxExpiryDelayMs: 15_000 });
    if (hasClusters) it.concurrent('keeps its guarantees when the leader is cut off', cutLeader!.run);
  },
);
