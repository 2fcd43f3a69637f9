import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../../src/core/errors.ts';
import { ClientUrls } from '../../../../src/services/coordination/embedded/client-urls.ts';

const TIMEOUT_ERROR = new QuorateError('timeout', '');

it.each([
  ['has moved', [['one'], ['two']], ['two']],
  ['is unreachable', [['one'], TIMEOUT_ERROR, TIMEOUT_ERROR], ['one']],
  ['has stopped serving', [['one'], []], ['one']],
  ['sends invalid and too many URLs', [[7, ...Array<string>(17).fill('one')]], Array<string>(16).fill('one')],
])('`fetchPeerUrls` handles a member that %s', async (_, answers, expected) => {
  const ask = vi.fn();
  const urls = new ClientUrls({ others: ['b'], ask });
  let known;
  for (const answer of answers) {
    ask.mockImplementation(async () => (answer instanceof Error ? Promise.reject(answer) : answer));
    known = await urls.fetchPeerUrls();
  }
  expect(known!.get('b')).toEqual(expected);
});

it('concurrent callers share one request per member', async () => {
  const ask = vi.fn(async () => []);
  const urls = new ClientUrls({ others: ['b', 'c'], ask });
  await Promise.all([urls.fetchPeerUrls(), urls.fetchPeerUrls(), urls.fetchPeerUrls()]);
  expect(ask).toHaveBeenCalledTimes(2);
});
