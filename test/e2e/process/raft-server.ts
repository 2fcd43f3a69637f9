/*
 * Runs a Raft server. Usage: `raft-server.ts ID DIRECTORY OPTIONS`, with the node's options as JSON. Listens on a free
 * port, prints the address, keeps its journal in the directory, and exits when stdin closes.
 */
import { RaftNode, type RaftNodeOptions } from '../../../src/entries/raft.ts';
import { openFileJournal } from '../../../src/entries/storage/file.ts';
import { openTcpTransport } from '../../../src/entries/transport/tcp.ts';
import { Lines } from './lines.ts';

const [, , id, directory, json] = process.argv;
const options = JSON.parse(json!) as Partial<RaftNodeOptions<number>>;
const transport = await openTcpTransport({ id: id!, cluster: 'test', listen: { host: '127.0.0.1', port: 0 } });
const journal = await openFileJournal({ directory: directory!, cluster: 'test', node: id! });
const node = await RaftNode.open<number>({ ...options, transport, journal, stateMachine: new Lines() });
process.stdout.write(`${transport.address!}\n`);
process.stdin.resume().once('end', () => {
  void node
    .close()
    .then(() => transport.close())
    .then(() => journal.close());
});
