import { onTestFinished } from 'vitest';
import {
  openReplicaRouter,
  type ReadRouteOptions,
  type ReplicaRouter,
  type ReplicaRouterOptions,
} from '../../../src/entries/replicas.ts';
import type { Session } from '../../../src/entries/session-token.ts';
import { VirtualTime } from '../../support/virtual-time.ts';
import { fakeCluster } from './fake-cluster.ts';

/** A router on fake servers, in virtual time. */
export async function openRouterFixture(options: Partial<ReplicaRouterOptions> = {}) {
  const time = new VirtualTime();
  const { clock } = time;
  const cluster = fakeCluster(clock);
  const errors: Error[] = [];
  const open = async (more: Partial<ReplicaRouterOptions> = {}): Promise<ReplicaRouter> => {
    const onError = (error: unknown): void => void errors.push(error as Error);
    const router = await time.settled(
      openReplicaRouter({ servers: cluster.servers, clock, onError, ...options, ...more }),
    );
    onTestFinished(() => router.close());
    return router;
  };
  const router = await open();
  const startRead = (more?: ReadRouteOptions, by = router) =>
    by.read(async (query, server) => ({ server, writes: (await query('READ'))[0]!['writes'] as number }), more);
  return {
    ...{ ...cluster, time, clock, errors, open, router, startRead },
    read: (more?: ReadRouteOptions, by = router) => time.settled(startRead(more, by)),
    /** Resolves with the name of the server. */
    write: (session?: Session, by = router) =>
      time.settled(by.write((query, server) => query('WRITE').then(() => server), { session, timeoutMs: 200 })),
    /** Advances time until each server has been polled twice. */
    polled: () => clock.run(210),
    /** Runs 20 reads with this token, and returns the distinct servers that served them. */
    async serversOf(token: string, more?: ReadRouteOptions): Promise<string[]> {
      const reads = Array.from({ length: 20 }, () => startRead({ session: router.session(token), ...more }));
      return [...new Set((await time.settled(Promise.all(reads))).map(({ server }) => server))].sort();
    },
  };
}
