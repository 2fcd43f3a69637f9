import { describe, expect, it, vi } from 'vitest';
import { connectConsul } from '../../../src/entries/coordination/consul.ts';
import { connectEtcd, type Fetch } from '../../../src/entries/coordination/etcd.ts';
import { connectPostgres, type PostgresRow } from '../../../src/entries/coordination/postgres.ts';
import { readAnswerText, readLines } from '../../../src/services/coordination/requests/fetch.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

const failure = (code: string): Error =>
  new TypeError('fetch failed', { cause: Object.assign(new Error(code), { code }) });

describe.each([
  ['etcd', connectEtcd, () => Response.json({ header: { revision: '5' }, succeeded: true, responses: [{}] })],
  [
    'Consul',
    connectConsul,
    (url: string) =>
      Response.json(url.endsWith('/txn') ? { Results: [{ KV: { ModifyIndex: 5 } }] } : [], {
        headers: { 'x-consul-index': '5' },
      }),
  ],
])('when the first %s server fails', (_, connect, answer) => {
  async function open(code: string) {
    const hosts: string[] = [];
    let isDown = false;
    const fetch: Fetch = async (url) => {
      if (isDown && hosts.push(new URL(url).host) === 1) throw failure(code);
      return answer(url);
    };
    const store = await connect({ endpoints: ['a.invalid', 'b.invalid'], fetch });
    isDown = true;
    return { store, hosts };
  }

  it.each(['ECONNREFUSED', 'CERT_HAS_EXPIRED'])(
    'a write that was never sent is retried on the next server: %s',
    async (code) => {
      const { store, hosts } = await open(code);
      await store.put('a', '');
      expect(hosts).toEqual(['a.invalid', 'b.invalid']);
    },
  );

  it.each(['ECONNRESET', 'ERR_SSL_DECRYPTION_FAILED_OR_BAD_RECORD_MAC'])(
    'a write that may have arrived is not retried: %s',
    async (code) => {
      const { store, hosts } = await open(code);
      await expect(store.put('a', '')).rejects.toMatchObject({ code: 'unavailable', outcome: 'unknown' });
      expect(hosts).toEqual(['a.invalid']);
    },
  );

  it('a read is retried after a connection reset', async () => {
    expect(await (await open('ECONNRESET')).store.get('a')).toBeNull();
  });
});

it('an etcd watch reports an error when it cannot reopen its stream', async () => {
  const [time, onError] = [new VirtualTime(), vi.fn()];
  let isDown = false;
  const fetch: Fetch = async () => {
    if (isDown) throw failure('ECONNREFUSED');
    return Response.json({ header: { revision: '5' } }); // a stream that ends after its first answer
  };
  const store = await connectEtcd({ endpoints: 'a.invalid', fetch, clock: time.clock, onError });
  await store.watch('')[Symbol.asyncIterator]().next();
  isDown = true;
  await time.until(() => onError.mock.calls.length > 0);
  expect(onError.mock.calls).toMatchObject([[{ code: 'unavailable' }]]);
  await store.close();
});

it('an etcd client logs in once per expired token, and fails on a wrong password', async () => {
  let [valid, logins, isRight] = [1, 0, true];
  const fetch: Fetch = async (url, { headers }) => {
    const isLogin = url.endsWith('authenticate');
    if (isLogin) logins++;
    const isKnown = isLogin ? isRight : new Headers(headers).get('authorization') === `t${valid}`;
    return Response.json(
      isKnown ? { header: { revision: '1' }, token: `t${valid}` } : { code: 16, message: 'invalid auth token' },
    );
  };
  const store = await connectEtcd({ endpoints: 'a.invalid', username: 'ann', password: 'swordfish', fetch });
  for (valid = 2; valid <= 3; valid++) await Promise.all([store.get('a'), store.get('b')]);
  expect(logins).toBe(3);
  isRight = false;
  await expect(store.get('a')).rejects.toMatchObject({ code: 'unauthorized' });
  isRight = true;
  expect(await store.get('a')).toBeNull();
});

it('a response body or line over the size limit fails with `too-large`', async () => {
  expect(await readAnswerText(new Response('éé'), 4)).toBe('éé');
  await expect(readAnswerText(new Response('ééa'), 4)).rejects.toMatchObject({ code: 'too-large' });
  const lines = readLines(new Response('a\n\nbcdef'), 4);
  expect((await lines.next()).value).toBe('a');
  await expect(lines.next()).rejects.toMatchObject({ code: 'too-large' });
});

describe('a write on PostgreSQL', () => {
  async function putAfter(...errors: Error[]): Promise<unknown> {
    const time = new VirtualTime();
    const query = async (text: string): Promise<PostgresRow[]> => {
      if (text.includes('.put(') && errors.length > 0) throw errors.shift()!;
      return [{ is_there: true, format: 1, revision: 5 }];
    };
    const store = await connectPostgres({ query, clock: time.clock });
    return time.settled(store.put('a', '').catch((error: unknown) => error));
  }

  it.each(['conflict', 'not-held', 'session-lost'])('rejects when the server returns %s', async (refusal) => {
    const store = await connectPostgres({ query: async () => [{ is_there: true, format: 1, refusal }] });
    const options = { ifRevision: 1n, guard: { key: 'lock', token: 1n } };
    await expect(store.put('a', '', options)).rejects.toMatchObject({ code: refusal });
    await expect(store.delete('a', options)).rejects.toMatchObject({ code: refusal });
  });

  it('is prevented at connect time if the tables have a newer format', async () => {
    const connecting = connectPostgres({ query: async () => [{ is_there: true, format: 2 }] });
    await expect(connecting).rejects.toMatchObject({ code: 'unknown-format' });
  });

  it('is retried after serialization failures and deadlocks, even if an ORM wraps the error', async () => {
    expect(await putAfter(failure('40001'), failure('40P01'))).toBe(5n);
  });

  it.each([
    ['ECONNREFUSED', 'unavailable', 'failed'],
    ['CERT_HAS_EXPIRED', 'unavailable', 'failed'],
    ['ECONNRESET', 'unavailable', 'unknown'],
    ['57P01', 'unavailable', 'unknown'],
    ['42501', 'unauthorized', 'failed'],
  ])('is not retried after the error %s', async (given, code, outcome) => {
    expect(await putAfter(failure(given))).toMatchObject({ code, outcome });
  });
});
