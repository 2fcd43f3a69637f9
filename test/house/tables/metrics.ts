import type { Tables } from '../table.js';

export default {
  'quorate/metrics': {
    plain: `breakerMetrics cacheMetrics collector commitMetrics consoleLog countLines counter gauge histogram
      limitMetrics logEvents logMetrics membershipMetrics pinoLog raftMetrics renderMetrics rpcMetrics
      serverMetrics sessionMetrics storeMetrics transactionMetrics transportMetrics winstonLog`,
    rows: {},
  },
} satisfies Tables;
