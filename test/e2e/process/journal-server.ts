/*
 * Runs a Raft server. Usage: `journal-server.ts OPTIONS`, with the options as JSON. Prints events and responses as JSON
 * lines. Each stdin line is proposed as a command, except `read`, which returns all stored lines. Exits when stdin
 * closes.
 */
import { createInterface } from 'node:readline';
import { isQuorateError } from '../../../src/entries/core.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { openFileJournal } from '../../../src/entries/storage/file.ts';
import { openTcpTransport } from '../../../src/entries/transport/tcp.ts';
import { Lines } from './lines.ts';

export interface ServerOptions {
  readonly id: string;
  readonly cluster: string;
  readonly directory: string;
  readonly port: number;
  readonly members: Readonly<Record<string, string>>;
  readonly snapshotEveryEntries?: number;
}

const printJson = (line: object): void => void process.stdout.write(`${JSON.stringify(line)}\n`);
const codeOf = (error: unknown): string => (isQuorateError(error) ? error.code : String(error));

const {
  id,
  cluster,
  directory,
  port,
  members,
  snapshotEveryEntries = 0,
} = JSON.parse(process.argv[2]!) as ServerOptions;
const transport = await openTcpTransport({ id, cluster, listen: { host: '127.0.0.1', port }, reconnectMaxMs: 100 });
const journal = await openFileJournal({ directory, cluster, node: id, segmentBytes: 4096 });
const lines = new Lines();
const options = { transport, journal, stateMachine: lines, members, electionTimeoutMs: 300, snapshotEveryEntries };
const node = await RaftNode.open<number>(options);
node.on('leader', (leader) => printJson({ leader }));
node.on('failed', (error) => printJson({ failed: codeOf(error), message: (error as Error).message }));
printJson({ leader: node.status().leader, admitted: node.status().admitted });

const input = createInterface({ input: process.stdin });
input.on('line', (line) => {
  const done = line === 'read' ? node.read().then(() => printJson({ lines: lines.lines })) : propose(line);
  done.catch((error: unknown) => printJson({ error: codeOf(error) }));
});
input.once('close', () => {
  void node
    .close()
    .then(() => transport.close())
    .then(() => journal.close());
});

async function propose(line: string): Promise<void> {
  printJson({ stored: await node.propose(new TextEncoder().encode(line)) });
}
