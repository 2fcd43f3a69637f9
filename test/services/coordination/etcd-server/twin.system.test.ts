import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { StoreMember } from '../../../../src/entries/coordination/embedded.ts';
import { openEtcdServer } from '../../../../src/entries/coordination/etcd-server.ts';
import { seededRandom } from '../../../../src/entries/core.ts';
import { budget, FIRST_SEED } from '../../../support/budget.ts';
import { startEtcd } from '../../../support/servers/etcd.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { embeddedFixture } from '../embedded/store-fixture.ts';
import { LEASES, RandomRequests } from '../etcd-gateway/random-requests.ts';
import { base64, calls, edgeCalls, type GatewayCall } from '../etcd-gateway/requests.ts';
import { EtcdClient, type Reply } from './client.ts';

const METHODS: Readonly<Record<string, string | undefined>> = {
  'kv/range': 'KV/Range',
  'kv/put': 'KV/Put',
  'kv/deleterange': 'KV/DeleteRange',
  'kv/txn': 'KV/Txn',
  'kv/compaction': 'KV/Compact',
  'lease/grant': 'Lease/LeaseGrant',
  'lease/revoke': 'Lease/LeaseRevoke',
  'lease/timetolive': 'Lease/LeaseTimeToLive',
  'lease/leases': 'Lease/LeaseLeases',
};

/** Enum values are sent as numbers, because the `.proto` file in `etcd3` names them differently. */
const ENUMS: Readonly<Record<string, readonly string[] | undefined>> = {
  target: ['VERSION', 'CREATE', 'MOD', 'VALUE', 'LEASE'],
  result: ['EQUAL', 'GREATER', 'LESS', 'NOT_EQUAL'],
  sort_target: ['KEY', 'VERSION', 'CREATE', 'MOD', 'VALUE'],
  sort_order: ['NONE', 'ASCEND', 'DESCEND'],
};

function withNumbers(request: object): object {
  return JSON.parse(JSON.stringify(request), (name, value: unknown) =>
    typeof value === 'string' ? (ENUMS[name]?.indexOf(value) ?? value) : value,
  ) as object;
}

/** Strips server-specific fields and the headers of transaction steps from a response. */
function comparable(reply: unknown, dropped: readonly string[] = []): unknown {
  return JSON.parse(JSON.stringify(reply), (name, value: unknown) => {
    if (['cluster_id', 'member_id', 'raft_term', ...dropped].includes(name)) return undefined;
    return name.startsWith('response_') ? { ...(value as object), header: undefined } : value;
  });
}

/** Starts etcd and our server for a suite. `clients[0]` connects to etcd. */
function useBothServers() {
  const clients: EtcdClient[] = [];
  let stop: () => Promise<unknown>;
  beforeAll(async () => {
    const [etcd, place] = await Promise.all([startEtcd(), embeddedFixture(['a'])]);
    const server = await openEtcdServer((await place.open()) as StoreMember, {
      listen: { host: '127.0.0.1', port: 0 },
    });
    stop = () => Promise.all([etcd.stop(), server.close().then(() => place.remove!())]);
    clients.push(new EtcdClient(etcd.port), new EtcdClient(server.port));
  });
  afterAll(() => (clients.forEach((client) => client.close()), stop()));

  /** Asserts that both servers respond identically to a call, and resolves with the response's revision. */
  async function expectSameResponse([path, body]: GatewayCall): Promise<number> {
    const [name, request] = [METHODS[path] ?? path, JSON.stringify(body).slice(0, 2000)];
    const [expected, found] = await Promise.all(clients.map((client) => client.ask(name, withNumbers(body as object))));
    expect({ name, request, reply: comparable(found) }).toEqual({ name, request, reply: comparable(expected) });
    return typeof expected === 'string' ? 0 : Number(expected!.header.revision);
  }
  return { clients, same: expectSameResponse };
}

