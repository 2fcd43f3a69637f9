import { openTestApp } from '../../../src/entries/app/testing.ts';
import type { Tables } from '../table.ts';

export default {
  'quorate/app/testing': {
    plain: `fake`,
    rows: {
      exploreFaults: { waits: { call: 'it stops only between runs: see explore.test.ts' } },
      openTestApp: {
        make: (more) => openTestApp({ members: 1, ...more }),
        async fails(options) {
          await using world = await openTestApp({ members: 1, ...options }, ({ jobs }) =>
            jobs.queue('q').work(() => Promise.reject(new Error('the handler failed'))),
          );
          await world.client().jobs.queue('q').add(1);
          await world.advance(100);
        },
      },
    },
  },
} satisfies Tables;
