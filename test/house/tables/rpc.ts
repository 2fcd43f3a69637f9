import type { Tables } from '../table.js';

export default {
  'quorate/rpc': {
    plain: `authentication callMetrics defineService implement jsonCodec protobufCodec type`,
    rows: {},
  },
  'quorate/rpc/http': {
    plain: `groupByContent`,
    rows: {},
  },
} satisfies Tables;
