import { expect, it, onTestFinished, vi } from 'vitest';
import { unlessAborted } from '../../../../src/core/waiting/index.ts';
import { connectEtcd, type Fetch } from '../../../../src/entries/coordination/etcd.ts';
import { VirtualTime } from '../../../support/virtual-time.ts';

const header = { revision: '9' };

/** Opens a store with a username and password. `tokens` records the token of every request except logins. */
async function open(refusedLogin?: object) {
  const time = new VirtualTime();
  const answer = vi.fn(async (): Promise<object> => ({ header }));
  const onError = vi.fn();
  const tokens: (string | null)[] = [];
  let logins = 0;
  const fetch: Fetch = async (url, { headers, signal }) => {
    if (url.endsWith('authenticate')) return Response.json(refusedLogin ?? { header, token: `t${++logins}` });
    tokens.push(new Headers(headers).get('authorization'));
    return Response.json(await unlessAborted(answer(), signal ?? undefined));
  };
  const user = { username: 'ann', password: 'secret' };
  const store = await connectEtcd({
    ...user,
    endpoints: 'a.invalid',
    fetch,
    clock: time.clock,
    callTimeoutMs: 500,
    onError,
  });
  onTestFinished(() => store.close());
  return { time, store, answer, tokens, onError };
}

it('a client does not log in again and retry a write whose outcome is unknown', async () => {
  const { store, answer, tokens } = await open();
  answer.mockResolvedValueOnce({ code: 14, message: 'request timed out' });
  await expect(store.put('a', '')).rejects.toMatchObject({ outcome: 'unknown' });
  expect(tokens).toEqual(['t1', 't1']);
});

it('a client logs in again after a timeout', async () => {
  const { time, store, answer, tokens } = await open();
  answer.mockReturnValueOnce(new Promise(() => {}));
  expect(await time.rejection(store.put('a', ''))).toMatchObject({ code: 'timeout' });
  await time.clock.run(1);
  await store.get('a');
  expect(tokens).toEqual(['t1', 't1', 't2']);
});

it('a client sends no token to a cluster without authentication', async () => {
  const { tokens } = await open({ code: 9, message: 'authentication is not enabled' });
  expect(tokens).toEqual([null]);
});

it('a client reports a rollback once, even if several responses reveal it', async () => {
  const { store, answer, onError } = await open();
  answer.mockResolvedValue({ header: { revision: '3' } });
  await Promise.all(['a', 'b', 'c'].map((key) => store.get(key)));
  expect(onError.mock.calls).toMatchObject([[{ code: 'went-back' }]]);
});
