// A process with one member of each Raft group. They share a transport and a journal.
import { parseAddress } from 'quorate/core';
import { RaftNode } from 'quorate/raft';
import { openFileJournal } from 'quorate/storage/file';
import { openTcpTransport } from 'quorate/transport/tcp';
import { answer } from '../child.ts';
import { put, PutMachine } from '../cluster/put-machine.ts';

interface Opening {
  readonly id: string;
  readonly members: Readonly<Record<string, string>>;
  readonly directory: string;
  readonly groups: number;
}

/** The work for each group that this process leads. The response is the number of committed entries. */
interface Proposals {
  readonly callers: number;
  readonly entriesPerCaller: number;
}

export type Question = Opening | Proposals;

const VALUE = new Uint8Array(128);
const nodes: RaftNode<null>[] = [];

async function open({ id, members, directory, groups }: Opening): Promise<number> {
  const transport = await openTcpTransport({ id, cluster: 'bench', listen: parseAddress('address', members[id]!) });
  const journal = await openFileJournal({ directory, cluster: 'bench', node: id });
  const openGroup = async (group: string): Promise<void> => {
    const node = await RaftNode.open({ group, members, transport, journal, stateMachine: new PutMachine() });
    nodes.push(node);
    await node.ready();
  };
  await Promise.all(Array.from({ length: groups }, (_, at) => openGroup(`group-${at}`)));
  return 0;
}

async function propose({ callers, entriesPerCaller }: Proposals): Promise<number> {
  const caller = async (node: RaftNode<null>, key: string): Promise<void> => {
    for (let entry = 0; entry < entriesPerCaller; entry++) await node.propose(put(key, VALUE));
  };
  const running = nodes
    .filter((node) => node.status().role === 'leader')
    .flatMap((node) => Array.from({ length: callers }, (_, at) => caller(node, `key-${at}`)));
  await Promise.all(running);
  return running.length * entriesPerCaller;
}

answer((question: Question) => ('id' in question ? open(question) : propose(question)));
