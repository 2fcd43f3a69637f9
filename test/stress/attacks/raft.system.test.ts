import { afterEach, describe, expect, it } from 'vitest';
import { RaftNode, type RaftMessage } from '../../../src/entries/raft.ts';
import type { StreamTransport } from '../../../src/entries/transport/tcp.ts';
import { raftCodec } from '../../../src/raft/message-codec.ts';
import { line, Notebook, startCluster, WatchedJournal } from '../../raft/node-cluster.ts';
import { spinUntil } from '../../support/until.ts';
import { frame, helloFrame, StreamBench, tcp, type RawConnection } from '../../transport/stream-bench.ts';
import { channelName } from './attacker.ts';

const codec = raftCodec();
const bench = new StreamBench(tcp);
const nodes: RaftNode<string>[] = [];

async function reset(): Promise<void> {
  await Promise.all(nodes.splice(0).map((node) => node.close()));
  await bench.reset();
}

interface Server {
  readonly transport: StreamTransport;
  readonly journal: WatchedJournal;
  readonly node: RaftNode<string>;
}

/** Starts one member of a three-member cluster. The other two never start. */
async function start(): Promise<Server> {
  const transport = await bench.node('a');
  const journal = new WatchedJournal();
  const members = { a: transport.address!, b: null, c: null };
  const options = { members, electionTimeoutMs: 300, newCluster: true };
  const node = await RaftNode.open<string>({ ...options, transport, journal, stateMachine: new Notebook() });
  nodes.push(node);
  return { transport, journal, node };
}

/** Connects to the Raft channel as a non-member. */
async function connectNonMember({ transport }: Server, id = 'x'): Promise<RawConnection> {
  const bare = await bench.dial(transport);
  bare.write(Buffer.concat([helloFrame({ id, to: transport.id, maxFrameBytes: 1 << 20 }), channelName('raft')]));
  return bare;
}

const raftFrame = (message: RaftMessage): Uint8Array => frame(1, codec.encode(message));

/** Waits until the node has handled all earlier frames, by sending a pre-vote and awaiting its reply. */
async function waitUntilHandled(bare: RawConnection): Promise<void> {
  const before = bare.received.length;
  bare.write(raftFrame({ type: 'preVote', term: 0, lastLogIndex: 0, lastLogTerm: 0 }));
  await spinUntil(() => bare.received.length > before, 'a pre-vote is answered');
}

describe('a Raft node that receives messages from non-members', () => {
  afterEach(reset);

  it('does not count votes from non-members', async () => {
    const alone = await start();
    const bares = await Promise.all(['x', 'y', 'z'].map((id) => connectNonMember(alone, id)));
    await spinUntil(() => alone.node.status().role === 'preCandidate', 'it campaigns');
    const { term } = alone.node.status();
    for (let campaignTerm = term; campaignTerm < term + 4; campaignTerm++) {
      for (const bare of bares) {
        bare.write(raftFrame({ type: 'preVoteReply', term: 0, campaignTerm, granted: true }));
        bare.write(raftFrame({ type: 'requestVoteReply', term: campaignTerm, voteGranted: true }));
      }
    }
    await Promise.all(bares.map(waitUntilHandled));
    expect(alone.node.status()).toMatchObject({ role: 'preCandidate', term });
  });

  it('stays leader when a non-member sends replies and vote requests with newer terms', async () => {
    const cluster = await startCluster(); // virtual time, so that nothing else can end the term
    const leader = await cluster.leader();
    const { term } = leader.node.status();
    const channel = cluster.network.transport('x').channel('raft', { codec });
    const newer = term + 1000;
    const forgeries: readonly RaftMessage[] = [
      { type: 'appendEntriesReply', success: true, term: newer, matchIndex: 1e9, round: 1e9 },
      { type: 'installSnapshotReply', term: newer, lastIncludedIndex: 1, offset: 0, installed: true },
      { type: 'requestVoteReply', term: newer, voteGranted: false },
      { type: 'preVoteReply', term: newer, campaignTerm: newer, granted: false },
      { type: 'requestVote', term: newer, lastLogIndex: 1e9, lastLogTerm: newer, transfer: false },
    ];
    for (let i = 0; i < 100; i++) {
      for (const to of ['a', 'b', 'c']) for (const forgery of forgeries) channel.send(to, forgery);
      await cluster.run(1);
    }
    expect(await cluster.settled(leader.node.propose(line('a line')))).toBe('1: a line');
    expect(leader.node.status()).toMatchObject({ role: 'leader', term });
  });

  it('writes nothing to its journal when a non-member sends `introduction` messages', async () => {
    const alone = await start();
    const bare = await connectNonMember(alone);
    const appends = alone.journal.appended.length;
    for (let i = 0; i < 200; i++) bare.write(raftFrame({ type: 'introduction', identity: `journal-${i}` }));
    await waitUntilHandled(bare);
    expect(alone.journal.appended.length).toBe(appends);
  });

  it('counts unknown messages and messages with invalid fields as malformed', async () => {
    const alone = await start();
    const bare = await connectNonMember(alone);
    const wrong = [null, [], {}, { type: 'order' }, { type: 'preVote' }, { type: 'preVote', term: -1 }];
    for (const value of wrong) bare.write(frame(1, codec.encode(value)));
    await waitUntilHandled(bare);
    expect(alone.node.status().malformed).toBe(wrong.length);
  });
});