describe.runIf(isInstalled('etcd'))('the gRPC API of an embedded store', () => {
  describe('with hand-picked calls', () => {
    const { clients, same: expectSameResponse } = useBothServers();

    it('returns the same responses as etcd', async () => {
      for (const call of [...calls, ...edgeCalls])
        if (call[0] in METHODS && typeof call[1] === 'object') await expectSameResponse(call);
    });

    it.each<GatewayCall>([
      ['Auth/Authenticate', { name: 'a', password: 'b' }],
      ['KV/Put', { key: 'YQ==', value: Buffer.alloc(1_600_000).toString('base64') }],
      ['Lease/LeaseGrant', { TTL: '9000000001' }],
      ['Lease/LeaseRevoke', { ID: '404' }],
    ])('rejects an invalid %s call with the same status and message as etcd', async (...call) => {
      expect(await expectSameResponse(call)).toBe(0);
    });

    it("matches etcd's keepalive responses for full 64-bit lease ids", async () => {
      const ids = ['9223372036854775807', '-9223372036854775808', '9223372036854775806'];
      for (const ID of ids.slice(0, 2)) await expectSameResponse(['lease/grant', { ID, TTL: 600 }]);
      const renew = async (client: EtcdClient): Promise<unknown> => {
        const { stream, next } = client.open('Lease/LeaseKeepAlive');
        for (const ID of ids) stream.write({ ID });
        stream.end();
        return comparable([await next(), await next(), await next(), ((await next()) as string)[0]]);
      };
      const [expected, found] = await Promise.all(clients.map(renew));
      expect(found).toEqual(expected);
    });
  });

  describe('with random calls', () => {
    const { clients, same: expectSameResponse } = useBothServers();
    const watches = [
      { key: base64('\0'), range_end: base64('\0'), prev_kv: true },
      { key: base64('b'), range_end: base64('c'), filters: [0] },
      { key: base64('é'), filters: [1], start_revision: 50 },
    ];

    it(`returns the same responses and watch events as etcd (seed ${FIRST_SEED})`, async () => {
      const streams = clients.map((client) => client.open('Watch/Watch'));
      for (const watch of watches) {
        const [expected, found] = await Promise.all(streams.map(({ ask }) => ask({ create_request: watch })));
        expect(comparable(found)).toEqual(comparable(expected));
      }
      const last = ['b', 'é'].map(base64);
      const ends = new Set<string>();
      const collect = async ({ next, stream }: (typeof streams)[number]): Promise<unknown> => {
        const events: { kv: { mod_revision: string } }[][] = watches.map(() => []);
        while (!events.every((own) => ends.has(own.at(-1)?.kv.mod_revision ?? ''))) {
          const reply = (await next()) as Reply;
          events[Number(reply['watch_id'])]!.push(...(reply['events'] as []));
        }
        stream.cancel();
        return events;
      };
      const collected = streams.map(collect);
      for (const ID of LEASES) await expectSameResponse(['lease/grant', { ID, TTL: 3600 }]);
      const requests = new RandomRequests(seededRandom(FIRST_SEED + 1));
      for (let left = budget(200, 3000); left > 0 || requests.revision < 50; left--) {
        const call = requests.next();
        // etcd reads prev_kv when it sends an event, so a compaction would race with that.
        if (call[0] !== 'kv/compaction') requests.revision = (await expectSameResponse(call)) || requests.revision;
      }
      const revision = await expectSameResponse(['kv/put', { key: last[0] }]);
      ends.add(`${revision + 1}`);
      await expectSameResponse([
        'kv/txn',
        { success: [{ request_delete_range: { key: last[0] } }, { request_put: { key: last[1] } }] },
      ]);
      const [expected, found] = await Promise.all(collected);
      expect(found).toEqual(expected);
    });

    it(`returns the same responses as etcd across compactions (seed ${FIRST_SEED})`, async () => {
      const requests = new RandomRequests(seededRandom(FIRST_SEED + 2));
      requests.revision = await expectSameResponse(['kv/put', { key: base64('a') }]);
      for (let left = budget(150, 2000); left > 0; left--)
        requests.revision = (await expectSameResponse(requests.next())) || requests.revision;
    });

    it('cancels a watch from a compacted revision as etcd does', async () => {
      const revision = await expectSameResponse(['kv/put', { key: base64('a') }]);
      await expectSameResponse(['kv/compaction', { revision }]);
      const watch = async (client: EtcdClient): Promise<unknown> => {
        const { ask, next, stream } = client.open('Watch/Watch');
        const replies = [
          await ask({ create_request: { key: base64('a'), start_revision: revision - 1 } }),
          await next(),
        ];
        stream.cancel();
        return comparable(replies, ['header']);
      };
      const [expected, found] = await Promise.all(clients.map(watch));
      expect(found).toEqual(expected);
    });
  });
});
