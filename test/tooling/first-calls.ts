import * as quorate from 'quorate';
import { counter } from './counter.ts';

const ids = ['a', 'b', 'c'];

/** The results of the primitives that need no peers. */
export async function localResults(bytes: Uint8Array): Promise<unknown[]> {
  const keys = ['key', 'größe 😀', 'long '.repeat(300), bytes];
  const hashes = [new quorate.HashRing(ids), new quorate.NginxRing(ids), new quorate.RendezvousHash(ids)];
  const detector = new quorate.LogisticPhi();
  for (const now of [0, 1000, 2000]) detector.heartbeat(now);
  await quorate.gather(async () => true, quorate.majority(ids));
  return [
    keys.map((key) => [quorate.hashKey128(key), ...hashes.map((hash) => hash.get(key))]),
    [detector.isSuspect(2500), detector.isSuspect(60_000)],
    quorate.formatGpid(quorate.parseGpid('10.0.0.1:80:1700000000000:7')),
    new quorate.SmoothWeightedRoundRobin(ids).pick().node,
  ];
}

/** Commits a command among three members, and returns its result. @param carry - copies a packet */
export async function replicate(
  kind: 'RaftNode' | 'MultiPaxosNode',
  carry: (bytes: Uint8Array) => Uint8Array,
): Promise<unknown> {
  const transports: quorate.CustomTransport[] = ids.map((id) =>
    quorate.createTransport({ id, send: (packet, to) => void transports[ids.indexOf(to.id)]!.receive(carry(packet)) }),
  );
  const open = (transport: quorate.Transport) =>
    quorate[kind].open({
      transport,
      journal: new quorate.MemoryJournal(),
      members: { a: null, b: null, c: null },
      stateMachine: counter(),
    });
  const nodes = await Promise.all(transports.map(open));
  try {
    await Promise.all(nodes.map((node) => node.ready()));
    return await Promise.any(nodes.map((node) => node.propose(carry(Uint8Array.of(7)))));
  } finally {
    for (const part of [...nodes, ...transports]) await part.close();
  }
}
