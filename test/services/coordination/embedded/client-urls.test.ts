import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../../src/base/core/errors.js';
import { ClientUrls } from '../../../../src/services/coordination/embedded/client-urls.js';

const AWAY = new QuorateError('timeout', '');
const OLDER = new QuorateError('malformed', '');

it.each([
  ['has moved', [['one'], ['two']], ['two']],
  ['is away', [['one'], AWAY, AWAY], ['one']],
  ['has stopped serving', [['one'], []], ['one']],
  ['runs an older release', [OLDER], []],
  ['ran an older release and is away', [OLDER, AWAY], undefined],
  ['sends too much', [[7, ...Array<string>(17).fill('one')]], Array<string>(16).fill('one')],
])('the client URLs of a member that %s', async (_, answers, expected) => {
  const ask = vi.fn();
  const urls = new ClientUrls({ others: ['b'], ask });
  let known;
  for (const answer of answers) {
    ask.mockImplementation(async () => (answer instanceof Error ? Promise.reject(answer) : answer));
    known = await urls.fetchPeerUrls();
  }
  expect(known!.get('b')).toEqual(expected);
});

it('concurrent callers share one question to each member', async () => {
  const ask = vi.fn(async () => []);
  const urls = new ClientUrls({ others: ['b', 'c'], ask });
  await Promise.all([urls.fetchPeerUrls(), urls.fetchPeerUrls(), urls.fetchPeerUrls()]);
  expect(ask).toHaveBeenCalledTimes(2);
});
