import { MemoryJournal, MemoryNetwork, RaftNode } from 'quorate';

export function openCluster() {
  const network = new MemoryNetwork();
  const members = { a: null, b: null, c: null };
  return Promise.all(
    Object.keys(members).map(async (id) => {
      const orders: string[] = [];
      const node = await RaftNode.open({
        transport: network.transport(id),
        journal: new MemoryJournal(),
        stateMachine: { apply: (commands) => commands.map(({ data }) => orders.push(Buffer.from(data).toString())) },
        members,
        forwardProposals: true,
      });
      return { node, orders };
    }),
  );
}
