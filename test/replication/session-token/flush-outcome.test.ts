import { expect, it } from 'vitest';
import { ClosedError } from '../../../src/entries/core.ts';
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
