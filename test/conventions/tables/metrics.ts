import { openApp } from 'quorate/app';
import {
  appMetrics,
  callSpans,
  channelSpans,
  collector,
  exportMetrics,
  jobMetrics,
  Metrics,
  streamMetrics,
} from '../../../src/entries/metrics.ts';
import { memoryStreams } from '../../../src/entries/stream.ts';
import { FakeOpenTelemetry } from '../../tools/metrics/fake-opentelemetry.ts';
import { ModelEngine } from '../../services/jobs/model-engine.ts';
import type { Tables } from '../table.ts';

const { api } = new FakeOpenTelemetry();

export default {
  'quorate/metrics': {
    plain: `breakerMetrics cacheMetrics collector commitMetrics consoleLog countLines counter gauge histogram
      limitMetrics logEvents logMetrics membershipMetrics raftMetrics registerMetrics renderMetrics rpcMetrics
      primaryBackupMetrics serverMetrics sessionMetrics storeMetrics transactionMetrics transportMetrics workerMetrics
      capacityMetrics consumerMetrics entityMetrics shardMetrics replicaRouterMetrics balancerMetrics heartbeatMetrics`,
    rows: {
      Metrics: {
        make: (more) => new Metrics(more),
        fails(options) {
          const metrics = new Metrics(options);
          metrics.add(collector((): unknown => JSON.parse('{'), []));
          metrics.collect();
        },
      },
      appMetrics: {
        make: async (more, { clock }) => appMetrics(await openApp('memory:', { clock }), { clock, ...more }),
        waits: { call: 'it returns at once; the signal ends its background work' },
        async fails(options, { clock }) {
          const app = await openApp('memory:', { clock });
          app.jobs.engine.queues = () => Promise.reject(new Error('the engine is away'));
          appMetrics(app, { clock, ...options });
        },
      },
      jobMetrics: {
        make: (more, { clock }) => jobMetrics({ engine: new ModelEngine(clock) }, { clock, ...more }),
        waits: { call: 'it returns at once; the signal ends its background work' },
        fails(options, { clock }) {
          const engine = new ModelEngine(clock);
          engine.queues = () => Promise.reject(new Error('the engine is away'));
          jobMetrics({ engine }, { clock, ...options });
        },
      },
      streamMetrics: {
        make: (more, { clock }) => streamMetrics(memoryStreams({ clock }), { clock, ...more }),
        waits: { call: 'it returns at once; the signal ends its background work' },
        fails(options, { clock }) {
          const { engine } = memoryStreams({ clock });
          engine.list = () => Promise.reject(new Error('the engine is away'));
          streamMetrics({ engine }, { clock, ...options });
        },
      },
      channelSpans: { make: (more) => channelSpans(api, more)() },
      exportMetrics: { make: (more) => exportMetrics(new Metrics(), api, more) },
      callSpans: { make: (more) => callSpans(api, { side: 'client', ...more }) },
    },
  },
} satisfies Tables;
