import { expect, it } from 'vitest';
import { ClosedError } from '../../../src/entries/core.ts';
import { RequestError } from '../../../src/entries/host.ts';
import { SessionReplica } from '../../../src/entries/session-token.ts';

it('`run` ends as unknown if the flush after the call is refused', async () => {
  let index = 0;
  using replica = new SessionReplica({
    positions: () => ({ main: { epoch: 0, index } }),
    onChange: () => () => {},
    flush: () => Promise.reject(new ClosedError('the journal')),
  });
  await expect(replica.run('', () => ++index)).rejects.toMatchObject({ code: 'closed', outcome: 'unknown' });
});

it.each([
  ['unknown', 'passes an error on', new ClosedError('the journal')],
  ['failed', 'creates a `RequestError`', new RequestError('not-found', 'no such order')],
])('`run` ends as %s if the call %s', async (outcome, _, error) => {
  using replica = new SessionReplica({ positions: () => ({ main: { epoch: 0, index: 0 } }), onChange: () => () => {} });
  await expect(replica.run('', () => Promise.reject(error))).rejects.toMatchObject({ code: error.code, outcome });
});
