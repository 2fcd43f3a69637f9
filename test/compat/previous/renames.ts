/** A private source file whose path or exports were renamed or deleted after `RELEASE`. Paths are relative to `src`. */
export interface Rename {
  /** The path that the release's tests import. */
  readonly file: string;
  /** Today's path, if it differs. */
  readonly movedTo?: string;
  /** Today's name of each renamed class, function or constant, by its old name. Types need no entry. */
  readonly exports?: Readonly<Record<string, string>>;
  /** Deleted exports. They become `undefined`, so that a test file still loads, and only the tests that use them fail. */
  readonly removed?: readonly string[];
  /** Code that rebuilds a deleted export from today's code, for a test file that uses the export while it loads. */
  readonly rebuilt?: string;
}

/**
 * Lets the release's tests import private code by its old names. Empty this table whenever `RELEASE` moves.
 *
 * @example
 * { file: 'io/sql/poller.ts', movedTo: 'io/sql/revision-poller.ts', exports: { Poller: 'RevisionPoller' } }
 */
export const RENAMES: readonly Rename[] = [
  {
    file: 'traffic/http/stall-detector.ts',
    movedTo: 'traffic/http/response-times.ts',
    exports: { StallDetector: 'ResponseTimes' },
  },
  { file: 'replication/paxos/register/value.ts', movedTo: 'base/codec/plain-size.ts' },
  { file: 'traffic/balancer/endpoints/follow-endpoints.ts', movedTo: 'traffic/members/follow-source.ts' },
  { file: 'traffic/balancer/layers/grouped.ts', movedTo: 'traffic/balancer/layers/group.ts' },
  {
    file: 'services/app/node/sqlite.ts',
    rebuilt: `export { betweenUserStatements } from '../../../io/sql/sqlite-turns.js';`,
  },
  {
    file: 'io/sql/revocable-connection.ts',
    movedTo: 'io/sql/leased-connection.ts',
    rebuilt: `import { LeasedConnection } from './leased-connection.js';
      export function RevocableConnection(connection, dialect, tag) {
        const query = async (...statement) => [{ result: await connection.query(...statement) }];
        const lease = new LeasedConnection({ ...connection, query }, { dialect, tag, onRelease() {} });
        return { query: async (...statement) => (await lease.query(...statement))[0].result, release: () => lease.release() };
      }`,
  },
  { file: 'base/core/json-loss.ts', removed: ['warnOfJsonLoss'] },
  { file: 'replication/consensus/send-window.ts', removed: ['SendWindow', 'createWindows'] },
  {
    file: 'replication/consensus/leader-log/node/reorder-buffer.ts',
    movedTo: 'replication/consensus/leader-log/reorder-buffer.ts',
    removed: ['ReorderBuffer'],
  },
  {
    file: 'replication/log/markers.ts',
    rebuilt: `import { decodeJoinPosition as decode, encodeJoinPosition as encode } from '../consensus/joining.js';
      export const joinMarker = (member) => ({
        decode,
        read: ({ acquaintances }) => decode(acquaintances[member]),
        set: ({ acquaintances }, value) => ({ member, identity: (acquaintances[member] = encode(value)) }),
      });`,
  },
];
