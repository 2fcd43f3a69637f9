import type { Tables } from '../table.js';

export default {
  'quorate/health': {
    plain: `RollingRestartError allOf countResult heartbeatHealth`,
    rows: {},
  },
  'quorate/health/node': {
    plain: `DnsError HealthCheckError`,
    rows: {},
  },
} satisfies Tables;
