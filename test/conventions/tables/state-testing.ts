import { defineState } from '../../../src/entries/state.ts';
import { openTestCluster, openTestState } from '../../../src/entries/state/testing.ts';
import { failingSnapshots } from '../../tools/testing/state/programs.ts';
import type { Row, Tables } from '../table.ts';

const state = defineState({}, {});

const rowOf = (open: typeof openTestState | typeof openTestCluster): Row => ({
  make: (more) => open(state, more),
  async fails(options, { keep }) {
    await keep(await open(state, { ...options, ...failingSnapshots })).advance(1000);
  },
});

export default {
  'quorate/state/testing': {
    plain: ``,
    rows: { openTestCluster: rowOf(openTestCluster), openTestState: rowOf(openTestState) },
  },
} satisfies Tables;
