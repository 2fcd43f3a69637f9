import type { Tables } from '../table.js';

export default {
  'quorate/inspect': {
    plain: `balancerPart coordinationPart`,
    rows: {},
  },
  'quorate/inspect/node': {
    plain: `disksPart inspectionListener processPart`,
    rows: {},
  },
} satisfies Tables;
