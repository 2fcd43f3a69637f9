// What a listener or a getter hands out may be edited, without effect on the part or its peers.
import { expect, it, onTestFinished } from 'vitest';
import { CausalBroadcast } from '../../src/entries/clock/broadcast.ts';
import { Membership } from '../../src/entries/membership.ts';
import { Hints } from '../../src/entries/quorum.ts';
import { Aggregate, memoryStreams } from '../../src/entries/stream.ts';
import { VirtualClock } from '../../src/entries/testing.ts';
import { MemoryNetwork } from '../../src/entries/transport/memory.ts';

function keep<Part extends { close(): unknown }>(part: Part): Part {
  onTestFinished(() => void part.close());
  return part;
}

it("a causal broadcast gives each listener a copy, even on a network that passes the sender's object", async () => {
  const clock = new VirtualClock();
  const [network, members] = [new MemoryNetwork({ clock }), ['a', 'b', 'c']];
  const parts = members.map((id) => keep(new CausalBroadcast({ transport: network.transport(id), members, clock })));
  const popped: unknown[] = [];
  for (const part of parts.slice(1)) part.on('value', (value) => popped.push((value as number[]).pop()));
  parts[0]!.send([1, 2]);
  await clock.run(5000);
  expect(popped).toEqual([2, 2]);
});

function openGroup() {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock });
  const members = ['a', 'b', 'c'].map((id, index) => {
    const gpid = { ip: '10.0.0.1', port: index + 1, startTimeUs: 1, pid: 1 };
    return keep(new Membership({ transport: network.transport(id), gpid, clock, metadata: { zone: id } }));
  });
  return { clock, members, join: () => Promise.all([...members.map((member) => member.join(['a'])), clock.run(5000)]) };
}

it('a member gossips the original bytes of a broadcast that its listener has wiped', async () => {
  const { clock, members, join } = openGroup();
  await join();
  const seen: number[][] = [];
  for (const member of members)
    member.on('broadcast', ({ value }) => (seen.push([...(value as Uint8Array)]), (value as Uint8Array).fill(0)));
  members[0]!.broadcast('key', Uint8Array.of(1, 2, 3));
  await clock.run(5000);
  expect(seen).toEqual(Array(3).fill([1, 2, 3]));
});

it("a member keeps a peer's metadata when a listener or a caller edits it", async () => {
  const { members, join } = openGroup();
  const own = members[0]!;
  const edit = (peer: { metadata: object } | undefined) => Reflect.set(peer!.metadata, 'zone', 'edited');
  own.on('joined', edit);
  await join();
  [own.member('b'), ...own.members()].forEach(edit);
  expect(own.members().map(({ metadata }) => metadata['zone'])).toEqual(['a', 'b', 'c']);
});

it('hints keep a value when the caller edits it, or the result of `entries`', () => {
  const [hints, value] = [new Hints<number[]>(), [1]];
  hints.add('a', value);
  value.push(2);
  hints.entries()[0]![1].push(3);
  expect(hints.entries()).toEqual([['a', [1]]]);
});

it('`decide` gets a command as it was at the call, and the same object unless the caller has edited it', async () => {
  const stream = keep(memoryStreams()).stream<number>('s', { versioned: true });
  const commands: unknown[] = [];
  const decide = (command: object): number => commands.push(command);
  const aggregate = new Aggregate(stream, { initial: () => 0, decide, evolve: () => 1 });
  const [kept, edited] = [{ items: new Map([[1, new Date(0)]]) }, { items: [{ count: 1 }] }];
  const calls = [aggregate.execute('k', kept), aggregate.execute('k', edited)];
  edited.items[0]!.count = 2;
  await Promise.all(calls);
  expect(commands[0]).toBe(kept);
  expect(commands[1]).toEqual({ items: [{ count: 1 }] });
});
