/**
 * Two Paxos nodes propose at the same time and outbid each other. Real nodes run on an in-memory network with 1 ms
 * latency, and their messages are printed as a sequence diagram.
 */
import { PaxosNode, type Ballot, type PaxosMessage } from 'quorate/paxos';
import { MemoryJournal } from 'quorate/storage/memory';
import { RecordingTransport, VirtualClock } from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';
import { diagram, type Line } from './diagram.ts';

const clock = new VirtualClock();
const network = new MemoryNetwork({ clock, latencyMs: 1 });
const members = { a: null, c: null, b: null };
const lines: Line[] = [];
const recorders: RecordingTransport[] = [];

async function open(id: string): Promise<PaxosNode> {
  const transport = new RecordingTransport(network.transport(id), { clock });
  recorders.push(transport);
  const timing = { clock, attemptMs: 5, seed: 1 };
  const node = await PaxosNode.open({ transport, journal: new MemoryJournal(), members, newCluster: true, ...timing });
  node.on('chosen', (value) => lines.push({ at: clock.now(), from: id, to: id, text: `${text(value)} is chosen` }));
  return node;
}

const text = (value: Uint8Array): string => new TextDecoder().decode(value);
const name = (ballot: Ballot | null): string => `${ballot?.round}${ballot?.proposer}`;

function describe(message: PaxosMessage): string | null {
  switch (message.type) {
    case 'prepare':
      return `prepare ${name(message.ballot)}`;
    case 'promise':
      return `promise ${name(message.ballot)}${message.accepted === null ? '' : `, had ${text(message.accepted.value)}`}`;
    case 'accept':
      return `accept ${name(message.ballot)} ${text(message.value)}`;
    case 'accepted':
      return `accepted ${name(message.ballot)}`;
    case 'refused':
      return `refused, promised ${name(message.promised)}`;
    case 'chosen':
      return `chosen: ${text(message.value)}`;
    default:
      return null; // omit handshake messages
  }
}

const [a, , b] = await Promise.all([open('a'), open('c'), open('b')]);
await clock.run(5);
const startedAt = clock.now();
const proposals = [a.propose(new TextEncoder().encode('tea')), b.propose(new TextEncoder().encode('coffee'))];
await clock.run(1000);
await Promise.all(proposals);

for (const recorder of recorders) {
  const { node, events } = recorder.recording();
  for (const event of events) {
    const label = event.type === 'send' ? describe(event.message as PaxosMessage) : null;
    if (label !== null) lines.push({ at: event.at, from: node, to: event.peer, text: label });
  }
}
const inOrder = lines.map((line) => ({ ...line, at: line.at - startedAt })).sort((one, other) => one.at - other.at);
process.stdout.write(diagram(Object.keys(members), inOrder));
