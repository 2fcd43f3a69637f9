import { openApp } from '../../../src/entries/app.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import type { Tables } from '../table.ts';

const freeUrl = async (): Promise<string> => `quorate://a=127.0.0.1:${(await freePorts(1))[0]!}`;

export default {
  'quorate/app': {
    plain: '',
    rows: {
      openApp: {
        make: async (more, { folder }) => openApp(await freeUrl(), { id: 'a', directory: folder(), ...more }),
        protects: ['secret', 'tls', 'encryption'],
        waits: {
          ready: {
            prepare: async ({ clock, keep }) => ({ call: keep(await openApp(await freeUrl(), { clock })).ready }),
            timesOut: 'not-ready',
          },
        },
        async fails(options, { keep }) {
          const queue = keep(await openApp('memory:', options)).jobs.queue('q');
          await queue.add(1);
          queue.work(() => Promise.reject(new Error('a bug')));
        },
      },
    },
  },
} satisfies Tables;
