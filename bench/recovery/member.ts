/** One member of a store. It periodically reports the current leader to its parent process. */
import { openStoreReplicaOn } from 'quorate/coordination/embedded';
import { MultiPaxosNode } from 'quorate/paxos';
import { RaftNode } from 'quorate/raft';
import { openFileJournal } from 'quorate/storage/file';
import { openTcpTransport } from 'quorate/transport/tcp';
import { ZabNode } from 'quorate/zab';

/** The options, passed as JSON in the only command-line argument. */
export interface MemberOptions {
  readonly protocol: 'Raft' | 'Multi-Paxos' | 'Zab';
  readonly id: string;
  readonly port: number;
  readonly members: Readonly<Record<string, string>>;
  readonly directory: string;
  readonly electionTimeoutMs: number;
}

process.on('disconnect', () => process.exit(1));
const { protocol, id, port, members, directory, electionTimeoutMs } = JSON.parse(process.argv[2]!) as MemberOptions;
const transport = await openTcpTransport({ id, cluster: 'bench', listen: { host: '127.0.0.1', port } });
const journal = await openFileJournal({ directory, cluster: 'bench', node: id });
const { node } = await openStoreReplicaOn({ transport, journal }, async (parts) => {
  const options = { ...parts, members, electionTimeoutMs };
  return { Raft: RaftNode, 'Multi-Paxos': MultiPaxosNode, Zab: ZabNode }[protocol].open(options);
});
setInterval(() => process.send!({ leader: node.status().leader }), 50);
