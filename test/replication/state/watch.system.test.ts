import { describe, expect, it, vi } from 'vitest';
import { openTestCluster, openTestState } from '../../../src/entries/state/testing.js';
import { ids } from './cluster.js';
import { ran, state, follow } from './watch-setup.js';

describe('a query of a watch does not run again', () => {
  it('for writes that do not concern it', async () => {
    await using one = await openTestState(state);
    await Promise.all(
      Array.from({ length: 100 }, (_, at) => [
        follow(one, one.watch('get', [`${at}`])),
        follow(one, one.watch('seatsOf', [`${at}`])),
      ]).flat(),
    );
    ran.mockClear();
    await Promise.all([one.state.put('other', 1), one.state.book('10x', 1), one.state.add()]).then(() =>
      one.advance(10),
    );
    expect(ran).not.toHaveBeenCalled();
  });
});

describe('the watch of a client goes on with another member', () => {
  it('through restarts that are far apart, and reports no outage', async () => {
    const onError = vi.fn();
    await using cluster = await openTestCluster(state, { heartbeatIntervalMs: 400, onError });
    await follow(cluster, cluster.watch('sum'));
    for (const id of [...ids, ...ids]) {
      await cluster.stop(id).then(() => cluster.restart(id));
      await cluster.advance(15_000);
    }
    expect(onError).not.toHaveBeenCalled();
  });
});
