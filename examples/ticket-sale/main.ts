/**
 * Three nodes sell tickets without a leader. A guest whose connection is lost retries at another node, and does not
 * get a second ticket. The sale continues while one node is down.
 */
import { ChangeRejectedError, RegisterNode } from 'quorate/paxos';
import { MemoryJournal } from 'quorate/storage/memory';
import { MemoryNetwork } from 'quorate/transport/memory';

interface Show {
  readonly left: number;
  readonly guests: readonly string[];
}

const changes = {
  open: (_: unknown, seats: number): Show => ({ left: seats, guests: [] }),
  buy(show: Show | null, guest: string): Show {
    if (show?.guests.includes(guest)) return show; // a guest may come back after the retry window of `once`
    if (show === null || show.left === 0) throw new Error('sold out');
    return { left: show.left - 1, guests: [...show.guests, guest] };
  },
};

const keepAlive = setInterval(() => {}, 1000); // unlike sockets, an in-memory network does not keep the process alive
const network = new MemoryNetwork();
const members = { a: null, b: null, c: null };
const start = (id: string): Promise<RegisterNode<typeof changes>> =>
  RegisterNode.open({ transport: network.transport(id), journal: new MemoryJournal(), members, changes });
const [a, b, c] = await Promise.all([start('a'), start('b'), start('c')]);

/** Buys a ticket. `once` deduplicates a guest's retries. */
async function buy(node: typeof a, guest: string, signal?: AbortSignal): Promise<string> {
  const once = { client: guest, sequence: 1 };
  try {
    const { left, guests } = await node.change('tonight', 'buy', guest, { once, ...(signal && { signal }) });
    return `${guests.join(', ')} will come, ${left} left`;
  } catch (error) {
    if (error instanceof ChangeRejectedError) return error.reason;
    throw error;
  }
}

await a.change('tonight', 'open', 3);
console.log(`Ann buys at a:              ${await buy(a, 'Ann')}`);

const connection = new AbortController();
const answer = buy(b, 'Ben', connection.signal).catch((error: Error) => error.message);
connection.abort(new Error('connection lost'));
console.log(`Ben buys at b:              ${await answer}`);
console.log(`Ben asks again, at c:       ${await buy(c, 'Ben')}`);

await a.close();
console.log(`a is down, Cleo buys at b:  ${await buy(b, 'Cleo')}`);
console.log(`Dan buys at c:              ${await buy(c, 'Dan')}`);

const show = await c.read('tonight');
await Promise.all([b.stop(), c.stop()]);
clearInterval(keepAlive);
process.exitCode = show?.guests.join() === 'Ann,Ben,Cleo' ? 0 : 1;
