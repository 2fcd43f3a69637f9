import { SessionReplica } from '../../../src/entries/session-token.ts';
import type { Tables } from '../table.ts';

export default {
  'quorate/session-token': {
    plain: `ReplicaBehindError Session comparePositions formatToken joinTokens parseToken positionsOf splitToken`,
    rows: {
      SessionReplica: {
        make: (more) => new SessionReplica({ positions: () => ({}), onChange: () => () => {}, ...more }),
        waits: {
          run: {
            prepare({ keep, clock }) {
              const positions = () => ({ state: { epoch: 0, index: 0 } });
              const replica = keep(
                new SessionReplica({ positions, onChange: () => () => {}, timeoutMs: 60_000, clock }),
              );
              return { call: (options) => replica.run('1:state=0.1', () => {}, options) };
            },
          },
        },
      },
    },
  },
} satisfies Tables;
