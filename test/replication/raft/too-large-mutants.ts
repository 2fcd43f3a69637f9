import type { Mutant } from '../../support/mutants.js';

const suite = 'test/replication/raft/too-large.test.ts';
const file = 'replication/consensus/leader-log/too-large.ts';

/** Mistakes with followers that take smaller messages than the leader sends. */
export const tooLargeMutants: readonly Mutant[] = [
  {
    name: 'sends a follower as much as the leader may send, whatever it takes',
    suite,
    file: 'replication/consensus/entry-size.ts',
    find: '  if (batchBytes === Infinity) return entries;\n',
    replace: '  if (batchBytes > 0) return entries;\n',
  },
  {
    name: 'sends an entry that does not fit for ever',
    suite,
    file: 'replication/consensus/leader-log/replication.ts',
    find: '  else if (index <= (peer.skipped ?? 0)) awaitSnapshot(server, peer);\n',
    replace: '',
  },
  {
    name: 'asks for ever for what is behind two entries that do not fit',
    suite,
    file: 'replication/consensus/leader-log/replication.ts',
    find: 'index <= (peer.skipped ?? 0)',
    replace: 'index === peer.skipped',
  },
  {
    name: 'takes no snapshot for a follower that lacks an entry that does not fit',
    suite,
    file,
    find: "  output(server, { type: 'snapshotNeeded' });\n",
    replace: '',
  },
  {
    name: 'asks for one snapshot, though that does not cover what is needed',
    suite,
    file: 'replication/consensus/leader-log/applying.ts',
    find: '  state.snapshotAsked = false;\n',
    replace: '',
  },
  {
    name: 'a leader whose entry fits nobody leads on for ever',
    suite,
    file: 'replication/consensus/leader-log/rules.ts',
    find: "  if (turn.heldUp && state.role === 'leader') giveWay(server);\n",
    replace: '',
  },
  {
    name: 'a leader gives way to those who could elect nobody',
    suite,
    file,
    find: '  if (!isQuorum(quorum, new Set(next.map(({ id }) => id)))) return;\n',
    replace: '  if (next.length === 0) return;\n',
  },
  {
    name: 'a follower that came back gets as little as before',
    suite,
    file: 'replication/consensus/leader-log/rules.ts',
    find: '  limitMessages(peer, Infinity);',
    replace: '',
  },
  {
    name: 'sends a snapshot in pieces that do not fit',
    suite,
    file: 'replication/consensus/leader-log/snapshot-sending.ts',
    find: 'Math.min(server.options.snapshotChunkBytes, Math.max(peer.batchBytes ?? peer.maxBytes ?? Infinity, 1))',
    replace: 'raft.options.snapshotChunkBytes',
  },
];
