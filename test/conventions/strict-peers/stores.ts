import { expect, vi } from 'vitest';
import { connectEtcd, type Fetch } from 'quorate/coordination/etcd';
import { VirtualClock } from 'quorate/testing';
import { checkServerOptions } from '../../../src/engines/client/settings.ts';
import { createDial } from '../../../src/engines/redis/connection.ts';
import { PostgresClient } from '../../../src/engines/sql/postgres-client.ts';
import { ConsulClient } from '../../../src/services/coordination/consul/client.ts';
import { KeyCodec } from '../../../src/services/coordination/consul/keys.ts';
import { lockTimeoutSql } from '../../../src/services/transaction/finish.ts';
import type { Rows } from '../parts.ts';

export default {
  'coordination/etcd': {
    async 'etcd requests declare JSON, and a watch asks to fail on a member without a leader'() {
      const [clock, fetch] = [
        new VirtualClock(),
        vi.fn<Fetch>(async () => Response.json({ header: { revision: '1' } })),
      ];
      const sentTo = (path: string) => fetch.mock.calls.filter(([url]) => url.endsWith(path));
      await using store = await connectEtcd({ endpoints: 'a.invalid', fetch, clock, onError() {} });
      store
        .watch('k')
        [Symbol.asyncIterator]()
        .next()
        .then(
          () => {},
          () => {},
        );
      await clock.run(10);
      const json = { 'content-type': 'application/json' };
      expect(sentTo('/kv/range')[0]![1].headers).toEqual(json);
      expect(sentTo('/watch')[0]![1].headers).toEqual({ ...json, 'grpc-metadata-hasleader': 'true' });
    },
  },

  'coordination/consul': {
    async 'a Consul transaction that only reads requests consistent mode'() {
      const request = vi.fn(async (_request: object) => ({ pairs: [], failure: undefined }));
      for (const kind of ['read', 'write'] as const)
        await ConsulClient.prototype.transact.call({ request }, [], { kind });
      expect(request.mock.calls).toMatchObject([[{ path: 'txn?consistent' }], [{ path: 'txn' }]]);
    },

    'a Consul prefix that is stored unencoded is escaped in the path of a URL'() {
      expect(new KeyCodec('a?b#c/', false).path('d?')).toBe('a%3Fb%23c/d.3f');
    },
  },

  'coordination/postgres': {
    'the PostgreSQL driver gets its connect timeout in seconds, divided among the hosts'() {
      const postgres = vi.fn((_url: string, _options: object) => ({ options: { parsers: {}, serializers: {} } }));
      const options = { ...checkServerOptions({ callTimeoutMs: 6000 }), url: 'postgres://a.test,b.test,c.test/db' };
      new PostgresClient(postgres as never, options, 1);
      expect(postgres.mock.lastCall![1]).toMatchObject({ connect_timeout: 2, target_session_attrs: 'primary' });
    },
  },

  'coordination/redis': {
    async 'a Redis connection does not send `INFO`, which restricted users may not run'() {
      const created = vi.fn();
      class Client {
        constructor(_url: string, options: object) {
          created(options);
        }
        on() {}
        async connect() {}
      }
      const dial = createDial(Client as never, { ...checkServerOptions({}), lua: '', keys: [] });
      await dial('redis://a.test', new AbortController().signal);
      expect(created.mock.calls).toMatchObject([[{ enableReadyCheck: false }]]);
    },
  },

  transaction: {
    async 'a lock timeout is sent to MySQL in whole seconds, rounded up'() {
      const query = vi.fn(async (_text: string) => []);
      await lockTimeoutSql.mysql.begin(query as never, 1200);
      expect(query.mock.lastCall![0]).toMatch(/, innodb_lock_wait_timeout = 2$/);
    },
  },
} satisfies Rows;
