import { openReplicaRouter, type ReplicaRouter, type RouteOptions } from '../../../src/entries/replicas.ts';
import { fakeCluster } from '../../services/replicas/fake-cluster.ts';
import type { Tables, WaitCheck } from '../table.ts';

/** A call on a cluster whose primary is down. */
const withoutPrimary = (call: (router: ReplicaRouter, options: RouteOptions) => Promise<unknown>): WaitCheck => ({
  timesOut: 'no-primary',
  async prepare({ clock, keep }) {
    const { a, servers } = fakeCluster(clock);
    const router = keep(await openReplicaRouter({ servers, clock, pollMs: 60_000, waitMs: 0, onError: () => {} }));
    a.state = 'refusing';
    await router.noteWrite(router.session());
    a.state = 'frozen'; // the poll triggered by the call hangs
    return { call: (options) => call(router, options), answer: () => a.thaw() };
  },
});

const nothing = (): void => {};

export default {
  'quorate/replicas': {
    plain: '',
    rows: {
      openReplicaRouter: {
        make: (more, { clock }) => openReplicaRouter({ servers: fakeCluster(clock).servers, ...more }),
        waits: {
          read: withoutPrimary((router, options) => router.read(nothing, options)),
          write: withoutPrimary((router, options) => router.write(nothing, options)),
          readOn: withoutPrimary((router, options) => router.readOn(nothing, options)),
          writeOn: withoutPrimary((router, options) => router.writeOn(nothing, options)),
        },
        async fails(options, { clock, keep }) {
          const { b, servers } = fakeCluster(clock);
          b.state = 'refusing';
          keep(await openReplicaRouter({ servers, ...options }));
        },
      },
    },
  },
} satisfies Tables;
