import { describe, expect, it } from 'vitest';
import type { NodeId, PeerStatus, Transport } from '../../../src/entries/core.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { setAddresses, MemberAddresses } from '../../../src/host/driver/member-addresses.ts';
import { Notebook } from '../../support/log-cluster.ts';

/** Creates a transport for node `a` that stores addresses in lower case. Unless `silent`, `status()` lists them. */
function transport(silent = false): { transport: Transport; addresses: Map<NodeId, string> } {
  const transport = new MemoryNetwork().transport('a');
  const addresses = new Map<NodeId, string>();
  transport.setAddress = (id, address) => {
    if (address === null) addresses.delete(id);
    else addresses.set(id, address.toLowerCase());
  };
  const status = transport.status.bind(transport);
  const counts = { connected: false, sent: 0, received: 0, dropped: 0, queuedBytes: 0 };
  const peers = (): PeerStatus[] => Array.from(addresses, ([id, address]) => ({ id, address, ...counts }));
  if (!silent) transport.status = () => ({ ...status(), peers: peers() });
  return { transport, addresses };
}

const members = (...ids: NodeId[]) => ids.map((id) => ({ id, address: `Host-${id}:1` }));

describe('MemberAddresses', () => {
  it('deletes only the address of a removed member', () => {
    const { transport: shared, addresses } = transport();
    const group = new MemberAddresses(shared);
    group.add(members('a', 'b', 'c'));
    expect([...addresses]).toEqual([
      ['b', 'host-b:1'],
      ['c', 'host-c:1'],
    ]);
    group.keep(['a', 'c']);
    expect([...addresses.keys()]).toEqual(['c']);
  });

  it("keeps a member's address until every group has removed the member", () => {
    const { transport: shared, addresses } = transport();
    const groups = [new MemberAddresses(shared), new MemberAddresses(shared)] as const;
    groups[0].add(members('b', 'c'));
    groups[1].add([{ id: 'b', address: null }]);
    groups[0].keep(['c']);
    expect([...addresses.keys()]).toEqual(['b', 'c']);
    groups[1].keep([]);
    expect([...addresses.keys()]).toEqual(['c']);
  });

  it('keeps an address that a group with static membership uses', () => {
    const { transport: shared, addresses } = transport();
    const group = new MemberAddresses(shared);
    group.add(members('b', 'c'));
    setAddresses(shared, members('b'));
    group.keep([]);
    expect([...addresses.keys()]).toEqual(['b']);
  });

  it('does not retain an address on behalf of a closed group', () => {
    const { transport: shared, addresses } = transport();
    const groups = [new MemberAddresses(shared), new MemberAddresses(shared)] as const;
    for (const group of groups) group.add(members('b'));
    groups[0].close();
    expect([...addresses.keys()]).toEqual(['b']);
    groups[1].keep([]);
    expect([...addresses.keys()]).toEqual([]);
  });

  it('does not retain an address on behalf of a closed RaftNode', async () => {
    const { transport: shared, addresses } = transport();
    const initialMembers = { a: null, b: 'host-b:1' };
    const options = { transport: shared, journal: new MemoryJournal(), stateMachine: new Notebook() };
    await (await RaftNode.open({ ...options, members: initialMembers })).close();
    const group = new MemberAddresses(shared);
    group.add(members('b'));
    group.keep([]);
    expect(addresses.has('b')).toBe(false);
  });

  it('keeps an address that the application set, before or after the member was added', () => {
    const { transport: shared, addresses } = transport();
    shared.setAddress('b', 'host-b:1');
    const group = new MemberAddresses(shared);
    group.add(members('b', 'c'));
    shared.setAddress('c', 'elsewhere:2');
    group.keep([]);
    expect([...addresses]).toEqual([
      ['b', 'host-b:1'],
      ['c', 'elsewhere:2'],
    ]);
  });

  it("keeps addresses if the transport's status does not list its peers", () => {
    const { transport: shared, addresses } = transport(true);
    const group = new MemberAddresses(shared);
    group.add(members('b'));
    group.keep([]);
    expect([...addresses.keys()]).toEqual(['b']);
  });
});
