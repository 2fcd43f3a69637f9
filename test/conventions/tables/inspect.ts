import { inspect } from '../../../src/entries/inspect.ts';
import { openInspection } from '../../../src/entries/inspect/node.ts';
import type { Tables } from '../table.ts';

const unopened = () => ({ member: Promise.reject(new Error('the disk is full')) });

export default {
  'quorate/inspect': {
    plain: `balancerPart coordinationPart`,
    rows: {
      inspect: {
        make: (more) => inspect({}, more),
        protects: ['token'],
        fails: (options, { keep }) => keep(inspect(unopened(), options)),
      },
    },
  },
  'quorate/inspect/node': {
    plain: `disksPart inspectionListener processPart`,
    rows: {
      openInspection: {
        make: (more) => openInspection({}, more),
        protects: ['token'],
        fails: async (options, { keep }) => keep(await openInspection(unopened(), options)),
      },
    },
  },
} satisfies Tables;
